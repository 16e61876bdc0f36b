package xcron.client;

import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Schedules and manages tasks. Every task has a name, and repeating a call with the same name does not create a second
 * task. So the client repeats calls that get no response, on the next server if there are several. A call that fails
 * throws an {@link XCronException}. Thread-safe. In tests, use {@link FakeXCronClient}.
 */
public interface XCronClient {
    /** What {@link #changeMany} does with each task. */
    public enum Action {
        /** Pauses it. */
        PAUSE,
        /** Ends its pause. */
        RESUME,
        /** Deletes it, unless a worker has its long job or one of its followers stays. */
        DELETE
    }

    /** Returns a client. It holds nothing that you must close. */
    static XCronClient create(XCronOptions options) {
        return new HttpXCronClient(options, new Servers(options), null);
    }

    /** Returns a client whose changes carry a note of up to 200 characters to the journal of the cluster. */
    XCronClient withNote(String note);

    /**
     * Schedules a task. When this returns, it is on disk on a majority of the servers. If the same task exists, nothing
     * changes. A periodic task with its name is updated, so you can call this each time your application starts. A
     * different one-time task fails the call with code 1040, unless you set {@link XCronTask.Builder#replace}.
     */
    XCronScheduled schedule(XCronTask task);

    /**
     * Schedules any number of tasks, up to 1000 in each request. The results are in the order of the tasks. A task that
     * is refused has an {@link XCronScheduled#getError error}, and does not stop the others. After an exception, a part
     * of the tasks may exist.
     */
    List<XCronScheduled> scheduleMany(Iterable<XCronTask> many);

    /**
     * Makes the cluster match a set of periodic tasks. It changes everything or nothing. A task that an operator has
     * paused stays paused. When your application starts, use {@link XCronDeclaration}, which does not wait for xcron.
     */
    XCronApplied apply(XCronTaskSet set);

    /** Returns the task, if there is one. A finished task is removed after a day. */
    Optional<XCronStoredTask> query(String name);

    /** Returns the tasks that match, in the order of their ids. Pages are fetched as you read. */
    Stream<XCronStoredTask> list(XCronTaskFilter filter);

    /**
     * Returns the runs that match and that xcron remembers: those in progress, and then the others from new to old.
     * Pages are fetched as you read.
     */
    Stream<XCronStoredRun> listRuns(XCronRunFilter filter);

    /**
     * Returns what has become of runs and tasks, newest first, also of tasks that are gone: each run that has ended,
     * each dismissal, and each delete before a run. The servers keep 30 days by default.
     */
    Stream<XCronStoredRun> listHistory(XCronRunFilter filter);

    /**
     * Deletes the task if it exists. No new attempt starts after that, but one that has started continues. Fails with
     * code 1040 if the task has followers, or if a worker has one of its runs as a long job.
     */
    void delete(String name);

    /** Pauses a task. An attempt that has started continues. Retries wait for the resume. */
    void pause(String name);

    /** Ends the pause of a task, if it is paused. Its misfire option decides about the times that it has missed. */
    XCronResumed resume(String name);

    /**
     * Pauses, resumes or deletes all tasks that match a filter, which must not be empty. A dry run only counts. If the
     * client has to repeat the request, the counts are those of the last one.
     */
    XCronChanged changeMany(Action action, XCronTaskFilter filter, boolean dryRun);

    /**
     * Starts an extra run. The client does not repeat a call that a server may have received. Fails with code 1040 for
     * a one-time task that has yet to run, because its work would be done twice.
     */
    XCronStarted run(String name);

    /** Makes up for the run of a past scheduled time. Each time has only one run. */
    XCronStarted run(String name, Instant scheduledTime);

    /**
     * Like {@link #run(String)}, but also for a one-time task that has yet to run. That task still runs at its own
     * time, with another run id.
     *
     * @param scheduledTime the time that the callback gets, or null for now
     */
    default XCronStarted runExtra(String name, Instant scheduledTime) {
        throw new UnsupportedOperationException(getClass().getName() + " does not implement runExtra");
    }

    /**
     * Starts an extra run whose attempts send this body instead of the task's. Jackson must write it as a JSON object
     * or array. The run makes up for no scheduled time. The client does not repeat a call that a server may have
     * received.
     */
    XCronStarted runWithBody(String name, Object body);

    /** Like {@link #runWithBody}, with a text instead of JSON. */
    XCronStarted runWithText(String name, String text);

    /**
     * Opens a failed or cancelled run again with its own id, so your idempotency key protects what it has done. The
     * client does not repeat a call that a server may have received.
     */
    XCronStarted retryRun(String runId);

    /** Like {@link #retryRun(String)}, but only if this is the number of its last attempt. So it is safe to repeat. */
    XCronStarted retryRun(String runId, int attempt);

    /**
     * Does the work of a run a second time, with a new id and the same scheduled time. After a failure, use {@link
     * #retryRun(String)} instead.
     */
    XCronStarted repeatRun(String runId);

    /**
     * Ends a run, with no further attempt and no alert. The handler of a long job is cancelled after its next report,
     * and the run keeps its slot until the handler has ended. A second call frees the slot at once. So the client does
     * not repeat a call that a server may have received.
     */
    void cancelRun(String runId);

    /**
     * Says that a due time of a task needs no success any more. A task in order also stops retrying it. Such a task
     * refuses during an attempt ({@code run_in_progress}), and if the time has had none ({@code skip_required}).
     */
    XCronDismissed dismiss(String name, Instant scheduledTime);

    /** Dismisses all due times up to and including one, which can be in the future. */
    XCronDismissed dismissUntil(String name, Instant until);

    /** Dismisses a time of a task in order, even if it has had no attempt. It is then never sent. */
    XCronDismissed skip(String name, Instant scheduledTime);

    /** Skips all due times up to and including one, which can be in the future. */
    XCronDismissed skipUntil(String name, Instant until);

    /** Creates a queue, or replaces its limits. A paused queue stays paused. */
    void setQueue(XCronQueue queue);

    /** Returns all queues. */
    List<XCronStoredQueue> listQueues();

    /** Pauses a queue, which must exist. Callbacks in progress continue. */
    void pauseQueue(String name);

    /** Ends the pause of a queue, which must exist. */
    void resumeQueue(String name);

    /** Deletes the queue if it exists. Fails with code 1040 if it has tasks. */
    void deleteQueue(String name);

    /** Creates a calendar, or replaces all of the one with its name. */
    void setCalendar(XCronCalendar calendar);

    /** Returns all calendars, sorted by name. */
    List<XCronCalendar> listCalendars();

    /** Deletes the calendar if it exists. Fails with code 1040 if a task uses it. */
    void deleteCalendar(String name);
}
