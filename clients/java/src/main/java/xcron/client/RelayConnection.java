package xcron.client;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** A connection with the settings that the outbox needs. Closing sets them back, because not every pool does. */
final class RelayConnection implements AutoCloseable {
    /** The timeout of a statement needs an answer of the server, so it does not end the wait for a lost host. */
    private static final int NETWORK_TIMEOUT_MILLIS = 40_000;

    final Connection connection;

    private boolean hasSetTimeout;
    private Integer formerIsolation;

    RelayConnection(DataSource database) throws SQLException {
        connection = OutboxTable.step("connect", database::getConnection);
    }

    OutboxTable table() throws SQLException {
        limitWaits();
        OutboxTable table = new OutboxTable(connection);

        // READPAST is not allowed at every level.
        if (OutboxSql.dialectOf(connection) == OutboxSql.Dialect.SQL_SERVER
            && connection.getTransactionIsolation() != Connection.TRANSACTION_READ_COMMITTED) {
            formerIsolation = connection.getTransactionIsolation();
            connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
        }
        return table;
    }

    @Override
    public void close() throws SQLException {
        try (Connection borrowed = connection) {
            if (formerIsolation != null) {
                borrowed.setTransactionIsolation(formerIsolation);
            }
            if (hasSetTimeout) {
                borrowed.setNetworkTimeout(Runnable::run, 0);
            }
        }
    }

    private void limitWaits() {
        try {
            if (connection.getNetworkTimeout() == 0) {
                connection.setNetworkTimeout(Runnable::run, NETWORK_TIMEOUT_MILLIS);
                hasSetTimeout = true;
            }
        } catch (SQLException | RuntimeException | AbstractMethodError ignored) {
            // Drivers and pools refuse it in different ways. A broken connection fails at its first statement.
        }
    }
}
