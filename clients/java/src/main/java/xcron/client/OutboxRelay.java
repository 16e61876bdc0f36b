package xcron.client;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import javax.sql.DataSource;
import xcron.client.OutboxTable.StepFailure;
import xcron.client.OutboxTable.Survey;

/** Sends the rows of the outbox, and deletes them afterwards. Each database has one. Thread-safe. */
final class OutboxRelay {
    /** JDBC does not tell of a commit. So the relay looks this often for a while after an insert. */
    private static final Duration QUICK_POLL = Duration.ofMillis(20);

    private static final Duration QUICK_FOR = Duration.ofSeconds(5);
    private static final Duration SLOW_POLL = Duration.ofSeconds(1);
    private static final Duration SURVEY_PAUSE = Duration.ofSeconds(5);

    /** No call begins later, and none takes longer. The rest of the lease allows for clocks that differ. */
    private static final Duration SEND_LIMIT = Duration.ofMillis(OutboxSql.LEASE_MILLIS / 3);

    private static final Duration FAILURE_WAIT = Duration.ofSeconds(5);
    private static final Duration REFUSAL_WAIT = Duration.ofMinutes(1);
    private static final Duration MAX_AGE = Duration.ofMinutes(1);
    private static final Duration MAX_CLOSE = Duration.ofSeconds(3);
    private static final Duration LOG_PAUSE = Duration.ofMinutes(1);
    private static final int CALLS_AT_ONCE = 16;

    final OutboxLookup lookup;

    private final Servers servers;
    private final DataSource database;
    private final String application;
    private final UnreadDatabases unread = new UnreadDatabases();
    private final Thread thread = Threads.daemon("xcron-outbox", this::runLoop);
    private final AtomicBoolean started = new AtomicBoolean();
    private final CountDownLatch closed = new CountDownLatch(1);
    private final CountDownLatch ended = new CountDownLatch(1);
    private final Semaphore woken = new Semaphore(0);
    private final AtomicLong wokenNanos = new AtomicLong(System.nanoTime());

    // A pass has at most 500 rows, and waits for all of them.
    private final ThreadPoolExecutor calls = new ThreadPoolExecutor(
        CALLS_AT_ONCE, CALLS_AT_ONCE, 1, TimeUnit.MINUTES, new LinkedBlockingQueue<>(),
        work -> Threads.daemon("xcron-outbox-call", work));

    // The thread writes these, and health checks read them.
    private volatile Survey survey = new Survey(0, 0, 0, "");
    private volatile String failure;
    private volatile boolean databaseFails;
    private volatile String failedProof;

    // Only the thread uses these.
    private boolean owesProof = true;
    private boolean owesSurvey = true;
    private boolean xcronFails;
    private boolean isTurnOfRefused;
    private Long loggedNanos;

    OutboxRelay(XCronOptions options, DataSource database, String application) {
        servers = new Servers(options, options.timeout.compareTo(SEND_LIMIT) < 0 ? options.timeout : SEND_LIMIT);
        this.database = database;
        lookup = new OutboxLookup(database);
        this.application = options.callbackUrl == null ? null : application;
        calls.allowCoreThreadTimeOut(true);
    }

    void start() {
        if (!started.getAndSet(true)) {
            survey = new Survey(0, 0, 0, "");
            thread.start();
        }
    }

    void noteInsert(Connection transaction, String name, long createdMillis) throws SQLException {
        if (started.get()) {
            unread.noteInsert(transaction, name, createdMillis);
        }
        wake();
    }

    boolean isStarted() {
        return started.get();
    }

    /** Whether the database hangs, or has failed the last pass. */
    boolean isDatabaseFailing() {
        return databaseFails || lookup.hangs();
    }

    /** Says that a row may soon be committed. */
    void wake() {
        long now = System.nanoTime();
        if (now - wokenNanos.getAndSet(now) > QUICK_FOR.toNanos() && started.get()) {
            woken.release();
        }
    }

    /** An interrupt would close the connection of some drivers, and the rows would wait for the end of the lease. */
    void close() {
        closed.countDown();
        woken.release();
        if (started.get()) {
            Threads.pause(ended, MAX_CLOSE);
        }
    }

    Survey survey() {
        return survey;
    }

    Optional<String> findProblem() {
        Survey last = survey;
        String why = failure;
        boolean isSilent = lookup.hangs() || started.get() && last.isOlderThan(MAX_AGE);
        why = why == null && isSilent ? OutboxLookup.NO_RESPONSE : why;
        String ofProof = why == null ? failedProof : null;
        Optional<String> ofUnread = unread.findProblem();
        String text = ofUnread.map(problem -> problem + " ").orElse("") + "Rows in the outbox: " + last.rows + "."
            + (last.rows == 0 ? "" : " The oldest is " + last.age().getSeconds() + " s old.")
            + (last.refused == 0 ? "" : " xcron has refused " + last.refused + ", such as " + last.firstError + ".")
            + (why == null ? "" : " It cannot be sent: " + why)
            + (ofProof == null ? "" : " It fails its check: " + ofProof);
        boolean hasFailure = why != null || ofProof != null || ofUnread.isPresent();
        return hasFailure || last.refused > 0 || last.age().compareTo(MAX_AGE) > 0
            ? Optional.of(text)
            : Optional.empty();
    }

