package xcron.client;

import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.sql.DataSource;

/** Finds the committed rows of a task for its callback, and notices a database that hangs. Thread-safe. */
final class OutboxLookup {
    static final String NO_RESPONSE = "the database does not respond";

    private static final Duration MAX_WAIT = Duration.ofSeconds(5);
    private static final int MAX_THREADS = 1000;

    private final DataSource database;
    private final ThreadPoolExecutor threads = new ThreadPoolExecutor(
        0, MAX_THREADS, 1, TimeUnit.MINUTES, new SynchronousQueue<>(),
        work -> Threads.daemon("xcron-outbox-lookup", work));

    // A callback sets it when its query gets no answer, and any answer clears it.
    private volatile boolean hangs;

    OutboxLookup(DataSource database) {
        this.database = database;
    }

    boolean hangs() {
        return hangs;
    }

    void noteAnswer() {
        hangs = false;
    }

    List<OutboxRow> find(String name) throws SQLException {
        try (RelayConnection borrowed = new RelayConnection(database)) {
            List<OutboxRow> rows = borrowed.table().findByName(name);
            noteAnswer();
            return rows;
        }
    }

    /** It asks on another thread, because JDBC cannot limit the wait for a connection. */
    List<OutboxRow> findInTime(String name) throws SQLException {
        try {
            return threads.submit(() -> find(name)).get(MAX_WAIT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException failure) {
            throw new SQLException(failure.getCause().getMessage(), failure.getCause());
        } catch (TimeoutException | RejectedExecutionException late) {
            if (!hangs) {
                Servers.LOG.warning("The database of an outbox does not respond. Callbacks ask only the others now.");
            }
            hangs = true;
            throw new SQLException(NO_RESPONSE, late);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new SQLException("the callback was interrupted", interrupted);
        }
    }
}
