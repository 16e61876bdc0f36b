package xcron.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/** The periodic tasks of an application, with the queues and calendars that they use. Immutable. */
public final class XCronTaskSet {
    final String name;
    final List<XCronTask> tasks;
    final List<XCronQueue> queues;
    final List<XCronCalendar> calendars;
    final boolean prune;
    final boolean adopt;
    final boolean dryRun;
    final String checkPath;
    final boolean quiet;

    private XCronTaskSet(Builder builder) {
        name = builder.name;
        tasks = new ArrayList<>(builder.tasks);
        queues = new ArrayList<>(builder.queues);
        calendars = new ArrayList<>(builder.calendars);
        prune = builder.prune;
        adopt = builder.adopt;
        dryRun = builder.dryRun;
        checkPath = builder.checkPath;
        quiet = builder.quiet;
    }

    /** Returns a builder that has all of this set, but other tasks. */
    Builder with(List<XCronTask> others) {
        Builder builder = new Builder(name).prune(prune).adopt(adopt).dryRun(dryRun);
        others.forEach(builder::task);
        queues.forEach(builder::queue);
        calendars.forEach(builder::calendar);
        return builder;
    }

    ObjectNode toJson(XCronOptions options) {
        ObjectNode request =
            ApiValues.object().put("set", name).put("prune", prune).put("adopt", adopt).put("dry_run", dryRun);
        tasks.forEach(task -> request.withArray("tasks").add(task.toCreate(options.callbackUrl, options.mapper)));
        queues.forEach(queue -> request.withArray("queues").add(queue.toJson()));
        calendars.forEach(calendar -> request.withArray("calendars").add(calendar.toJson()));
        return request;
    }

    /** Begins with its name, which is written like that of a task. No other application may use it. */
    public static Builder named(String name) {
        return new Builder(Objects.requireNonNull(name, "name"));
    }

    /** Collects the items, in any order. */
    public static final class Builder {
        private final String name;
        private final List<XCronTask> tasks = new ArrayList<>();
        private final List<XCronQueue> queues = new ArrayList<>();
        private final List<XCronCalendar> calendars = new ArrayList<>();
        private boolean prune;
        private boolean adopt;
        private boolean dryRun;
        private String checkPath;
        private boolean quiet;

        private Builder(String name) {
            this.name = name;
        }

        /** Adds one of up to 2000 tasks from {@link XCronTask#cron} or {@link XCronTask#manual}. */
        public Builder task(XCronTask task) {
            tasks.add(task);
            return this;
        }

        /** Adds a queue. It belongs to no set, and is never pruned. */
        public Builder queue(XCronQueue queue) {
            queues.add(queue);
            return this;
        }

        /** Adds a calendar. It belongs to no set, and is never pruned. */
        public Builder calendar(XCronCalendar calendar) {
            calendars.add(calendar);
            return this;
        }

        /**
         * Whether to delete the tasks of this set that are not listed, with their history. An older version of your
         * application that starts again also deletes the tasks that only the newer one lists. A set without tasks is
         * refused if it would delete any.
         */
        public Builder prune(boolean value) {
            prune = value;
            return this;
        }

        /** Whether to take over listed tasks that exist and belong to no set. Otherwise they are refused. */
        public Builder adopt(boolean value) {
            adopt = value;
            return this;
        }

        /** Whether to return the changes and write nothing. */
        public Builder dryRun(boolean value) {
            dryRun = value;
            return this;
        }

        /**
         * A path of this application at which {@link XCronCallbacks#handle} answers with {@code XCronOutcome.done} and
         * the name of the set. An {@link XCronDeclaration} then has xcron send test callbacks there. It reports when
         * they do not arrive, and changes no set before one has reached an instance that declares the same.
         */
        public Builder checkPath(String path) {
            if (path != null && !path.startsWith("/")) {
                throw new IllegalArgumentException("checkPath is '" + path + "'; must begin with /");
            }
            checkPath = path;
            return this;
        }

        /** Makes it a dry run whose warnings are not logged. */
        Builder plan() {
            quiet = true;
            return dryRun(true);
        }

        /** Returns the set. */
        public XCronTaskSet build() {
            return new XCronTaskSet(this);
        }
    }
}
