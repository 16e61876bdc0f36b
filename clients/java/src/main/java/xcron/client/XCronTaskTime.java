package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.Optional;

/** A scheduled time of a task that has neither succeeded nor been dismissed. */
public final class XCronTaskTime extends XCronData {
    /** Reads the fields of the API. Use it to make a result for a mock. */
    public XCronTaskTime(JsonNode json) {
        super(json);
    }

    /** Null if its task has no name, or if your key does not see that task. */
    public String getTaskName() {
        return json.path("name").textValue();
    }

    /** When it was due. */
    public Instant getScheduledTime() {
        return ApiValues.time(json, "scheduled_time").orElse(Instant.EPOCH);
    }

    /** For the next repair of a task in order: why it is not done, such as {@code retrying}. */
    public Optional<String> getCause() {
        return ApiValues.text(json, "cause");
    }

    /** With a cause: how many due times wait behind it. */
    public long getWaiting() {
        return json.path("waiting").asLong();
    }

    /** With a cause: true if nothing more happens until a person acts. */
    public boolean needsPerson() {
        return json.path("needs_person").asBoolean();
    }
}
