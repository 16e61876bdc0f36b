package xcron.client;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The statements of the outbox. They have only numbers and fixed words in them, and no comments, which Druid's wall
 * filter refuses. All texts are parameters. A number that changes has a # before it, for {@link #bind}.
 */
final class OutboxSql {
    /** How long the rows of a pass are left to it. */
    static final long LEASE_MILLIS = 30_000;

    /** Takes the name. */
    static final String FIND_BY_NAME = "SELECT id, name, task, error, created FROM xcron_outbox WHERE name = ?";

    /** Takes the name, the task and the time. */
    static final String INSERT = "INSERT INTO xcron_outbox (name, task, created) VALUES (?, ?, ?)";

    private static final int MAX_ROWS = 500;

    /** Only a wrong clock has made a row wait for longer. */
    private static final long MAX_WAIT_MILLIS = 3_600_000;

    private static final String IS_GIVEN_UP = "LIKE '" + OutboxRow.GIVEN_UP + "%'";
    private static final Pattern VALUE = Pattern.compile("\\?|#(\\d+)");

    private final Dialect dialect;
    private final long claim;
    private final String update;
    private final String delete;
    private final String noWait;
    private final String laterRows;
    private final String isDeletedLater;

    /** The claim is the random number of a pass. */
    OutboxSql(Dialect dialect, long claim) {
        this.dialect = dialect;
        this.claim = claim;

        // Without the index, MySQL may scan the table, and wait for each checkout that is open.
        String byId = dialect == Dialect.MY_SQL ? " FORCE INDEX (PRIMARY)" : "";
        update = "UPDATE xcron_outbox" + byId;
        delete = (dialect == Dialect.MY_SQL ? "DELETE xcron_outbox" : "DELETE") + " FROM xcron_outbox" + byId;

        // SQL Server's readers would wait for each checkout that is open.
        noWait = dialect == Dialect.SQL_SERVER ? " WITH (READPAST, READCOMMITTEDLOCK)" : "";
        laterRows = "xcron_outbox l" + noWait + " WHERE l.name = o.name AND l.id > o.id";
        isDeletedLater = "EXISTS (SELECT 1 FROM " + laterRows + " AND " + columnOf("l", "task") + " IS NULL)";
    }

    static Dialect dialectOf(Connection connection) throws SQLException {
        String product = connection.getMetaData().getDatabaseProductName();
        if (product.contains("MySQL") || product.contains("MariaDB")) {
            return Dialect.MY_SQL;
        }
        return product.contains("SQL Server") ? Dialect.SQL_SERVER : Dialect.STANDARD;
    }

    /** Takes the name. Other relays leave the row alone for one lease. */
    static String insertProof(long now) {
        return "INSERT INTO xcron_outbox (name, created, next_try) VALUES (?, #" + now + ", #" + (now + LEASE_MILLIS)
            + ")";
    }

    /**
     * Returns the statement for the database. SQL Server compiles and keeps a plan for each text, so it gets the
     * numbers as parameters. The others get them in the text, because a plan that they have prepared for an empty table
     * would be slow for a backlog.
     *
     * @param values the texts of the statement. The numbers are inserted at their places
     */
    String bind(String statement, List<Object> values) {
        if (dialect != Dialect.SQL_SERVER) {
            return statement.replace("#", "");
        }
        Matcher value = VALUE.matcher(statement);
        for (int index = 0; value.find(); index++) {
            if (value.group(1) != null) {
                values.add(index, Long.valueOf(value.group(1)));
            }
        }
        return value.replaceAll("?");
    }

    /** Takes the pattern of this application's rows. */
    String findNew(long now) {
        return find("error IS NULL AND " + isDue(now));
    }

    /** Takes the same. A refused row does not wait for its next try if it holds up a delete. */
    String findRefused(long now) {
        return find("error IS NOT NULL AND ((" + isDue(now) + " AND error NOT " + IS_GIVEN_UP + ") OR (" + isFree(now)
            + " AND " + isDeletedLater + "))");
    }

