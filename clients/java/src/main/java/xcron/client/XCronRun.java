package xcron.client;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.logging.Level;
import java.util.logging.Logger;

/** The run that a callback belongs to. Thread-safe. */
public final class XCronRun {
    static final String TEST_HEADER = "X-Xcron-Test";

    private static final Logger LINES = new Log("xcron.client.run");

    private final Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private final byte[] body;
    private final ObjectMapper mapper;
    private final CountDownLatch cancelled = new CountDownLatch(1);
    private final RunLog log = new RunLog();

    // Guarded by this.
    private final ObjectNode progress = ApiValues.object();
    private Thread worker;
    private String whyCancelled;

    XCronRun(Map<String, ?> given, byte[] body, ObjectMapper mapper) {
        given.forEach((name, value) -> {
            Collection<?> values = value instanceof Collection ? (Collection<?>) value : Collections.singleton(value);
            Object first = values.isEmpty() ? null : values.iterator().next();
            if (name != null && first != null) {
                headers.put(name, first.toString());
            }
        });
        this.body = body == null ? new byte[0] : body.clone();
        this.mapper = mapper;
    }

    /** The id of the run. It is the same for each attempt, so use it as the idempotency key. */
    public String getId() {
        return getHeader("webhook-id").orElse("");
    }

    /** Counts from 1. */
    public int getAttempt() {
        return number("X-Xcron-Attempt").intValue();
    }

    /** When the run was due. Take the business date from it, because a retry can come on the next day. */
    public Instant getScheduledTime() {
        return ApiValues.timeOf(number("X-Xcron-Scheduled-Time").toPlainString());
    }

    /** Empty if the task has no name. */
    public String getTaskName() {
        return getHeader("X-Xcron-Task-Name").orElse("");
    }

    /** For a task with {@code @after}: the id of the run that this one follows. */
    public Optional<String> getAfterRunId() {
        return getHeader("X-Xcron-After-Run-Id");
    }

    /**
     * Whether somebody is trying the handler with a test callback. Only a handler that asks for tests gets one: see
     * {@link XCronHandler#acceptTests}.
     */
    public boolean isTest() {
        return "true".equals(headers.get(TEST_HEADER));
    }

    /** A header of the callback. Case does not matter. */
    public Optional<String> getHeader(String name) {
        return Optional.ofNullable(headers.get(name));
    }

    /** A copy of the bytes of the body. */
    public byte[] getBody() {
        return body.clone();
    }

    /** Reads the body as JSON. Throws an {@link UncheckedIOException} if it does not fit the class. */
    public <T> T getBody(Class<T> type) {
        try {
            return mapper.readValue(body, type);
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    /**
     * Tells xcron how far a long job is. It returns at once, so call it as often as you like: the latest values are
     * sent about once a second. It has no effect in other handlers.
     *
     * @param share from 0 to 1. Other numbers count as the nearer of the two. NaN keeps the last
     * @param message what the job is doing. The first 1 KiB is sent. Null keeps the last
     */
    public synchronized void reportProgress(double share, String message) {
        if (message != null) {
            progress.put("message", ApiValues.cut(message, JobReports.MAX_MESSAGE_BYTES));
        }
        if (!Double.isNaN(share)) {
            progress.put("progress", Math.max(0, Math.min(share, 1)));
        }
    }

    /**
     * Adds a line of up to 1 KiB to the log of this attempt, and returns at once. For a long job, xcron gets the last
     * 8 KiB about once a second and shows them to all its readers. In any handler, the line also goes to the logger
     * {@code xcron.client.run} of {@code java.util.logging}, with the id of the run.
     */
    public void log(String line) {
        log.add(String.valueOf(line));
        LINES.info(() -> "Run " + getId() + ": " + line);
    }

    /**
     * Like {@link #log(String)}. Each <code>{}</code> stands for the next value, as in <code>log("page {} of 100",
     * page)</code>. Further values are added at the end.
     */
    public void log(String format, Object... values) {
        log(RunLog.format(String.valueOf(format), values == null ? new Object[] {null} : values));
    }

    /**
     * Whether a long job must stop, because xcron says so or the application's time to stop is running out. Its thread
     * is then interrupted too. After that, the attempt succeeds only if the handler returns {@link XCronOutcome#done}.
     */
    public boolean isCancelled() {
        return cancelled.getCount() == 0;
    }

    /** Throws a {@link CancellationException} if the job must stop. */
    public synchronized void throwIfCancelled() {
        if (isCancelled()) {
            throw new CancellationException(whyCancelled);
        }
    }

    /** A copy of what a heartbeat says. */
    synchronized ObjectNode progress() {
        return ApiValues.with(progress.deepCopy(), "log", logText());
    }

    /** Null if nothing was logged. */
    String logText() {
        return log.text();
    }

    Map<String, String> headers() {
        return headers;
    }

    /** 0 if the header is missing or wrong. */
    BigDecimal number(String header) {
        return new BigDecimal(getHeader(header).filter(text -> text.matches("[0-9]{1,15}(\\.[0-9]+)?")).orElse("0"));
    }

    synchronized void cancel(String why) {
        if (!isCancelled()) {
            whyCancelled = why;
            cancelled.countDown();
            if (worker != null) {
                worker.interrupt();
            }
        }
    }

    void pauseUnlessCancelled(Duration time) {
        Threads.pause(cancelled, time);
    }

    /** Calls the handler on this thread. Only during the call can a cancellation interrupt the thread. */
    XCronOutcome call(XCronHandler handler) {
        Runnable endLogContext = LogContext.begin(this);
        try {
            setWorker(Thread.currentThread());
            XCronOutcome outcome = handler.handle(this);
            if (outcome == null) {
                // A loop that catches each exception also catches its interrupt, and returns with its work half done.
                throwIfCancelled();
            }
            return outcome == null ? XCronOutcome.done() : outcome;
        } catch (Exception failure) {
            return outcomeOf(failure);
        } finally {
            setWorker(null);
            endLogContext.run();
        }
    }

    /** Like {@link #call}, and an Error such as OutOfMemoryError is a failed attempt too. */
    XCronOutcome attempt(XCronHandler handler) {
        try {
            return call(handler);
        } catch (Error failure) {
            return outcomeOf(failure);
        }
    }

    synchronized XCronOutcome outcomeOf(Throwable failure) {
        Causes causes = new Causes(failure);
        if (isCancelled() && (causes.has(CancellationException.class) || causes.has(InterruptedException.class))) {
            Servers.LOG.info("The handler of run " + getId() + " was cancelled: " + whyCancelled + ".");
            return XCronOutcome.tryAgain(whyCancelled);
        }
        if (failure instanceof InterruptedException) {
            Thread.currentThread().interrupt();
        }
        Servers.LOG.log(Level.SEVERE, "The handler of run " + getId() + " failed.", failure);
        causes.trace().forEach(log::add);
        return XCronOutcome.tryAgain(causes.summary());
    }

    private synchronized void setWorker(Thread thread) {
        worker = thread;
        if (isCancelled() && thread != null) {
            thread.interrupt();
        } else if (isCancelled()) {
            Thread.interrupted();
        }
    }
}
