package xcron.spring;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.util.RawValue;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.Stream;
import xcron.client.XCronTask;

/** One {@link XCronJob} on a method, and the tasks that it stands for. Immutable. */
final class Job {
    /** As in Spring's own annotation. The task stays, without its schedule and the options of one. */
    private static final String SWITCHED_OFF = "-";

    private static final ObjectMapper JSON = new ObjectMapper().enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

    final JobMethod method;
    final String name;
    final XCronTask task;

    private final XCronJob options;
    private final Settings settings;

    Job(JobMethod method, XCronJob options, Settings settings) {
        this.method = method;
        this.options = options;
        this.settings = settings;
        try {
            name = checked(settings.resolve(options.name()).orElse(""));
            task = periodicTask();
        } catch (IllegalArgumentException | DateTimeException wrong) {
            throw method.refusal("has a wrong option: " + wrong.getMessage(), wrong);
        }
    }

    String path() {
        return Endpoint.PATH + name;
    }

    Optional<String> formerName() {
        return settings.resolve(options.renamedFrom());
    }

    boolean acceptsTests() {
        return options.acceptTests();
    }

    boolean isSwitchedOff() {
        return settings.resolve(options.cron()).filter(SWITCHED_OFF::equals).isPresent();
    }

    /** The tasks that it follows or needs. */
    Stream<String> awaited() {
        return Stream.concat(needs(), task.getSchedule().filter(cron -> cron.matches("(?i)@after\\s.*"))
            .map(cron -> Stream.of(cron.split("\\s+")[1])).orElseGet(Stream::empty));
    }

    /**
     * Its task while it has no due times, because it or a job that it awaits is switched off. A follower still follows
     * a run by hand. A job with needs cannot wait for them any more, so it runs only on request.
     */
    XCronTask idleTask() {
        XCronTask.Builder builder = withRunOptions(isSwitchedOff() || needs().findAny().isPresent()
            ? XCronTask.manual(name, path())
            : XCronTask.cron(name, task.getSchedule().get(), path()));
        formerName().ifPresent(builder::renamedFrom);
        return (options.keepRuns() == 0 ? builder : builder.keepRuns(options.keepRuns())).build();
    }

    /** Adds the options that one-time tasks have too. */
    XCronTask.Builder withRunOptions(XCronTask.Builder builder) {
        builder.asJob();
        settings.resolve(options.title()).ifPresent(builder::title);
        settings.resolve(options.body()).map(Job::jsonOf).ifPresent(builder::body);
        settings.resolve(options.queue()).ifPresent(builder::queue);
        duration("timeout", options.timeout()).ifPresent(builder::jobTimeout);
        duration("heartbeat", options.heartbeat()).ifPresent(builder::jobHeartbeat);
        duration("minBackoff", options.minBackoff()).ifPresent(builder::minBackoff);
        duration("maxBackoff", options.maxBackoff()).ifPresent(builder::maxBackoff);
        duration("deadline", options.deadline()).ifPresent(builder::deadline);
        return options.attempts() == 0 ? builder : builder.maxAttempts(options.attempts());
    }

    /** The name is part of a URL, in which web servers remove empty segments and those of dots. */
    private static String checked(String name) {
        if (!name.matches("[A-Za-z0-9._:/-]{1,128}") || ("/" + name + "/").matches(".*/\\.{0,2}/.*")) {
            throw new IllegalArgumentException("name is '" + name
                + "'; must be like pay/settle, with up to 128 characters of A-Za-z0-9._:- and single slashes in it");
        }
        return name;
    }

    /** Numbers such as 12.50 are sent as they were written. */
    private static RawValue jsonOf(String body) {
        String problem = "body is '" + body + "'; must be a JSON object or array";
        try {
            if (!JSON.readTree(body).isContainerNode()) {
                throw new IllegalArgumentException(problem);
            }
            return new RawValue(body);
        } catch (IOException wrong) {
            throw new IllegalArgumentException(problem, wrong);
        }
    }

    /** Defaults are left out, because the server refuses some options for some schedules. */
    private XCronTask periodicTask() {
        if (isSwitchedOff()) {
            return idleTask();
        }
        XCronTask.Builder builder = withRunOptions(settings.resolve(options.cron())
            .map(cron -> XCronTask.cron(name, cron, path())).orElseGet(() -> XCronTask.manual(name, path())));
        settings.resolve(options.zone()).map(ZoneId::of).ifPresent(builder::timeZone);
        formerName().ifPresent(builder::renamedFrom);
        settings.resolve(options.calendar()).ifPresent(builder::calendar);
        duration("doneWithin", options.doneWithin()).ifPresent(builder::doneWithin);
        if (options.keepRuns() != 0) {
            builder.keepRuns(options.keepRuns());
        }
        boolean hasCalendar = settings.resolve(options.calendar()).isPresent();
        return builder.onlyLatest(options.onlyLatest()).inOrder(options.inOrder())
            .needs(needs().toArray(String[]::new))
            .workingDays(options.workingDays().length == 0 ? null : options.workingDays())
            .dayOff(options.dayOff() == XCronTask.DayOff.SKIP && !hasCalendar ? null : options.dayOff())
            .overlap(options.overlap() == XCronTask.Overlap.QUEUE ? null : options.overlap())
            .misfire(options.misfire() == XCronTask.Misfire.FIRE_ONCE ? null : options.misfire())
            .build();
    }

    private Stream<String> needs() {
        return Arrays.stream(options.needs()).map(settings::resolve).filter(Optional::isPresent).map(Optional::get);
    }

    private Optional<Duration> duration(String option, String text) {
        return settings.resolve(text).map(value -> Settings.durationOf(option, value));
    }
}
