package xcron.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import javax.sql.DataSource;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import xcron.client.XCronOutbox;

/** Writes to the outbox in Spring's current transaction. Only this class needs spring-jdbc. */
final class JoinedOutbox {
    private static final String OTHER_DATABASE = "the transaction is not one of an outbox's DataSource; define an"
        + " XCronOutbox bean for each DataSource, or give such a bean your Connection";

    private JoinedOutbox() {
    }

    /** Its exceptions are unchecked, so that the transaction rolls back. */
    static void write(Collection<XCronOutbox> outboxes, Insert insert) {
        // After the commit, the transaction still counts as active, but its synchronization has ended.
        if (!TransactionSynchronizationManager.isActualTransactionActive()
            || !TransactionSynchronizationManager.isSynchronizationActive()) {
            throw new IllegalStateException("there is no transaction for the outbox; call this within @Transactional");
        }
        try {
            DataSource database = findDatabase(outboxes);
            Connection connection = DataSourceUtils.getConnection(database);
            try {
                insert.into(outboxOf(database, outboxes).orElse(outboxes.iterator().next()), connection);
            } finally {
                DataSourceUtils.releaseConnection(connection, database);
            }
            Transactions.ifAlreadyCommitted(() -> commit(connection));
        } catch (SQLException failure) {
            throw failureOf(failure);
        }
        Transactions.afterEnd(mayHaveCommitted -> outboxes.forEach(XCronOutbox::wake));
    }

    /** A router can lead to the database of any outbox. If it leads to another one, the outbox reports that. */
    private static DataSource findDatabase(Collection<XCronOutbox> outboxes) throws SQLException {
        Set<DataSource> candidates = new LinkedHashSet<>();
        outboxes.forEach(outbox -> candidates.add(outbox.getDatabase()));
        TransactionSynchronizationManager.getResourceMap().keySet().stream().filter(JoinedOutbox::isRouter)
            .map(DataSource.class::cast).forEach(candidates::add);
        List<DataSource> joined = new ArrayList<>();
        for (DataSource candidate : candidates) {
            if (isInTransaction(candidate)) {
                joined.add(candidate);
            }
        }

        // The DataSource of an outbox goes before a router.
        if (joined.stream().anyMatch(database -> outboxOf(database, outboxes).isPresent())) {
            joined.removeIf(database -> !outboxOf(database, outboxes).isPresent());
        }
        if (joined.isEmpty()) {
            throw new IllegalStateException(OTHER_DATABASE);
        }
        if (joined.size() > 1) {
            throw new IllegalStateException(
                "transactions of several databases are open; give your Connection to the XCronOutbox of its database");
        }
        return joined.get(0);
    }

    private static boolean isRouter(Object resource) {
        return resource instanceof DelegatingDataSource
            ? isRouter(((DelegatingDataSource) resource).getTargetDataSource())
            : resource instanceof AbstractRoutingDataSource;
    }

    private static boolean isInTransaction(DataSource database) throws SQLException {
        if (!TransactionSynchronizationManager.hasResource(database)) {
            return false;
        }
        Connection connection = DataSourceUtils.getConnection(database);
        try {
            return !connection.getAutoCommit();
        } finally {
            DataSourceUtils.releaseConnection(connection, database);
        }
    }

    private static Optional<XCronOutbox> outboxOf(DataSource database, Collection<XCronOutbox> outboxes) {
        return outboxes.stream().filter(outbox -> outbox.getDatabase() == database).findFirst();
    }

    /** A row from afterCommit() is in a new transaction, which a pool without autocommit would roll back. */
    private static void commit(Connection connection) {
        try {
            if (!connection.getAutoCommit()) {
                connection.commit();
            }
        } catch (SQLException failure) {
            throw failureOf(failure);
        }
    }

    private static RuntimeException failureOf(SQLException failure) {
        return new UncategorizedSQLException("the outbox of xcron", "INSERT INTO xcron_outbox", failure);
    }

    /** A call of the outbox. */
    interface Insert {
        void into(XCronOutbox outbox, Connection transaction) throws SQLException;
    }
}
