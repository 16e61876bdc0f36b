package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Instant;
import java.util.Optional;

/** A task as the server has it. */
public final class XCronStoredTask extends XCronData {
    /** What a task is doing. */
    public enum State {
        /** A state of a later version of xcron. */
        UNKNOWN,
        /** It waits for its next run. */
        SCHEDULED,
        /** A run is due, and waits for its queue or for another time. */
        WAITING,
        /** A run is in progress, or waits for its retry. */
        RUNNING,
        /** It starts no new runs. */
        PAUSED,
        /** It has finished, and is not failing. */
        COMPLETED,
        /** It has finished, and its last run failed or was cancelled. */
        FAILED,
        /** It has finished without a run, because its time had passed. */
        EXPIRED
    }

    /** Reads the fields of the API. Use it to make a result for a mock. */
    public XCronStoredTask(JsonNode json) {
        super(json);
    }

    /** The id that the server has given it. */
    public String getId() {
        return json.path("task_id").textValue();
    }

    /** Null for a task that was created without one. */
    public String getName() {
        return json.path("name").textValue();
    }

    /** Its name for people. */
    public Optional<String> getTitle() {
        return ApiValues.text(json, "title");
    }

    /** Its cron expression, or the time or delay of a one-time task. */
    public String getSchedule() {
        return json.path("format").textValue();
    }

    /** The URL of its callback. */
    public String getUrl() {
        return json.path("callback").path("url").textValue();
    }

    /** What it is doing. */
    public State getState() {
        return ApiValues.word(json, "state", State.values()).orElse(State.UNKNOWN);
    }

    /** Empty if it is paused, has finished, or follows another task. */
    public Optional<Instant> getNextRunTime() {
        return ApiValues.time(json, "next_run_time");
    }

    /** If a run waits for another attempt: when that begins at the earliest. */
    public Optional<Instant> getNextAttemptTime() {
        return ApiValues.time(json, "next_attempt_time");
    }

    /** The last run that has ended. */
    public Optional<XCronStoredRun> getLastRun() {
        return run("last_run");
    }

    /** The long job that a worker has now. */
    public Optional<XCronStoredRun> getCurrentRun() {
        return run("current_run");
    }

    /** The failed run after which no run for the same or a later time has succeeded. */
    public Optional<XCronStoredRun> getOpenFailure() {
        return run("open_failure");
    }

    /** How many due times have not succeeded within {@link XCronTask.Builder#doneWithin}. */
    public long getOutstanding() {
        return json.path("outstanding").asLong();
    }

    /**
     * The latest failed time that is not settled. With {@link XCronTask.Builder#inOrder}, it is the time that holds
     * back all others, and can be another task's.
     */
    public Optional<XCronTaskTime> getNextRepair() {
        return Optional.of(json.path("next_repair")).filter(JsonNode::isObject).map(XCronTaskTime::new);
    }

    private Optional<XCronStoredRun> run(String field) {
        return Optional.of(json.path(field)).filter(JsonNode::isObject)
            .map(run -> new XCronStoredRun(run.<ObjectNode>deepCopy().put("name", getName())));
    }
}
