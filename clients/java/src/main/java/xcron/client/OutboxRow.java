package xcron.client;

import java.sql.ResultSet;
import java.sql.SQLException;

/** A row of the outbox that a pass has claimed. docs/internals/outbox.md has its states. Immutable. */
final class OutboxRow {
    /** The beginning of the error of a row that is not sent again. */
    static final String GIVEN_UP = "given up: ";

    /** The beginning of the name of a row with which a relay tests itself. No task has such a name. */
    static final String PROOF = "~check/";

    /** The first field of a task that has only a path. It says whose path that is. */
    static final String APPLICATION = "application";

    final long id;
    final String name;

    /** The body of createTask, or null for a delete. */
    final String task;

    /** Null unless xcron has refused it before. */
    final String error;
    final long createdMillis;

    /** Whether a later row deletes its task. */
    final boolean isDeletedLater;

    /** The task of the next row with this name, or null. */
    final String nextTask;
    final long nextCreatedMillis;

    OutboxRow(ResultSet row) throws SQLException {
        id = row.getLong(1);
        name = row.getString(2);
        task = row.getString(3);
        error = row.getString(4);
        createdMillis = row.getLong(5);
        isDeletedLater = row.getInt(6) == 1;
        nextTask = row.getString(7);
        nextCreatedMillis = row.getLong(8);
    }

    boolean isGivenUp() {
        return error != null && error.startsWith(GIVEN_UP);
    }

    boolean isProof() {
        return name.startsWith(PROOF);
    }
}
