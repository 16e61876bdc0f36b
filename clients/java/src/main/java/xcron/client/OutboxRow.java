package xcron.client;

import java.io.IOException;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A row of the outbox. docs/internals/outbox.md has its states. Immutable. */
final class OutboxRow {
    /** The beginning of the error of a row that is not sent again. */
    static final String GIVEN_UP = "given up: ";

    /** The beginning of the name of a row with which a relay tests itself. No task has such a name. */
    static final String PROOF = "~check/";

    /** The first field of a task that has only a path. It says whose path that is. */
    static final String APPLICATION = "application";

    private static final Pattern TIME = Pattern.compile("\\d{1,12}(\\.\\d+)?");
    private static final Pattern DELAY = Pattern.compile("\\+(\\d{1,12})s");

    final long id;
    final String name;

    /** The body of createTask, or null for a delete. */
    final String task;

    /** Null unless xcron has refused it before. */
    final String error;
    final long createdMillis;

    /** For a claimed row: whether a later row deletes its task. */
    final boolean isDeletedLater;

    /** For a claimed row: the task of the next row with this name, or null. */
    private final String nextTask;
    private final long nextCreatedMillis;

    private OutboxRow(ResultSet row, boolean isClaimed) throws SQLException {
        id = row.getLong(1);
        name = row.getString(2);
        task = row.getString(3);
        error = row.getString(4);
        createdMillis = row.getLong(5);
        isDeletedLater = isClaimed && row.getInt(6) == 1;
        nextTask = isClaimed ? row.getString(7) : null;
        nextCreatedMillis = isClaimed ? row.getLong(8) : 0;
    }

    static OutboxRow of(ResultSet row) throws SQLException {
        return new OutboxRow(row, false);
    }

    static OutboxRow claimedOf(ResultSet row) throws SQLException {
        return new OutboxRow(row, true);
    }

    /** The milliseconds of Unix seconds, or nothing for another text. */
    static Optional<Long> timeOf(String text) {
        return TIME.matcher(text).matches()
            ? Optional.of(Math.round(Double.parseDouble(text) * 1000))
            : Optional.empty();
    }

    /** The seconds of a delay such as "+20s", or nothing for another text. */
    static Optional<Long> delayOf(String format) {
        Matcher seconds = DELAY.matcher(format);
        return seconds.matches() ? Optional.of(Long.parseLong(seconds.group(1))) : Optional.empty();
    }

    /** The due time of a one-time task of this row. A delay counts from the second after the insert. */
    Optional<Long> dueMillisOf(String format) {
        Optional<Long> delay = delayOf(format);
        return delay.isPresent() ? Optional.of(((createdMillis + 999) / 1000 + delay.get()) * 1000) : timeOf(format);
    }

    boolean isGivenUp() {
        return error != null && error.startsWith(GIVEN_UP);
    }

    boolean isProof() {
        return name.startsWith(PROOF);
    }

    /** Whether a direct call in place of this row would have replaced a task before it was due. */
    boolean replacesBefore(long dueMillis) {
        return createdMillis < dueMillis && replaces(task);
    }

    /** The same for the next row. */
    boolean isReplacedBefore(long dueMillis) {
        return nextCreatedMillis < dueMillis && replaces(nextTask);
    }

    /** Returns why the row forbids a callback of its task with this scheduled time. */
    Optional<String> findObjection(long scheduledMillis) {
        if (task == null) {
            return Optional.of("the outbox has a delete of this task");
        }

        // A callback with the row's own time can come from the row, which is removed only after it was sent.
        boolean isMoved = error == null && replacesBefore(scheduledMillis)
            && dueMillisOf(fieldOf(task, "format")).filter(due -> due != scheduledMillis).isPresent();
        return isMoved ? Optional.of("the outbox has a new time for this task") : Optional.empty();
    }

    private static boolean replaces(String task) {
        return task != null && "replace".equals(fieldOf(task, "if_exists"));
    }

    private static String fieldOf(String task, String name) {
        try {
            return ApiValues.JSON.readTree(task).path(name).asText();
        } catch (IOException wrong) {
            // The row gets its error when it is sent.
            return "";
        }
    }
}