    private void runLoop() {
        while (closed.getCount() > 0) {
            try {
                boolean hasFound = pass();
                logProblem();
                if (!hasFound) {
                    boolean isQuick = System.nanoTime() - wokenNanos.get() <= QUICK_FOR.toNanos();
                    woken.tryAcquire((isQuick ? QUICK_POLL : SLOW_POLL).toMillis(), TimeUnit.MILLISECONDS);
                }
            } catch (Exception | Error thrown) {
                boolean isOwn = thrown instanceof XCronException || thrown instanceof StepFailure;
                failure = isOwn ? thrown.getMessage() : new Causes(thrown).summary();
                databaseFails = thrown instanceof SQLException;
                logProblem();
                Threads.pause(closed, SLOW_POLL);
            }
        }
        calls.shutdown();
        ended.countDown();
    }

    private void logProblem() {
        Optional<String> problem = findProblem();
        boolean isDue = loggedNanos == null || System.nanoTime() - loggedNanos >= LOG_PAUSE.toNanos();
        if (!problem.isPresent() && loggedNanos != null) {
            Servers.LOG.info("The outbox has no problem any more.");
            loggedNanos = null;
        } else if (problem.isPresent() && isDue && closed.getCount() > 0) {
            Servers.LOG.warning("The outbox has a problem, and keeps its rows. " + problem.get());
            loggedNanos = System.nanoTime();
        }
    }

    /** Returns whether it has found rows. */
    private boolean pass() throws SQLException {
        try (RelayConnection borrowed = new RelayConnection(database)) {
            OutboxTable table = borrowed.table();
            if (owesSurvey || survey.isOlderThan(SURVEY_PAUSE)) {
                UnreadDatabases.noteRelay(borrowed.connection);
                prove(table);
                survey = table.survey();
                owesSurvey = false;
            }
            long untilNanos = System.nanoTime() + SEND_LIMIT.toNanos();

            // Refused rows get every second pass at most, so that many of them hold back no new ones.
            isTurnOfRefused = !isTurnOfRefused && survey.refused > 0;
            List<OutboxRow> rows = table.claim(isTurnOfRefused, application);
            lookup.noteAnswer();
            UnreadDatabases.noteClaimed(rows);
            if (!rows.isEmpty()) {
                send(table, rows, untilNanos);
            }

            // While the rows wait after a failure of xcron, a pass without any proves nothing.
            if (databaseFails || !xcronFails || survey.rows == 0) {
                failure = null;
                databaseFails = false;
                xcronFails = false;
            }
            return !rows.isEmpty();
        }
    }

    /** The passes go on after a failed proof, because sending needs no right to insert. */
    private void prove(OutboxTable table) {
        if (!owesProof) {
            return;
        }
        try {
            table.prove();
            failedProof = null;
            owesProof = false;
        } catch (StepFailure failed) {
            failedProof = failed.getMessage();
        }
    }

    private void send(OutboxTable table, List<OutboxRow> rows, long untilNanos) throws SQLException {
        OutboxBatch batch = new OutboxBatch(servers, () -> {
            if (System.nanoTime() - untilNanos > 0 || closed.getCount() == 0) {
                throw new XCronException(
                    "no server has taken the rows within " + SEND_LIMIT.getSeconds() + " s", 0, null);
            }
        });
        xcronFails = true;
        try {
            batch.send(rows, calls);
            xcronFails = false;
        } finally {
            owesSurvey |= xcronFails;
            record(table, rows, batch);
        }
    }

    private void record(OutboxTable table, List<OutboxRow> rows, OutboxBatch batch) throws SQLException {
        List<Long> taken = new ArrayList<>();
        List<Long> open = new ArrayList<>();
        for (OutboxRow row : rows) {
            Optional<String> error = batch.errors.get(row.id);
            if (error == null || !error.isPresent()) {
                (error == null ? open : taken).add(row.id);
                continue;
            }
            if (!error.get().equals(row.error)) {
                Servers.LOG.warning("xcron refused task " + row.name + ": " + error.get());
            }
            table.refuse(row.id, error.get(), REFUSAL_WAIT);
            owesSurvey |= row.error == null;
        }
        table.remove(taken);
        table.putBack(open, closed.getCount() == 0 ? Duration.ZERO : FAILURE_WAIT);
    }
}
