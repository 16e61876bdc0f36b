package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Optional;

/** The create that a row of the outbox stands for. */
final class OutboxCreate {
    /** xcron gets a fixed time. This tag keeps the delay, to compare a second schedule with. */
    private static final String DELAY_TAG = "outbox_delay";

    private static final int MAX_TAGS = 16;

    /** For so long after its create, the server takes the delay of a finished task for a repeat. */
    private static final long REPEAT_WITHIN_MILLIS = 600_000;

    final OutboxRow row;
    final boolean isPeriodic;

    /** The batch replaces it when it has looked up the job. */
    ObjectNode fields;

    /** As a direct call would send it, such as "+20s". Null if the row has none. */
    private final String delay;

    private final long delaySeconds;

    /** Throws if the row has no body of a create. */
    OutboxCreate(OutboxRow row, String callbackUrl) throws IOException {
        this.row = row;
        fields = (ObjectNode) ApiValues.JSON.readTree(row.task);
        fields.remove(OutboxRow.APPLICATION);
        isPeriodic = fields.path("type").asInt() == 1;
        String url = fields.at("/callback/url").asText();
        if (url.startsWith("/") && callbackUrl != null) {
            ((ObjectNode) fields.get("callback")).put("url", callbackUrl + url);
        }

        // With a fixed time, a row that is sent twice finds its own task.
        String format = fields.path("format").asText();
        Optional<Long> seconds = isPeriodic ? Optional.empty() : OutboxRow.delayOf(format);
        delay = seconds.isPresent() ? format : null;
        delaySeconds = seconds.orElse(0L);
        if (delay != null) {
            fields.put("format", Long.toString(row.dueMillisOf(delay).get() / 1000));
        }
    }

    /** Gives a create with a delay its tag, if there is room for one. */
    static void tagDelay(ObjectNode create) {
        ObjectNode tags = create.path("tags").isObject() ? (ObjectNode) create.get("tags") : create.putObject("tags");
        if (tags.size() < MAX_TAGS) {
            tags.put(DELAY_TAG, create.path("format").asText());
        }
    }

    /** Whether the next row has replaced the task before its time, and could now come too late. */
    boolean isReplacedInTime() {
        long soon = System.currentTimeMillis() + OutboxSql.LEASE_MILLIS;
        return !isPeriodic && OutboxRow.timeOf(fields.path("format").asText())
            .filter(due -> due <= soon && row.isReplacedBefore(due)).isPresent();
    }

    /**
     * Returns the create that gives the result of a direct call if another task has the name. That updates a periodic
     * task, and finds a one-time task that has the same delay. Nothing if a direct call may be refused.
     */
    Optional<ObjectNode> facing(JsonNode holder) {
        if (isPeriodic) {
            return holder.path("type").asInt() == 1
                ? Optional.of(fields.deepCopy().put("if_exists", "replace"))
                : Optional.empty();
        }
        String format = holder.path("format").asText();
        JsonNode taggedDelay = holder.path("tags").path(DELAY_TAG);
        if (!taggedDelay.asText(format).equals(delay) || !taggedDelay.isMissingNode() && comesAfter(holder)) {
            return Optional.empty();
        }

        // A task from a direct call has its delay as its format.
        ObjectNode same = fields.deepCopy();
        tagDelay(same.put("format", delay));
        if (taggedDelay.isMissingNode()) {
            ((ObjectNode) same.get("tags")).remove(DELAY_TAG);
        }
        return Optional.of(same.put("format", format));
    }

    /**
     * Whether the row asks for new work, long after a task of the outbox with its name has run. The server refuses such
     * a delay, but it sees only the fixed time.
     */
    private boolean comesAfter(JsonNode holder) {
        return holder.path("state").asText().matches("completed|failed")
            && OutboxRow.timeOf(holder.path("format").asText()).filter(due -> row.createdMillis > due
                && row.createdMillis > due - delaySeconds * 1000 + REPEAT_WITHIN_MILLIS).isPresent();
    }
}
