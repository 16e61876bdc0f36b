package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.Optional;

/** A run as the server has it, or due times that got no run. */
public final class XCronStoredRun extends XCronData {
    /** Whether and how a run has ended. */
    public enum Status {
        /** A status of a later version of xcron. */
        UNKNOWN,
        /** It has not begun. A list of these has no end unless its filter has {@code until}. */
        DUE,
        /** It waits for its queue, for an earlier run, or for a task that it needs. */
        WAITING,
        /** It is in progress, or waits for its retry. */
        RUNNING,
        /** It has succeeded. */
        OK,
        /** It has failed, and gets no further attempt. */
        FAILED,
        /** It was never sent. */
        SKIPPED,
        /** Somebody has cancelled it. */
        CANCELLED,
        /** Only for filters: the times that have missed their {@link XCronTask.Builder#doneWithin}. */
        OUTSTANDING,
        /** Only for filters: the runs that wait for another attempt. */
        RETRYING,
        /** Only in the history: its task was deleted before the run had ended. */
        DELETED,
        /** Only in the history: somebody has said that its time needs no success. */
        DISMISSED
    }

    /** What a service may have done in all attempts of a run. */
    public enum Work {
        /** An attempt has no verdict, for example after a timeout. The work may be done. */
        UNKNOWN,
        /** The run has succeeded. */
        DONE,
        /** The service answered each attempt that reached it with a failure. It may have done some work. */
        FAILED,
        /** No attempt can have reached the service. */
        NOT_STARTED
    }

    /** Reads the fields of the API. Use it to make a result for a mock. */
    public XCronStoredRun(JsonNode json) {
        super(json);
    }

    /** Empty for a time that was skipped, or that has no run yet. */
    public Optional<String> getId() {
        return ApiValues.text(json, "run_id");
    }

    /** Null if its task has no name. */
    public String getTaskName() {
        return json.path("name").textValue();
    }

    /** When it was due. */
    public Instant getScheduledTime() {
        return ApiValues.time(json, "scheduled_time").orElse(Instant.EPOCH);
    }

    /** When its last attempt started. */
    public Optional<Instant> getStartTime() {
        return ApiValues.time(json, "start_time");
    }

    /** Empty until it has ended. */
    public Optional<Instant> getEndTime() {
        return ApiValues.time(json, "end_time");
    }

    /** The number of its last attempt. */
    public int getAttempt() {
        return json.path("attempt").asInt();
    }

    /** Whether and how it has ended. */
    public Status getStatus() {
        return ApiValues.word(json, "status", Status.values()).orElse(Status.UNKNOWN);
    }

    /** If it waits for another attempt: when that begins at the earliest. */
    public Optional<Instant> getNextAttemptTime() {
        return ApiValues.time(json, "next_attempt_time");
    }

    /** What your service may have done in all attempts. Empty until the run has ended. */
    public Optional<Work> getWork() {
        return ApiValues.word(json, "work", Work.values());
    }

    /** Why its last attempt failed, or why it was skipped. */
    public Optional<String> getError() {
        return ApiValues.text(json, "error");
    }

    /** The last progress of a long job, from 0 to 1. */
    public Optional<Double> getProgress() {
        return Optional.ofNullable(json.path("progress").numberValue()).map(Number::doubleValue);
    }

    /** The last message of a long job. */
    public Optional<String> getMessage() {
        return ApiValues.text(json, "message");
    }

    /** The instance that has reported its last attempt: see {@link XCronOptions.Builder#worker}. */
    public Optional<String> getWorker() {
        return ApiValues.text(json, "worker");
    }

    /** The beginning of what your service responded, if xcron has kept it. */
    public Optional<String> getAnswer() {
        return ApiValues.text(json, "answer");
    }

    /**
     * The last lines of {@link XCronRun#log(String)}, and the stack trace of a failure. Only a call about one task
     * returns it, and only for its open runs, its latest run and its open failure.
     */
    public Optional<String> getLog() {
        return ApiValues.text(json, "log");
    }

    /** A link into your log system, if the servers have the setting {@code log_url}. */
    public Optional<String> getLogUrl() {
        return ApiValues.text(json, "log_url");
    }

    /** Whether it was started by {@link XCronClient#runWithBody} or {@link XCronClient#runWithText}. */
    public boolean hasOwnBody() {
        return json.path("own_body").asBoolean();
    }

    /** For missed times: how many this row stands for, from its scheduled time on. */
    public long getMissed() {
        return json.path("missed").asLong();
    }

    /** The last of the missed times. */
    public Optional<Instant> getMissedUntil() {
        return ApiValues.time(json, "missed_until");
    }

    /** In the history: the key or the address that has deleted, dismissed, cancelled or started it. */
    public Optional<String> getBy() {
        return ApiValues.text(json, "by");
    }

    /** In the history: the note of that call. */
    public Optional<String> getNote() {
        return ApiValues.text(json, "note");
    }

    /** In a list of outstanding times: the deadline that this one has missed. */
    public Optional<Instant> getOutstandingSince() {
        return ApiValues.time(json, "outstanding_since");
    }

    /** With {@link XCronTask.Builder#inOrder}: the time that holds this one back. */
    public Optional<XCronTaskTime> getWaitsFor() {
        return Optional.of(json.path("waits_for")).filter(JsonNode::isObject).map(XCronTaskTime::new);
    }
}
