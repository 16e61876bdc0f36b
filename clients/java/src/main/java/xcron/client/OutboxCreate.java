package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The create that a row of the outbox stands for. */
final class OutboxCreate {
    /** How far the clock of an instance may be ahead of xcron's. */
    private static final long MAX_SKEW_SECONDS = 10;

    private static final Pattern DELAY = Pattern.compile("\\+(\\d{1,12})s");
    private static final Pattern TIME = Pattern.compile("(\\d{1,12})");

    final OutboxRow row;
    final boolean isPeriodic;

    /** The batch replaces it when it has looked up the job. */
    ObjectNode fields;

    private final Optional<Long> delaySeconds;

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
        delaySeconds = isPeriodic ? Optional.empty() : numberIn(fields, DELAY);
        delaySeconds.ifPresent(delay -> fields.put("format", Long.toString((row.createdMillis + 999) / 1000 + delay)));
    }

    /** Whether the next row has replaced the task before its time, and could now come too late. */
    boolean isReplacedInTime() {
        long soon = (System.currentTimeMillis() + OutboxSql.LEASE_MILLIS) / 1000;
        return !isPeriodic && row.nextTask != null
            && numberIn(fields, TIME).filter(due -> due <= soon && row.nextCreatedMillis / 1000 < due).isPresent()
            && replaces(row.nextTask);
    }

    /**
     * Returns the create that gives the result of a direct call if another task has the name. That updates a periodic
     * task, and finds a one-time task that has the same delay. Nothing if a direct call would be refused.
     */
    Optional<ObjectNode> facing(JsonNode holder) {
        if (isPeriodic) {
            return holder.path("type").asInt() == 1
                ? Optional.of(fields.deepCopy().put("if_exists", "replace"))
                : Optional.empty();
        }
        return delaySeconds.filter(delay -> mayHaveDelay(holder, delay))
            .map(delay -> fields.deepCopy().put("format", holder.path("format").asText()));
    }

    /** The row of the holder is gone. It was inserted at some time before xcron got it. */
    private static boolean mayHaveDelay(JsonNode holder, long delay) {
        return numberIn(holder, TIME)
            .map(due -> due - delay <= holder.path("create_time").asDouble() + MAX_SKEW_SECONDS)
            .orElse(numberIn(holder, DELAY).equals(Optional.of(delay)));
    }

    private static Optional<Long> numberIn(JsonNode task, Pattern format) {
        Matcher found = format.matcher(task.path("format").asText());
        return found.matches() ? Optional.of(Long.parseLong(found.group(1))) : Optional.empty();
    }

    private static boolean replaces(String task) {
        try {
            return "replace".equals(ApiValues.JSON.readTree(task).path("if_exists").asText());
        } catch (IOException wrong) {
            // That row gets its error in its own turn.
            return false;
        }
    }
}
