package xcron.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import javax.sql.DataSource;

/**
 * Schedules and deletes tasks in a transaction of your database. A call only inserts a row into the table {@code
 * xcron_outbox}, so it never waits for xcron, and a rollback leaves nothing. After {@link #start}, the rows are sent in
 * the background, and those of one name in their order. You create the table; docs/guides/outbox.md has it for
 * PostgreSQL, MySQL, SQLite and SQL Server. Make one outbox for each database. Thread-safe.
 */
public final class XCronOutbox implements AutoCloseable {
    private final XCronOptions options;
    private final DataSource database;
    private final String application;
    private final OutboxRelay relay;

    /** The database must be the one of the connections that you pass, and give connections of their own. */
    public XCronOutbox(XCronOptions options, DataSource database) {
        this(options, database, "");
    }

    /**
     * For a table that several applications share. If an instance has no callback URL, its rows are sent only by
     * instances of the same application.
     *
     * @param application a name of up to 128 of {@code A-Za-z0-9._:/-}, such as that of the application's set
     */
    public XCronOutbox(XCronOptions options, DataSource database, String application) {
        if (!application.isEmpty() && !XCronTask.isName(application)) {
            throw new IllegalArgumentException(
                "application is '" + application + "'; must be up to 128 of A-Za-z0-9._:/-");
        }
        this.options = Objects.requireNonNull(options, "options");
        this.database = Objects.requireNonNull(database, "database");
        this.application = application;
        relay = new OutboxRelay(options, database, application);
    }

    /** Like the other {@code findObjection}, but it does not find a new time. */
    public static Optional<String> findObjection(Collection<XCronOutbox> outboxes, String taskName) {
        return findObjection(outboxes, taskName, Instant.EPOCH);
    }

    /**
     * Returns why a callback must not be handled now: an outbox has a delete of its task or a new time for it, or
     * cannot be read. After an outage, xcron calls a task before such a row can arrive. Ask after the signature was
     * checked, and answer with {@link XCronOutcome#tryAgain}. The Spring module does all this for you.
     *
     * @param outboxes those of all databases. One that is known to be down is left out if another one is up
     */
    public static Optional<String> findObjection(
        Collection<XCronOutbox> outboxes, String taskName, Instant scheduledTime) {
        if (!XCronTask.isName(taskName)) {
            return Optional.empty();
        }
        List<OutboxRelay> all =
            outboxes.stream().map(outbox -> outbox.relay).filter(OutboxRelay::isStarted).collect(Collectors.toList());
        List<OutboxRelay> up = all.stream().filter(relay -> !relay.isDatabaseFailing()).collect(Collectors.toList());
        try {
            List<OutboxRow> rows = new ArrayList<>();
            for (OutboxRelay relay : up.isEmpty() ? all : up) {
                rows.addAll(all.size() > 1 ? relay.lookup.findInTime(taskName) : relay.lookup.find(taskName));
            }
            return rows.stream().map(row -> row.findObjection(scheduledTime.toEpochMilli()))
                .filter(Optional::isPresent).map(Optional::get).findFirst();
        } catch (SQLException failure) {
            return Optional.of("the outbox may have a delete of this task: " + failure.getMessage());
        }
    }

    /** Begins to send the rows, also those of other instances. It returns at once. A second call does nothing. */
    public XCronOutbox start() {
        relay.start();
        return this;
    }

    /**
     * Schedules a task if the transaction of the connection commits. A delay counts from now. A one-time task whose
     * time has passed when it reaches xcron runs at once. To change a one-time task that exists, set {@link
     * XCronTask.Builder#replace}.
     */
    public void schedule(Connection transaction, XCronTask task) throws SQLException {
        ObjectNode create = task.toCreate(Objects.toString(options.callbackUrl, ""), options.mapper);
        if (task.getDelay().isPresent()) {
            OutboxCreate.tagDelay(create);
        }

        ApiValues.with(create, "if_past", task.getSchedule().isPresent() ? null : "run");

        // An instance that is switched off may not know its URL. Another service must not put in its own.
        ObjectNode row = ApiValues.object();
        if (create.at("/callback/url").asText().startsWith("/")) {
            row.put(OutboxRow.APPLICATION, application);
        }
        row.setAll(create);
        insert(transaction, task.getName(), new String(ApiValues.bytesOf(ApiValues.JSON, row), StandardCharsets.UTF_8));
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
     * For a health check: that rows cannot be sent, are refused, are more than a minute old, or were written to a
     * database that no outbox reads. The log has the same once a minute. Do not make the application's readiness
     * depend on it, because it can still take orders.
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
        long now = System.currentTimeMillis();
        OutboxTable.insert(transaction, name, task, now);
        relay.noteInsert(transaction, name, now);
    }
}
