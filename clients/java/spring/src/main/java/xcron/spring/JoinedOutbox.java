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
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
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
    private static final String UNKNOWN_OUTCOME = "A row for the outbox of xcron may be lost, because Spring does not"
        + " know whether its transaction has committed. A @Transactional method that is called after the end of another"
        + " transaction needs REQUIRES_NEW.";

    private static final Log LOG = LogFactory.getLog("xcron.client");

    private JoinedOutbox() {
    }

    /** Its exceptions are unchecked, so that the transaction rolls back. */
    static void write(Collection<XCronOutbox> outboxes, Insert insert) {
        if (!TransactionSynchronizationManager.isActualTransactionActive()) {
            throw new IllegalStateException("there is no transaction for the outbox; call this within @Transactional");
        }
        try {
            writeRow(outboxes, insert);
        } catch (RuntimeException failure) {
            // Spring swallows the exceptions of afterCompletion(), and some versions log them only for debugging.
            if (hasEnded()) {
                LOG.error("A row for the outbox of xcron could not be written after its transaction.", failure);
            }
            throw failure;
        }
        Transactions.afterEnd(mayHaveCommitted -> outboxes.forEach(XCronOutbox::wake));
    }

    /** In afterCompletion(), the transaction still counts as active and has its connection. */
    private static boolean hasEnded() {
        return !TransactionSynchronizationManager.isSynchronizationActive();
    }

    private static void writeRow(Collection<XCronOutbox> outboxes, Insert insert) {
        try {
            DataSource database = findDatabase(outboxes);
            Connection connection = DataSourceUtils.getConnection(database);
            try {
                insert.into(outboxOf(database, outboxes).orElse(outboxes.iterator().next()), connection);
                if (hasEnded()) {
                    commit(connection);
                } else {
                    Transactions.ifAlreadyCommitted(() -> commit(connection));
                    Transactions.ifOutcomeUnknown(() -> LOG.warn(UNKNOWN_OUTCOME));
                }
            } finally {
                DataSourceUtils.releaseConnection(connection, database);
            }
        } catch (SQLException failure) {
            throw failureOf(failure);
        }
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

    static boolean isRouter(Object resource) {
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
            // Hibernate switches autocommit on again before afterCompletion().
            return hasEnded() || !connection.getAutoCommit();
        } finally {
            DataSourceUtils.releaseConnection(connection, database);
        }
    }

    private static Optional<XCronOutbox> outboxOf(DataSource database, Collection<XCronOutbox> outboxes) {
        return outboxes.stream().filter(outbox -> outbox.getDatabase() == database).findFirst();
    }

    /** A row that follows the commit is in a new transaction, which a pool without autocommit would roll back. */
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
