package xcron.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Repeatable;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import xcron.client.XCronTask;

/**
 * Makes a public method of a bean a long job. The method can take an {@link xcron.client.XCronRun}, the body, or both.
 * It returns nothing, a message, or an {@link xcron.client.XCronOutcome}. Repeat the annotation for several tasks.
 *
 * <p>Each text can have <code>${placeholders}</code>. A duration is written like "90s", "1h30m" or "PT5H". An empty
 * text means the default. {@link XCronTask.Builder} explains the options.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
@Repeatable(XCronJob.List.class)
public @interface XCronJob {
    /** The name of the task, such as {@code pay/settle}. Another name is another task. */
    String name();

    /**
     * A cron expression, {@code @every 1h} or {@code @after pay/settle}. Without it, or with "-", the job runs only on
     * request. With "-", the jobs that follow or need it have no due times either.
     */
    String cron() default "";

    /** The zone of the cron expression, such as {@code Asia/Shanghai}. The default is the server's. */
    String zone() default "";

    /** A name for people. */
    String title() default "";

    /** A JSON object or array. A run by hand or a one-time task can bring its own. */
    String body() default "";

    /** xcron sends an alert if a due time has not succeeded this much later. */
    String doneWithin() default "";

    /** Whether a success makes up for all earlier times. */
    boolean onlyLatest() default false;

    /** Whether every due time runs, oldest first, until it has succeeded. */
    boolean inOrder() default false;

    /** With {@link #inOrder}: the tasks that a run waits for. */
    String[] needs() default {};

    /**
     * The former name of the job. Its task is renamed and keeps its days, so no day is done twice. The job also serves
     * the one-time tasks that were scheduled for that name.
     */
    String renamedFrom() default "";

    /** The calendar on whose working days the task runs. */
    String calendar() default "";

    /** With {@link #calendar}: what happens to a run that is due on a day off. */
    XCronTask.DayOff dayOff() default XCronTask.DayOff.DEFAULT;

    /** With {@link #calendar}: only these working days of each month. 1 is the first and -1 the last. */
    int[] workingDays() default {};

    /** The queue whose limits apply. */
    String queue() default "";

    /** How long an attempt can work. The default is 2 hours. */
    String timeout() default "";

    /** An attempt fails if the application is silent for this long. The default is 1 minute. */
    String heartbeat() default "";

    /**
     * The number of attempts, including the first one. 0 means the default, which is 30. A one-time task of the job is
     * retried for 24 hours instead, unless you set this or a backoff.
     */
    int attempts() default 0;

    /** The wait before the second attempt. It doubles for each further attempt. The default is 10 seconds. */
    String minBackoff() default "";

    /** The longest wait between two attempts. The default is 5 minutes. */
    String maxBackoff() default "";

    /** A run is skipped if it cannot start within this time. */
    String deadline() default "";

    /** What happens if a run is due and the previous one has not ended. */
    XCronTask.Overlap overlap() default XCronTask.Overlap.QUEUE;

    /** What happens to runs that were missed. */
    XCronTask.Misfire misfire() default XCronTask.Misfire.FIRE_ONCE;

    /** How many runs the task remembers. 0 means the default, which is 20. */
    int keepRuns() default 0;

    /**
     * Whether test callbacks reach the method. It must then check {@link xcron.client.XCronRun#isTest} to leave out its
     * work. Otherwise the library answers them.
     */
    boolean acceptTests() default false;

    /** Holds the repeated annotations of a method. */
    @Documented
    @Retention(RetentionPolicy.RUNTIME)
    @Target(ElementType.METHOD)
    @interface List {
        /** The annotations. */
        XCronJob[] value();
    }
}
