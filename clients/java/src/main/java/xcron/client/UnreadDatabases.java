package xcron.client;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;

/**
 * Finds the databases into which an outbox inserts rows that no relay reads. Thread-safe.
 *
 * <p>Two URLs can lead to the same table, for example through a proxy. So an unknown one is no reason to refuse a row.
 * It is reported until a relay has claimed a row that was written through it.
 */
final class UnreadDatabases {
    private static final int MAX_DATABASES = 1000;
    private static final int MAX_ROWS_OF_EACH = 100;
    private static final int MAX_LISTED = 20;

    /** The time for a transaction to commit, and for a relay to find its row. */
    private static final Duration PATIENCE = Duration.ofSeconds(5);

    /** By any relay of this process, because each outbox can write to the database of another one. */
    private static final Set<String> READ = ConcurrentHashMap.newKeySet();

    /** Those of all outboxes, for the same reason. Guarded by itself. */
    private static final Set<UnreadDatabases> ALL = Collections.newSetFromMap(new WeakHashMap<>());

    // Guarded by this. The keys can have passwords, so they are never shown.
    private final Map<String, Unread> unread = new LinkedHashMap<>();

    UnreadDatabases() {
        synchronized (ALL) {
            ALL.add(this);
        }
    }

    static void noteRelay(Connection connection) throws SQLException {
        markRead(keyOf(connection, schemaOf(connection)));
        markRead(keyOf(connection, null));
    }

    static void noteClaimed(List<OutboxRow> rows) {
        synchronized (ALL) {
            ALL.forEach(one -> one.forgetDatabasesOf(rows));
        }
    }

    void noteInsert(Connection connection, String name, long createdMillis) throws SQLException {
        String schema = schemaOf(connection);
        String key = keyOf(connection, schema);
        if (READ.contains(key)) {
            return;
        }

        // A tenant's schema without the table finds a shared one on its search path.
        if (READ.contains(keyOf(connection, null)) && !hasTable(connection, schema)) {
            markRead(key);
        } else {
            remember(key, name + " " + createdMillis);
        }
    }

    synchronized Optional<String> findProblem() {
        String overdue = unread.entrySet().stream()
            .filter(one -> !READ.contains(one.getKey()))
            .filter(one -> System.nanoTime() - one.getValue().sinceNanos > PATIENCE.toNanos())
            .limit(MAX_LISTED).map(one -> labelOf(one.getKey())).collect(Collectors.joining(", "));
        return overdue.isEmpty() ? Optional.empty() : Optional.of(
            "No relay has seen the rows that were written to " + overdue + ". Make an XCronOutbox for each database."
                + " A schema with its own table needs one too.");
    }

    private static String keyOf(Connection connection, String schema) throws SQLException {
        return connection.getMetaData().getURL() + "\n" + connection.getCatalog() + "\n" + schema;
    }

    /** Null if the database, the driver or the pool knows none. */
    private static String schemaOf(Connection connection) throws SQLException {
        try {
            return connection.getMetaData().supportsSchemasInDataManipulation() ? connection.getSchema() : null;
        } catch (SQLFeatureNotSupportedException | UnsupportedOperationException | AbstractMethodError unsupported) {
            return null;
        }
    }

    private static boolean hasTable(Connection connection, String schema) throws SQLException {
        DatabaseMetaData database = connection.getMetaData();
        String name = database.storesUpperCaseIdentifiers() ? "XCRON_OUTBOX" : "xcron_outbox";
        try (ResultSet tables = database.getTables(connection.getCatalog(), schema, name, null)) {
            return tables.next();
        }
    }

    /** The URL without its user and its parameters, and the names of the database and the schema. */
    private static String labelOf(String key) {
        String[] parts = key.split("\n", -1);
        String url = parts[0].replaceFirst("[?;].*", "").replaceFirst("(?<=[:/])[^:/]*[:/]?[^:/]*@", "");
        return ("null".equals(parts[1]) || url.endsWith(parts[1]) ? url : url + " (" + parts[1] + ")")
            + ("null".equals(parts[2]) ? "" : " (schema " + parts[2] + ")");
    }

    private static void markRead(String key) {
        // A URL can have a token that changes.
        if (READ.size() > MAX_DATABASES) {
            READ.clear();
        }
        READ.add(key);
    }

    private synchronized void forgetDatabasesOf(List<OutboxRow> rows) {
        if (unread.isEmpty()) {
            return;
        }
        Set<String> claimed = rows.stream().map(row -> row.name + " " + row.createdMillis).collect(Collectors.toSet());
        unread.forEach((key, database) -> {
            if (database.rows.stream().anyMatch(claimed::contains)) {
                markRead(key);
            }
        });
        unread.keySet().removeIf(READ::contains);
    }

    private synchronized void remember(String key, String row) {
        if (unread.size() < MAX_DATABASES || unread.containsKey(key)) {
            Deque<String> rows = unread.computeIfAbsent(key, any -> new Unread()).rows;
            if (rows.size() == MAX_ROWS_OF_EACH) {
                rows.removeFirst();
            }
            rows.addLast(row);
        }
    }

    /** The latest rows of a database, and when the first one was inserted. */
    private static final class Unread {
        final long sinceNanos = System.nanoTime();
        final Deque<String> rows = new ArrayDeque<>();
    }
}
