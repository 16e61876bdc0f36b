package xcron.client;

import java.io.Flushable;
import java.io.IOException;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.IntConsumer;

/** The response to a callback, which your web framework must send with its status, headers and body. Immutable. */
public final class XCronResponse {
    private static final int UNPROCESSABLE = 422;
    private static final Duration MAX_HOLD = Duration.ofSeconds(5);

    private final int status;
    private final Map<String, String> headers = new LinkedHashMap<>();
    private final String body;

    /** Null unless this accepts a long job. */
    private final LongJob job;

    XCronResponse(int status, String body) {
        this(status, body, null);
    }

    XCronResponse(int status, String body, LongJob job) {
        this.job = job;
        this.status = status;
        this.body = body;
        headers.put("Content-Type", "text/plain; charset=utf-8");
    }

    static XCronResponse of(XCronOutcome outcome) {
        if (outcome.isOk()) {
            return new XCronResponse(HttpURLConnection.HTTP_OK, outcome.getMessage());
        }
        if (!outcome.mayRetry()) {
            return new XCronResponse(UNPROCESSABLE, outcome.getMessage()).with("X-Xcron-No-Retry", "true");
        }
        String reason = XCronOutcome.NO_REASON.equals(outcome.getMessage()) ? "" : outcome.getMessage();
        return outcome.getRetryAfter()
            .map(delay -> new XCronResponse(HttpURLConnection.HTTP_UNAVAILABLE, reason)
                .with("Retry-After", Long.toString(delay.getSeconds())))
            .orElse(new XCronResponse(HttpURLConnection.HTTP_INTERNAL_ERROR, outcome.getMessage()));
    }

    /** The HTTP status. */
    public int getStatus() {
        return status;
    }

    /** They tell xcron whether and when to try again. */
    public Map<String, String> getHeaders() {
        return Collections.unmodifiableMap(headers);
    }

    /** A text in UTF-8, which can be empty. */
    public byte[] getBody() {
        return body.getBytes(StandardCharsets.UTF_8);
    }

    /**
     * Sends all of it. For a servlet response, call {@code writeTo(out::setStatus, out::setHeader,
     * out.getOutputStream())}.
     */
    public void writeTo(IntConsumer setStatus, BiConsumer<String, String> setHeader, OutputStream out)
        throws IOException {
        setStatus.accept(status);
        headers.forEach(setHeader);
        out.write(getBody());
    }

    /**
     * If this accepts a long job, flushes the response and waits until the job has ended, for 5 seconds at most. Call
     * it before you end the response, if your server has a thread for each request. xcron counts a callback until its
     * response ends, so short jobs then come no faster than your application can do them.
     */
    public void holdForJob(Flushable response) throws IOException {
        if (job == null) {
            return;
        }
        response.flush();
        try {
            job.awaitIdle(System.nanoTime() + MAX_HOLD.toNanos());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    XCronResponse with(String name, String value) {
        headers.put(name, value);
        return this;
    }
}
