package xcron.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Optional;
import javax.sql.DataSource;

/**
 * Schedules and deletes tasks in a transaction of your database. A call only inserts a row into the table {@code
 * xcron_outbox}, so it never waits for xcron, and a rollback leaves nothing. After {@link #start}, the rows are sent in
 * the background, and those of one name in their order. You create the table; docs/guides/orders.md has it for
 * PostgreSQL, MySQL and SQLite. Thread-safe.
 */
public final class XCronOutbox implements AutoCloseable {
    private final XCronOptions options;
    private final DataSource database;
    private final OutboxRelay relay;

    /** The database must be the one of the connections that you pass, and give connections of their own. */
    public XCronOutbox(XCronOptions options, DataSource database) {
        this.options = Objects.requireNonNull(options, "options");
        this.database = Objects.requireNonNull(database, "database");
        relay = new OutboxRelay(options, database);
    }

    /** Begins to send the rows, also those of other instances. It returns at once. A second call does nothing. */
    public XCronOutbox start() {
        relay.start();
        return this;
    }

    /**
     * Schedules a task if the transaction of the connection commits. A delay counts from now. A one-time task whose
     * time has passed when it reaches xcron runs at once. To change a task that exists, also a periodic one, set {@link
     * XCronTask.Builder#replace}.
     */
    public void schedule(Connection transaction, XCronTask task) throws SQLException {
        ObjectNode create = task.toCreate(Objects.toString(options.callbackUrl, ""), options.mapper);

        // With a fixed time, a row that is sent twice finds its own task.
        task.getDelay().map(Duration.between(Instant.EPOCH, Instant.now())::plus)
            .ifPresent(time -> create.put("format", Long.toString(ApiValues.wholeSecondsOf(time))));
        ApiValues.with(create, "if_past", task.getSchedule().isPresent() ? null : "run");
        insert(
            transaction, task.getName(), new String(ApiValues.bytesOf(ApiValues.JSON, create), StandardCharsets.UTF_8));
    }

    /** Deletes a task if the transaction of the connection commits, and if the task exists. */
    public void delete(Connection transaction, String name) throws SQLException {
        insert(transaction, name, null);
    }

    /** Says that a transaction has committed. Only one that went on for seconds after its insert gains by it. */
    public void wake() {
        relay.wake();
    }

    /** The database with the table. */
    public DataSource getDatabase() {
        return database;
    }

    /** How many rows the table had at the last count, which is at most a few seconds old. */
    public long getRows() {
        return relay.survey().rows;
    }

    /** The age of the oldest of those rows, or zero. */
    public Duration getOldestAge() {
        return relay.survey().age();
    }

    /**
     * For a health check: that rows cannot be sent, are refused, or are more than a minute old. Do not make the
     * application's readiness depend on it, because it can still take orders.
     */
    public Optional<String> getProblem() {
        return relay.findProblem();
    }

    /** Stops sending. The rows that are left stay for another instance, or for the next start. */
    @Override
    public void close() {
        relay.close();
    }

    private void insert(Connection transaction, String name, String task) throws SQLException {
        if (!XCronTask.isName(name)) {
            throw new IllegalArgumentException("name is '" + name + "'; must be 1 to 128 of A-Za-z0-9._:/-");
        }
        OutboxTable.insert(transaction, name, task);
        relay.wake();
    }
}