    String claim(List<Long> ids, long now) {
        return update + " SET claim = #" + claim + ", next_try = #" + (now + LEASE_MILLIS)
            + " WHERE id IN " + listOf(ids) + " AND " + isFree(now);
    }

    /** The columns are those of an {@link OutboxRow}. */
    String readBack(List<Long> ids) {
        return "SELECT o.id, o.name, o.task, o.error, o.created, CASE WHEN " + isDeletedLater + " THEN 1 ELSE 0 END,"
            + " n.task, n.created FROM xcron_outbox o LEFT JOIN xcron_outbox n ON n.id = (SELECT MIN(l.id) FROM "
            + laterRows + ") WHERE o.id IN " + listOf(ids) + " AND o.claim = #" + claim + " ORDER BY o.id";
    }

    String remove(List<Long> ids) {
        return delete + ofOwn(ids);
    }

    String putBack(List<Long> ids, long until) {
        return update + " SET next_try = #" + until + ofOwn(ids);
    }

    /** Takes the error. */
    String refuse(List<Long> ids, long until) {
        return update + " SET error = ?, claim = NULL, next_try = #" + until + ofOwn(ids);
    }

    String count() {
        return "SELECT COUNT(*), COUNT(error), MIN(created) FROM xcron_outbox" + noWait;
    }

    String firstRefused() {
        return first(1, "id, name, error FROM xcron_outbox" + noWait + " WHERE error IS NOT NULL");
    }

    /** SQL Server needs a plan for each length, so the last id is repeated up to a power of two. */
    private String listOf(List<Long> ids) {
        int length = dialect == Dialect.SQL_SERVER ? Integer.highestOneBit(2 * ids.size() - 1) : ids.size();
        return IntStream.range(0, length).mapToObj(at -> "#" + ids.get(Math.min(at, ids.size() - 1)))
            .collect(Collectors.joining(",", "(", ")"));
    }

    private static String isDue(long now) {
        return "(next_try <= #" + now + " OR next_try > #" + (now + MAX_WAIT_MILLIS) + ")";
    }

    /** Whether no pass has the row. */
    private static String isFree(long now) {
        return "(claim IS NULL OR " + isDue(now) + ")";
    }

    private String ofOwn(List<Long> ids) {
        return " WHERE id IN " + listOf(ids) + " AND claim = #" + claim;
    }

    /**
     * On MySQL, this reads the column by the row's id, so that a search by name needs only the index. Otherwise, old
     * statistics can make MySQL scan the whole table for each row of a pass.
     */
    private String columnOf(String row, String column) {
        return dialect == Dialect.MY_SQL
            ? "(SELECT " + column + " FROM xcron_outbox WHERE id = " + row + ".id)"
            : row + "." + column;
    }

    private String find(String state) {
        String isOurs = "(task IS NULL OR task NOT LIKE '_\"" + OutboxRow.APPLICATION + "\":%' OR task LIKE ?)";

        // A row that was given up holds back only a delete, which then removes it.
        String error = columnOf("e", "error");
        String isFirst = "NOT EXISTS (SELECT 1 FROM xcron_outbox e WHERE e.name = o.name AND e.id < o.id AND"
            + " (o.task IS NULL OR " + error + " IS NULL OR " + error + " NOT " + IS_GIVEN_UP + "))";

        // PostgreSQL would guess that plain conditions match hardly a row, and check and sort the whole table.
        String condition = dialect == Dialect.SQL_SERVER
            ? state + " AND " + isOurs + " AND " + isFirst
            : "CASE WHEN " + state + " AND " + isOurs + " THEN " + isFirst + " END";
        return first(MAX_ROWS, "id FROM xcron_outbox o" + noWait + " WHERE " + condition);
    }

    private String first(int count, String query) {
        return dialect == Dialect.SQL_SERVER
            ? "SELECT TOP " + count + " " + query + " ORDER BY id"
            : "SELECT " + query + " ORDER BY id LIMIT " + count;
    }

    /** PostgreSQL and SQLite are the standard. */
    enum Dialect { STANDARD, MY_SQL, SQL_SERVER }
}
