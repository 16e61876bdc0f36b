package xcron.client;

import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The statements of one pass of the relay, which PostgreSQL, MySQL and SQLite all understand. Each is a transaction of
 * its own, so no lock is held while xcron is called. docs/internals/outbox.md has the states of a row.
 */
final class OutboxTable {
    /** How long the rows of a pass are left to it. */
    static final Duration LEASE = Duration.ofSeconds(30);

    // Only MySQL reads these comments. Without them, it may scan the table, and wait for each checkout that is open.
    private static final String UPDATE = "UPDATE xcron_outbox /*! FORCE INDEX (PRIMARY) */";
    private static final String DELETE = "DELETE /*! xcron_outbox */ FROM xcron_outbox /*! FORCE INDEX (PRIMARY) */";

    private static final int MAX_ROWS = 500;
    private static final int MAX_ERROR_BYTES = 1024;
    private static final int TIMEOUT_SECONDS = 30;

    /** Only a wrong clock has made a row wait for longer. */
    private static final Duration MAX_WAIT = Duration.ofHours(1);

    private static final SecureRandom RANDOM = new SecureRandom();

    private final Connection connection;
    private final long claim = RANDOM.nextLong() & Long.MAX_VALUE;

    OutboxTable(Connection connection) {
        this.connection = connection;
    }

    static void insert(Connection transaction, String name, String task) throws SQLException {
        try (PreparedStatement insert =
            transaction.prepareStatement("INSERT INTO xcron_outbox (name, task, created) VALUES (?, ?, ?)")) {
            insert.setString(1, name);
            insert.setString(2, task);
            insert.setLong(3, System.currentTimeMillis());
            insert.executeUpdate();
        }
    }

    /** Takes rows that are the first of their names. These are refused ones if asked for, or else new ones. */
    List<Row> claim(boolean refusedFirst) throws SQLException {
        String isDue = "(next_try <= " + after(Duration.ZERO) + " OR next_try > " + after(MAX_WAIT) + ")";
        List<Long> ids = refusedFirst ? find("error IS NOT NULL AND " + isDue) : Collections.emptyList();
        ids = ids.isEmpty() ? find("error IS NULL AND " + isDue) : ids;
        if (ids.isEmpty()) {
            return Collections.emptyList();
        }
        run(UPDATE + " SET claim = " + claim + ", next_try = " + after(LEASE) + of(ids) + " AND " + isDue);
        return read("SELECT id, name, task, error FROM xcron_outbox" + ofOwn(ids) + " ORDER BY id",
            row -> new Row(row.getLong(1), row.getString(2), row.getString(3), row.getString(4)));
    }

    void remove(List<Long> ids) throws SQLException {
        if (!ids.isEmpty()) {
            run(DELETE + ofOwn(ids));
        }
    }

    void putBack(List<Long> ids, Duration wait) throws SQLException {
        if (!ids.isEmpty()) {
            run(UPDATE + " SET next_try = " + after(wait) + ofOwn(ids));
        }
    }

    void refuse(long id, String error, Duration wait) throws SQLException {
        try (PreparedStatement update = connection.prepareStatement(
            UPDATE + " SET error = ?, next_try = " + after(wait) + ofOwn(Collections.singletonList(id)))) {
            update.setQueryTimeout(TIMEOUT_SECONDS);
            update.setString(1, ApiValues.cut(error, MAX_ERROR_BYTES).replace('\0', ' '));
            update.executeUpdate();
        }
    }

    Survey survey() throws SQLException {
        long[] all = read("SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox",
            row -> new long[] {row.getLong(1), row.getLong(2), row.getLong(3)}).get(0);
        List<String> refused = all[1] == 0 ? Collections.emptyList() : read(
            "SELECT id, name, error FROM xcron_outbox WHERE error IS NOT NULL ORDER BY id LIMIT 1",
            row -> "row " + row.getLong(1) + ", " + row.getString(2) + ": " + row.getString(3));
        return new Survey(all[0], all[1], all[2], String.join("", refused));
    }

    private static long after(Duration wait) {
        return System.currentTimeMillis() + wait.toMillis();
    }

    private static String of(List<Long> ids) {
        return ids.stream().map(String::valueOf).collect(Collectors.joining(",", " WHERE id IN (", ")"));
    }

    private String ofOwn(List<Long> ids) {
        return of(ids) + " AND claim = " + claim;
    }

    /** PostgreSQL would guess that plain conditions match hardly a row, and check and sort the whole table. */
    private List<Long> find(String condition) throws SQLException {
        return read("SELECT id FROM xcron_outbox o WHERE CASE WHEN " + condition
            + " THEN NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id) END"
            + " ORDER BY id LIMIT " + MAX_ROWS, row -> row.getLong(1));
    }

    private void run(String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.setQueryTimeout(TIMEOUT_SECONDS);
            statement.executeUpdate(sql);
        }
    }

    private <T> List<T> read(String sql, Reader<T> reader) throws SQLException {
        List<T> values = new ArrayList<>();
        try (Statement statement = connection.createStatement()) {
            statement.setQueryTimeout(TIMEOUT_SECONDS);
            try (ResultSet rows = statement.executeQuery(sql)) {
                while (rows.next()) {
                    values.add(reader.read(rows));
                }
            }
        }
        return values;
    }

    private interface Reader<T> {
        T read(ResultSet row) throws SQLException;
    }

    /** A row. Its task is the body of createTask, or null for a delete. Its error is null unless it was refused. */
    static final class Row {
        final long id;
        final String name;
        final String task;
        final String error;

        Row(long id, String name, String task, String error) {
            this.id = id;
            this.name = name;
            this.task = task;
            this.error = error;
        }
    }

    /** What is in the table. */
    static final class Survey {
        final long rows;
        final long refused;
        final String firstError;
        private final long oldestMillis;
        private final long takenNanos = System.nanoTime();

        Survey(long rows, long refused, long oldestMillis, String firstError) {
            this.rows = rows;
            this.refused = refused;
            this.oldestMillis = oldestMillis;
            this.firstError = firstError;
        }

        Duration age() {
            return Duration.ofMillis(rows == 0 ? 0 : System.currentTimeMillis() - oldestMillis);
        }

        boolean isOlderThan(Duration time) {
            return System.nanoTime() - takenNanos > time.toNanos();
        }
    }
}
