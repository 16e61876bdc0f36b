package xcron.client;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;

/** How an attempt has ended. Immutable. */
public final class XCronOutcome {
    /** What xcron shows for a response that only asks it to wait. */
    static final String NO_REASON = "HTTP 503";

    private static final XCronOutcome DONE = done("");

    private final boolean ok;
    private final boolean retry;
    private final String message;
    private final Duration retryAfter;

    private XCronOutcome(boolean ok, boolean retry, String message, Duration retryAfter) {
        this.ok = ok;
        this.retry = retry;
        this.message = Objects.toString(message, "");
        this.retryAfter = retryAfter;
    }

    /** The run has succeeded, and is not sent again. */
    public static XCronOutcome done() {
        return DONE;
    }

    /** Like {@link #done()}. xcron shows the first 1 KiB of the message of a long job. */
    public static XCronOutcome done(String message) {
        return new XCronOutcome(true, false, message, null);
    }

    /** The attempt has failed, and xcron tries again after its backoff. An exception means the same. */
    public static XCronOutcome tryAgain(String reason) {
        return new XCronOutcome(false, true, reason, null);
    }

    /**
     * The attempt has failed. xcron waits at least this long before the next one, but no longer than the task's {@code
     * maxBackoff}. A long job waits in your application instead, and stays running meanwhile.
     */
    public static XCronOutcome tryAgainAfter(Duration delay) {
        return tryAgainAfter(delay, null);
    }

    /** Like {@link #tryAgainAfter(Duration)}, with a reason that xcron shows. */
    public static XCronOutcome tryAgainAfter(Duration delay, String reason) {
        long seconds = ApiValues.wholeSecondsOf(ApiValues.notNegative("delay", delay));
        return new XCronOutcome(false, true, reason == null ? NO_REASON : reason, Duration.ofSeconds(seconds));
    }

    /** The run has failed, and is not tried again. Later runs of a periodic task are not affected. */
    public static XCronOutcome giveUp(String reason) {
        return new XCronOutcome(false, false, reason, null);
    }

    /** Whether the run has succeeded. */
    public boolean isOk() {
        return ok;
    }

    /** Whether xcron tries again, if the task has attempts left. */
    public boolean mayRetry() {
        return retry;
    }

    /** The message or the reason. Never null. */
    public String getMessage() {
        return message;
    }

    /** The wait that the handler has asked for. */
    public Optional<Duration> getRetryAfter() {
        return Optional.ofNullable(retryAfter);
    }

    @Override
    public String toString() {
        return ((ok ? "done " : retry ? "try again " : "give up ") + message).trim();
    }
}
