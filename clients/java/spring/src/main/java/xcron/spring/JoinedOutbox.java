package xcron.spring;

import java.sql.Connection;
import java.sql.SQLException;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import xcron.client.XCronOutbox;

/** Writes to the outbox in Spring's current transaction. Only this class needs spring-jdbc. */
final class JoinedOutbox {
    private static final String OTHER_DATABASE = "the transaction is not one of the outbox's DataSource; define an"
        + " XCronOutbox bean with yours, or give that bean your Connection";

    private JoinedOutbox() {
    }

    /** Its exceptions are unchecked, so that the transaction rolls back. */
    static void write(XCronOutbox outbox, Insert insert) {
        // After the commit, the transaction still counts as active, but its synchronization has ended.
        if (!TransactionSynchronizationManager.isActualTransactionActive()
            || !TransactionSynchronizationManager.isSynchronizationActive()) {
            throw new IllegalStateException("there is no transaction for the outbox; call this within @Transactional");
        }
        if (!TransactionSynchronizationManager.hasResource(outbox.getDatabase())) {
            throw new IllegalStateException(OTHER_DATABASE);
        }
        Connection connection = DataSourceUtils.getConnection(outbox.getDatabase());
        try {
            if (connection.getAutoCommit()) {
                throw new IllegalStateException(OTHER_DATABASE);
            }
            insert.into(outbox, connection);
        } catch (SQLException failure) {
            throw new UncategorizedSQLException("the outbox of xcron", "INSERT INTO xcron_outbox", failure);
        } finally {
            DataSourceUtils.releaseConnection(connection, outbox.getDatabase());
        }
        Transactions.afterEnd(mayHaveCommitted -> outbox.wake());
    }

    /** A call of the outbox. */
    interface Insert {
        void into(XCronOutbox outbox, Connection transaction) throws SQLException;
    }
}
