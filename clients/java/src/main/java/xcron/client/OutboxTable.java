package xcron.client;

import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/**
 * The steps of one pass of the relay. Each is a transaction of its own, so no lock is held while xcron is called. A
 * step that fails throws a {@link StepFailure} that names it.
 */
final class OutboxTable {
    private static final String CLAIM_STEP = "claim rows";
    private static final String READ_BACK_STEP = "read back its claim";
    private static final String REMOVE_STEP = "remove rows";
    private static final String FIND_STEP = "find rows";

    private static final int MAX_ERROR_BYTES = 1024;
    private static final int TIMEOUT_SECONDS = 30;

    private static final SecureRandom RANDOM = new SecureRandom();

    private final Connection connection;
    private final OutboxSql sql;

    OutboxTable(Connection connection) throws SQLException {
        this.connection = connection;
        sql = new OutboxSql(OutboxSql.dialectOf(connection), RANDOM.nextLong() & Long.MAX_VALUE);

        // A pool sets this back.
        connection.setAutoCommit(true);
    }

    static void insert(Connection transaction, String name, String task, long now) throws SQLException {
        try (PreparedStatement insert = transaction.prepareStatement(OutboxSql.INSERT)) {
            insert.setString(1, name);
            insert.setString(2, task);
            insert.setLong(3, now);
            insert.executeUpdate();
        }
    }

    static <T> T step(String step, Work<T> work) throws StepFailure {
        try {
            return work.run();
        } catch (StepFailure named) {
            throw named;
        } catch (SQLException | RuntimeException failure) {
            throw new StepFailure(step, new Causes(failure).summary(), failure);
        }
    }

    /** Takes a row of its own through all steps. */
    void prove() throws StepFailure {
        // Without these two rights, each proof would leave a row behind.
        take(Collections.singletonList(0L));
        remove(Collections.singletonList(0L));

        String name = OutboxRow.PROOF + Long.toHexString(RANDOM.nextLong());
        List<Long> ids = inTransaction("write a row", () -> {
            run(OutboxSql.insertProof(now()), name);
            return read(OutboxSql.FIND_BY_NAME, row -> row.getLong(1), name);
        });
        if (ids.isEmpty() || take(ids).isEmpty()) {
            throw new StepFailure(CLAIM_STEP, "the row that it has just written is not there", null);
        }
        if (remove(ids) == 0) {
            throw new StepFailure(REMOVE_STEP, "the database has removed nothing", null);
        }
    }

    /**
     * Takes rows that are the first of their names. These are refused ones if asked for, or else new ones.
     *
     * @param application the one whose paths the caller can complete, or null
     */
    List<OutboxRow> claim(boolean refusedFirst, String application) throws StepFailure {
        String own = application == null ? "" : "_\"" + OutboxRow.APPLICATION + "\":\"" + application + "\",%";
        List<Long> ids = refusedFirst ? find(sql.findRefused(now()), own) : Collections.emptyList();
        ids = ids.isEmpty() ? find(sql.findNew(now()), own) : ids;
        return ids.isEmpty() ? Collections.emptyList() : take(ids);
    }

    int remove(List<Long> ids) throws StepFailure {
        return ids.isEmpty() ? 0 : step(REMOVE_STEP, () -> run(sql.remove(ids)));
    }

    void putBack(List<Long> ids, Duration wait) throws StepFailure {
        if (!ids.isEmpty()) {
            step("put rows back", () -> run(sql.putBack(ids, now() + wait.toMillis())));
        }
    }

    void refuse(long id, String error, Duration wait) throws StepFailure {
        String text = ApiValues.cut(error, MAX_ERROR_BYTES).replace('\0', ' ');
        step("note a refusal", () -> run(sql.refuse(Collections.singletonList(id), now() + wait.toMillis()), text));
    }

    List<OutboxRow> findByName(String name) throws StepFailure {
        return step(FIND_STEP, () -> read(OutboxSql.FIND_BY_NAME, OutboxRow::of, name));
    }

    Survey survey() throws StepFailure {
        return step("count rows", () -> {
            long[] all = read(sql.count(), row -> new long[] {row.getLong(1), row.getLong(2), row.getLong(3)}).get(0);
            List<String> refused = all[1] == 0 ? Collections.emptyList() : read(
                sql.firstRefused(), row -> "row " + row.getLong(1) + ", " + row.getString(2) + ": " + row.getString(3));
            return new Survey(all[0], all[1], all[2], String.join("", refused));
        });
    }

    private static long now() {
        return System.currentTimeMillis();
    }

    private List<Long> find(String query, String text) throws StepFailure {
        return step(FIND_STEP, () -> read(query, row -> row.getLong(1), text));
    }

    /** After a write, a proxy sends the reads of a transaction to the primary, and not to a standby. */
    private List<OutboxRow> take(List<Long> ids) throws StepFailure {
        return inTransaction(CLAIM_STEP, () -> {
            int claimed = run(sql.claim(ids, now()));
            List<OutboxRow> rows = step(READ_BACK_STEP, () -> read(sql.readBack(ids), OutboxRow::claimedOf));
            if (rows.size() < claimed) {
                throw new StepFailure(
                    READ_BACK_STEP, "it does not see its own write; connect it to the primary database", null);
            }
            return rows;
        });
    }

    private <T> T inTransaction(String step, Work<T> work) throws StepFailure {
        return step(step, () -> {
            connection.setAutoCommit(false);
            T result;
            try {
                result = work.run();
                connection.commit();
            } catch (SQLException | RuntimeException failure) {
                rollBack(failure);
                throw failure;
            }
            connection.setAutoCommit(true);
            return result;
        });
    }

    private void rollBack(Exception cause) {
        try {
            connection.rollback();
            connection.setAutoCommit(true);
        } catch (SQLException broken) {
            cause.addSuppressed(broken);
        }
    }

    private int run(String statement, String... texts) throws SQLException {
        List<Object> parameters = new ArrayList<>(Arrays.asList(texts));
        try (PreparedStatement update = connection.prepareStatement(sql.bind(statement, parameters))) {
            return fill(update, parameters).executeUpdate();
        }
    }

    private <T> List<T> read(String statement, Reader<T> reader, String... texts) throws SQLException {
        List<Object> parameters = new ArrayList<>(Arrays.asList(texts));
        List<T> values = new ArrayList<>();
        try (PreparedStatement query = connection.prepareStatement(sql.bind(statement, parameters));
            ResultSet rows = fill(query, parameters).executeQuery()) {
            while (rows.next()) {
                values.add(reader.read(rows));
            }
        }
        return values;
    }

    private static PreparedStatement fill(PreparedStatement statement, List<Object> parameters) throws SQLException {
        statement.setQueryTimeout(TIMEOUT_SECONDS);
        for (int index = 0; index < parameters.size(); index++) {
            statement.setObject(index + 1, parameters.get(index));
        }
        return statement;
    }

    /** What a step does. */
    interface Work<T> {
        T run() throws SQLException;
    }

    private interface Reader<T> {
        T read(ResultSet row) throws SQLException;
    }

    /** A failure of the database, with the step that it has stopped. */
    static final class StepFailure extends SQLException {
        private static final long serialVersionUID = 1;

        StepFailure(String step, String why, Throwable cause) {
            super("the relay cannot " + step + ": " + why, cause);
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
