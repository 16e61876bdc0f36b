package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.Iterator;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/** A task to schedule: its name, its time, its callback and its options. Immutable, if its body is. */
public final class XCronTask {
    static final int ONE_TIME = 2;
    static final int JOB_ATTEMPTS = 30;
    static final int JOB_BACKOFF_SECONDS = 10;

    private static final int PERIODIC = 1;
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9._:/-]{1,128}");

    /** What an update resets if the task does not have it. A task stays in its set, and keeps its pause. */
    private static final String[] OPTIONS = {
        "title", "timezone", "misfire", "overlap", "deadline", "jitter", "start_at", "end_at", "max_runs", "calendar",
        "day_off", "working_days", "done_within", "only_latest", "alert", "queue", "async", "keep_runs", "tags",
        "callback.method", "callback.body", "callback.text", "callback.headers", "callback.timeout", "callback.expect",
        "callback.ok_status", "retry", "retry.max_attempts", "retry.min_backoff", "retry.max_backoff", "retry.for",
        "async.heartbeat", "in_order", "needs",
    };

    private final ObjectNode fields;
    private final String path;
    private final Instant time;
    private final Duration delay;
    private final Object body;
    private final Object expect;

    /** What happens to missed runs. */
    public enum Misfire {
        /** The latest missed run starts as soon as possible, and the others are skipped. This is the default. */
        FIRE_ONCE,
        /** All missed runs are skipped. */
        SKIP,
        /** All missed runs start, one after another, but no more than the last 1000. */
        FIRE_ALL
    }

    /** What happens if a run is due and the previous one has not ended. */
    public enum Overlap {
        /** The new run waits until the previous one has ended. Only one run can wait. This is the default. */
        QUEUE,
        /** The new run is skipped. */
        SKIP,
        /** Both run at the same time. */
        ALLOW
    }

    /** What happens to a run that is due on a day off. */
    public enum DayOff {
        /** The run is left out. */
        SKIP,
        /** The run moves to the same time of the next working day. */
        NEXT,
        /** The run moves to the same time of the previous working day. */
        PREVIOUS,
        /** Not chosen. The run is left out, but xcron refuses a task that would then have no run in some month. */
        DEFAULT
    }

    private XCronTask(Builder builder) {
        fields = builder.fields.deepCopy();
        path = builder.path;
        time = builder.at;
        delay = builder.delay;
        body = builder.body;
        expect = builder.expect;
        dropNulls(fields);

        if (builder.isJob) {
            countAttempts();
        }

        // Without a long job, the option means nothing. A task that names a job gets its time limits later.
        boolean namesJob = !path.startsWith("/") && !path.contains("://");
        if (!namesJob && fields.path("async").size() == 1 && !fields.at("/async/must_report").asBoolean(true)) {
            fields.remove("async");
        }
        if (body != null && fields.path("callback").has("text")) {
            throw new IllegalArgumentException("task " + getName() + " has a body and a text; must have only one");
        }
    }

    /**
     * Begins a task that runs once.
     *
     * @param name a unique name, such as {@code order/1001/cancel}, with 1 to 128 characters of {@code A-Za-z0-9._:/-}
     * @param time rounded up to a full second. It can be at most 5 seconds in the past, unless you call {@link
     *     Builder#runIfPast}
     * @param path added to {@link XCronOptions.Builder#callbackUrl}; or an absolute URL; or the name of a job that
     *     another application has declared, whose callback, queue, time limits and retries the task then gets
     */
    public static Builder at(String name, Instant time, String path) {
        long seconds = ApiValues.wholeSecondsOf(Duration.between(Instant.EPOCH, time));
        return new Builder(ONE_TIME, Long.toString(seconds), name, path, time, null);
    }

    /** Like {@link #at}, with a delay. Zero means now. */
    public static Builder after(String name, Duration delay, String path) {
        long seconds = ApiValues.wholeSecondsOf(ApiValues.notNegative("delay", delay));
        return new Builder(ONE_TIME, "+" + seconds + "s", name, path, null, delay);
    }

    /**
     * Begins a periodic task. The name and the path are as in {@link #at}.
     *
     * @param cron a cron expression such as {@code 0 1 * * *} or {@code @every 1h30m}. Or {@code @after settlement}, to
     *     run when a run of that task has succeeded. Or {@code @delay 10s}, to run this long after the previous run
     */
    public static Builder cron(String name, String cron, String path) {
        return new Builder(PERIODIC, Objects.requireNonNull(cron, "cron"), name, path, null, null);
    }

    /**
     * Begins a task without due times, which runs only by {@link XCronClient#run(String)} or {@link
     * XCronClient#runWithBody}. It counts as periodic. The name and the path are as in {@link #at}.
     */
    public static Builder manual(String name, String path) {
        return cron(name, "@manual", path);
    }

    /** Identifies the task in all calls. */
    public String getName() {
        return fields.get("name").asText();
    }

    /** Only for a task from {@link #at}. */
    public Optional<Instant> getTime() {
        return Optional.ofNullable(time);
    }

    /** Only for a task from {@link #after}. */
    public Optional<Duration> getDelay() {
        return Optional.ofNullable(delay);
    }

    /** Only for a task from {@link #cron} or {@link #manual}. */
    public Optional<String> getSchedule() {
        return fields.get("type").asInt() == PERIODIC ? ApiValues.text(fields, "format") : Optional.empty();
    }

    /** A path in this application, or an absolute URL. */
    public String getPath() {
        return path;
    }

    /** The object that was given, before it is serialized, or null. */
    public Object getBody() {
        return body;
    }

    /** A copy of the options that were set, in the fields of {@code createTask}. */
    public JsonNode getOptions() {
        return fields.deepCopy();
    }

    @Override
    public String toString() {
        return getName() + " (" + fields.get("format").asText() + ")";
    }

    static boolean isName(String text) {
        return NAME.matcher(text).matches();
    }

    boolean replaces() {
        return fields.has("if_exists");
    }

    /** With a delay, a second replace would start the delay again, and could cause a second run. */
    boolean isRepeatable() {
        return delay == null || !replaces();
    }

    ObjectNode toCreate(String callbackUrl, ObjectMapper mapper) {
        if (path.startsWith("/") && callbackUrl == null) {
            throw new IllegalStateException(
                "path is '" + path + "' and callbackUrl is not set; set it, or give an absolute URL");
        }
        ObjectNode request = fields.deepCopy();
        ObjectNode callback = partOf(request, "callback").put("url", path.startsWith("/") ? callbackUrl + path : path);
        ApiValues.putJson(callback, "body", body, mapper);
        ApiValues.putJson(callback, "expect", expect, mapper);
        return request;
    }

    /** Turns a create into an update, in which an option that is not set is null. */
    static ObjectNode toUpdate(ObjectNode create) {
        ObjectNode request = create.deepCopy();
        request.remove(Arrays.asList("paused", "if_exists", "if_past", "renamed_from"));
        for (String option : OPTIONS) {
            String[] names = option.split("\\.");
            if (!request.path(names[0]).isNull()) {
                ObjectNode part = names.length == 1 ? request : partOf(request, names[0]);
                part.set(names[names.length - 1], part.get(names[names.length - 1]));
            }
        }

        // As in an apply, a task keeps its must_report, unless it gets an option that excludes it.
        JsonNode callback = request.get("callback");
        if (request.get("async").isObject() && (callback.hasNonNull("expect") || callback.hasNonNull("ok_status"))) {
            partOf(request, "async").set("must_report", request.get("async").get("must_report"));
        }
        return request;
    }

    /**
     * A periodic job counts its attempts, because one attempt can take longer than the hour for which the server would
     * retry it. A one-time task counts them only if it has attempts or a backoff.
     */
    private void countAttempts() {
        if (fields.path("retry").has("for") || fields.get("type").asInt() == ONE_TIME && !fields.has("retry")) {
            return;
        }
        ObjectNode defaults = ApiValues.object().put("max_attempts", JOB_ATTEMPTS)
            .put("min_backoff", ApiValues.secondsOf(Duration.ofSeconds(JOB_BACKOFF_SECONDS)));
        fields.set("retry", defaults.setAll(partOf(fields, "retry")));
    }

    /** The IANA names of fixed offsets have the opposite sign. The server refuses offsets with minutes. */
    private static String nameOf(ZoneId zone) {
        if (!zone.getId().matches("Z|(UTC?|GMT)?[+-]\\d\\d:00")) {
            return zone.getId();
        }
        long hours = TimeUnit.SECONDS.toHours(zone.getRules().getOffset(Instant.EPOCH).getTotalSeconds());
        return hours == 0 ? "UTC" : "Etc/GMT" + (hours > 0 ? "-" : "+") + Math.abs(hours);
    }

    private static ObjectNode partOf(ObjectNode parent, String name) {
        return parent.has(name) ? (ObjectNode) parent.get(name) : parent.putObject(name);
    }

    private static void dropNulls(JsonNode parent) {
        for (Iterator<JsonNode> values = parent.elements(); values.hasNext();) {
            JsonNode value = values.next();
            dropNulls(value);
            if (value.isNull() || value.isObject() && value.size() == 0) {
                values.remove();
            }
        }
    }

    /** Collects the options of a task. One that is not set, or is null, has the server's default. */
    public static final class Builder {
        private final ObjectNode fields;
        private final String path;
        private final Instant at;
        private final Duration delay;
        private Object body;
        private Object expect;
        private boolean isJob;

        private Builder(int type, String format, String name, String path, Instant at, Duration delay) {
            fields = ApiValues.object().put("type", type).put("format", format)
                .put("name", Objects.requireNonNull(name, "name"));
            this.path = Objects.requireNonNull(path, "path");
            this.at = at;
            this.delay = delay;
        }

        /**
         * The body of the callback. Jackson must write it as a JSON object or array. The default is <code>{}</code>.
         */
        public Builder body(Object value) {
            body = value;
            return this;
        }

        /** A text to send instead of a JSON body. For a form or XML, set the header {@code Content-Type}. */
        public Builder text(String text) {
            partOf(fields, "callback").put("text", text);
            return this;
        }

        /** POST, which is the default, PUT, PATCH, DELETE or GET. GET has no body. */
        public Builder method(String method) {
            partOf(fields, "callback").put("method", method);
            return this;
        }

        /** Adds a header to the callback. */
        public Builder header(String name, String value) {
            partOf(partOf(fields, "callback"), "headers").put(name, value);
            return this;
        }

        /**
         * How long the job may work on an attempt: 0.1 to 1800 seconds. The default is 2 minutes for a one-time task,
         * and 30 seconds for a long job. A periodic task has 10 minutes.
         */
        public Builder timeout(Duration time) {
            partOf(fields, "callback").put("timeout", ApiValues.secondsOf(time));
            return this;
        }

        /** The fields that a 2xx response must have to count as a success. It is serialized like the body. */
        public Builder expect(Object value) {
            expect = value;
            partOf(fields, "callback").remove("expect");
            return this;
        }

        /**
         * The text that a 2xx response must be to count as a success, without the white space around it. It replaces
         * {@link #expect}.
         */
        public Builder expectText(String text) {
            expect = null;
            partOf(fields, "callback").put("expect", text);
            return this;
        }

        /** Statuses from 300 to 499 that mean success too. xcron follows no redirect. */
        public Builder okStatus(int... statuses) {
            partOf(fields, "callback").set("ok_status", ApiValues.JSON.valueToTree(statuses));
            return this;
        }

        /** A name for people: one line of up to 200 characters in any language. */
        public Builder title(String title) {
            fields.put("title", title);
            return this;
        }

        /** Adds one of up to 16 tags, by which you can find the task. */
        public Builder tag(String name, String value) {
            partOf(fields, "tags").put(name, value);
            return this;
        }

        /**
         * Whether the task replaces a different one with its name. A task that is waiting is updated, and one that has
         * finished makes way for a new one. With {@link XCronTask#after}, each call starts the delay again, so the
         * client does not repeat a call that a server may have received.
         */
        public Builder replace(boolean replace) {
            fields.put("if_exists", replace ? "replace" : null);
            return this;
        }

        /**
         * For one-time tasks: if the time has passed, the task runs at once with that scheduled time. A time before the
         * {@code completed_retention} of the servers is still refused.
         */
        public Builder runIfPast() {
            fields.put("if_past", "run");
            return this;
        }

        /**
         * For a task of a set: its former name. That task is renamed, and keeps its id and its days, so no day is done
         * twice. It does nothing once that name is gone.
         */
        public Builder renamedFrom(String name) {
            fields.put("renamed_from", name);
            return this;
        }

        /**
         * xcron keeps trying for this long after the first attempt, from 1 second to 30 days. It chooses the pace
         * itself, and spares a service that is in trouble. The default is 24 hours for a one-time task, and 1 hour for
         * a periodic one. It replaces the attempts and the backoff that were set before, such as those of a job.
         */
        public Builder retryFor(Duration time) {
            (time == null ? partOf(fields, "retry") : fields.putObject("retry")).put("for", ApiValues.secondsOf(time));
            return this;
        }

        /**
         * The number of attempts, including the first one, in place of {@link #retryFor}: 1 to 100. If you set only a
         * backoff, it is 5, or 30 for a job.
         */
        public Builder maxAttempts(int attempts) {
            partOf(fields, "retry").put("max_attempts", attempts);
            return this;
        }

        /** The wait before the second attempt. It doubles for each further attempt. The default is 1 second. */
        public Builder minBackoff(Duration time) {
            partOf(fields, "retry").put("min_backoff", ApiValues.secondsOf(time));
            return this;
        }

        /** The longest wait between two attempts. The default is 300 seconds. */
        public Builder maxBackoff(Duration time) {
            partOf(fields, "retry").put("max_backoff", ApiValues.secondsOf(time));
            return this;
        }

        /**
         * A run is skipped if it cannot start within this time. With {@link #retryFor}, no retry begins later either.
         * By default, no run is skipped.
         */
        public Builder deadline(Duration time) {
            fields.put("deadline", ApiValues.secondsOf(time));
            return this;
        }

        /** Delays each run by a part of this time, which is at most an hour. */
        public Builder jitter(Duration time) {
            fields.put("jitter", ApiValues.secondsOf(time));
            return this;
        }

        /** The IANA zone of a cron expression, such as {@code Asia/Shanghai}. The default is the server's. */
        public Builder timeZone(ZoneId zone) {
            fields.put("timezone", zone == null ? null : nameOf(zone));
            return this;
        }

        /** For periodic tasks: what happens to runs that were missed, for example because no server was up. */
        public Builder misfire(Misfire misfire) {
            fields.put("misfire", ApiValues.wordOf(misfire));
            return this;
        }

        /** For periodic tasks: what happens if a run is due and the previous one has not ended. */
        public Builder overlap(Overlap overlap) {
            fields.put("overlap", ApiValues.wordOf(overlap));
            return this;
        }

        /** For periodic tasks: no run is due before this time. */
        public Builder startAt(Instant time) {
            fields.put("start_at", ApiValues.textOf(time));
            return this;
        }

        /** For periodic tasks: no run is due after this time. */
        public Builder endAt(Instant time) {
            fields.put("end_at", ApiValues.textOf(time));
            return this;
        }

        /** For periodic tasks: the task is completed after this many runs. */
        public Builder maxRuns(int runs) {
            fields.put("max_runs", runs);
            return this;
        }

        /** The queue whose limits apply to the callbacks. It must exist. */
        public Builder queue(String name) {
            fields.put("queue", name);
            return this;
        }

        /**
         * Makes the runs long jobs, whose work can take this long: 1 second to 7 days. Receive them with {@link
         * XCronCallbacks#longJob}.
         */
        public Builder jobTimeout(Duration time) {
            partOf(fields, "async").put("timeout", ApiValues.secondsOf(time));
            return this;
        }

        /**
         * For long jobs: the attempt fails if no report comes for this long, at least 1 second. Without it, xcron
         * notices the death of your application only at the end of {@link #jobTimeout}.
         */
        public Builder jobHeartbeat(Duration time) {
            partOf(fields, "async").put("heartbeat", ApiValues.secondsOf(time));
            return this;
        }

        /**
         * For long jobs: whether only a report makes a run a success. A login page that answers 200 then fails the run.
         * Not with {@link #okStatus} or {@link #expect}. Without those, the default is true for a new task. A task
         * that exists keeps what it has.
         */
        public Builder mustReport(boolean mustReport) {
            partOf(fields, "async").put("must_report", mustReport);
            return this;
        }

        /**
         * Makes the runs long jobs that outlast a deployment: a {@link #jobTimeout} of 2 hours, a {@link #jobHeartbeat}
         * of 1 minute, 30 {@link #maxAttempts}, and a {@link #minBackoff} of 10 seconds. A one-time task gets the last
         * two only if you set the attempts or a backoff. Call it first, and then set what you want to be different.
         */
        public Builder asJob() {
            isJob = true;
            return jobTimeout(Duration.ofHours(2)).jobHeartbeat(Duration.ofMinutes(1));
        }

        /**
         * For a cron expression or {@code @every}: a due time that has not succeeded this much later is outstanding,
         * and xcron sends an alert. 1 second to 31 days. Followers inherit it.
         */
        public Builder doneWithin(Duration time) {
            fields.put("done_within", ApiValues.secondsOf(time));
            return this;
        }

        /** For periodic tasks: whether a success makes up for all earlier times. */
        public Builder onlyLatest(boolean onlyLatest) {
            fields.put("only_latest", onlyLatest ? Boolean.TRUE : null);
            return this;
        }

        /**
         * Whether a due time starts only when all earlier ones have succeeded or were dismissed, and is retried until
         * it succeeds. The task must have {@link #doneWithin}, or follow a task in order.
         */
        public Builder inOrder(boolean inOrder) {
            fields.put("in_order", inOrder ? Boolean.TRUE : null);
            return this;
        }

        /**
         * With {@link #inOrder}: the names of up to 16 tasks that have or inherit {@link #doneWithin}. A run waits for
         * all their due times up to its own. Create them first, or in the same {@link XCronTaskSet}.
         */
        public Builder needs(String... names) {
            fields.set("needs", names == null || names.length == 0 ? null : ApiValues.JSON.valueToTree(names));
            return this;
        }

        /** Whether xcron sends alerts about the task. The default is true. */
        public Builder alert(boolean alert) {
            fields.put("alert", alert);
            return this;
        }

        /** How many runs the task remembers: 1 to 2000. The default is 20. */
        public Builder keepRuns(int runs) {
            fields.put("keep_runs", runs);
            return this;
        }

        /** For periodic tasks: the calendar on whose working days the task runs. It must exist. */
        public Builder calendar(String name) {
            fields.put("calendar", name);
            return this;
        }

        /** With {@link #calendar}: what happens to a run that is due on a day off. */
        public Builder dayOff(DayOff dayOff) {
            fields.put("day_off", dayOff == DayOff.DEFAULT ? null : ApiValues.wordOf(dayOff));
            return this;
        }

        /** With {@link #calendar}: only these working days of each month. 1 is the first and -1 the last. */
        public Builder workingDays(int... days) {
            fields.set("working_days", ApiValues.JSON.valueToTree(days));
            return this;
        }

        /** Whether a new task starts out paused. In an apply, it also pauses a task that exists. */
        public Builder paused(boolean paused) {
            fields.put("paused", paused ? Boolean.TRUE : null);
            return this;
        }

        /** For periodic tasks: the {@link XCronTaskSet} that it belongs to. An apply sets it. */
        public Builder set(String name) {
            fields.put("set", name);
            return this;
        }

        /** Returns the task. The server checks its options when you schedule it. */
        public XCronTask build() {
            return new XCronTask(this);
        }
    }
}
