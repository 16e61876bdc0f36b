package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;

/** For tests: a callback as xcron would send it, with the body and the headers of its task. Not thread-safe. */
public final class XCronTestCall {
    private final Map<String, String> headers = new LinkedHashMap<>();
    private ObjectMapper mapper = XCronOptions.defaultMapper();
    private final JsonNode callback;
    private Object body;
    private String text;
    private boolean cancelled;
    private String log;

    private XCronTestCall(XCronTask task) {
        callback = task.getOptions().path("callback");
        body = task.getBody();
        text = callback.path("text").textValue();
        JsonNode given = callback.path("headers");
        given.fieldNames().forEachRemaining(name -> headers.put(name, given.get(name).asText()));
        headers.put("X-Xcron-Task-Name", task.getName());
    }

    /** The first attempt of a new run. It is due at the time of a task from {@link XCronTask#at}, or else now. */
    public static XCronTestCall of(XCronTask task) {
        return new XCronTestCall(task).runId("0-" + UUID.randomUUID()).attempt(1)
            .scheduledTime(task.getTime().orElse(Instant.now()));
    }

    /** Sets the id. Call a handler twice with the same one to test your idempotency key. */
    public XCronTestCall runId(String id) {
        headers.put("webhook-id", id);
        headers.put("X-Xcron-Run-Id", id);
        return this;
    }

    /** Sets the number of the attempt. */
    public XCronTestCall attempt(int attempt) {
        headers.put("X-Xcron-Attempt", Integer.toString(attempt));
        return this;
    }

    /** Sets when the run was due. */
    public XCronTestCall scheduledTime(Instant time) {
        headers.put("X-Xcron-Scheduled-Time", ApiValues.textOf(time));
        return this;
    }

    /** For a follower: sets the id of the run that it follows. */
    public XCronTestCall afterRunId(String id) {
        headers.put("X-Xcron-After-Run-Id", id);
        return this;
    }

    /** Makes it a test callback, for which {@link XCronRun#isTest} is true. */
    public XCronTestCall asTest() {
        headers.put(XCronRun.TEST_HEADER, "true");
        return this;
    }

    /** Gives the run a body of its own, like {@link XCronClient#runWithBody}. */
    public XCronTestCall body(Object value) {
        body = Objects.requireNonNull(value, "value");
        text = null;
        return this;
    }

    /** Gives the run a text of its own, like {@link XCronClient#runWithText}. */
    public XCronTestCall text(String value) {
        text = Objects.requireNonNull(value, "value");
        body = null;
        return this;
    }

    /** Uses the mapper of your application for the body. */
    public XCronTestCall objectMapper(ObjectMapper objectMapper) {
        mapper = objectMapper;
        return this;
    }

    /** Makes {@link #call} start the handler as a long job that has just been told to stop. */
    public XCronTestCall cancelled() {
        cancelled = true;
        return this;
    }

    /**
     * Calls a handler on this thread, also that of a long job. An exception becomes a failed attempt. An Error, such as
     * a failed assertion, reaches your test.
     */
    public XCronOutcome call(XCronHandler handler) {
        XCronRun run = new XCronRun(allHeaders(), getBody(), mapper);
        if (cancelled) {
            run.cancel("xcron told it to stop");
        }
        XCronOutcome outcome = run.call(handler);
        log = run.logText();
        return outcome;
    }

    /** The log that a long job would have reported after the last {@link #call}, with the trace of a failure. */
    public String getLog() {
        return Objects.toString(log, "");
    }

    /**
     * The headers with only {@code webhook-signature}, for an endpoint whose
     * {@link XCronOptions.Builder#requireFullSignature} is false.
     */
    public Map<String, String> getHeaders(String signingSecret) {
        Map<String, String> signed = allHeaders();
        String timestamp = Long.toString(Instant.now().getEpochSecond());
        byte[] key = CallbackSignature.keyOf(signingSecret);
        signed.put("webhook-timestamp", timestamp);
        signed.put("webhook-signature", CallbackSignature.sign(key, signed.get("webhook-id"), timestamp, getBody()));
        return signed;
    }

    /**
     * The headers with both signatures, for a test of your whole endpoint. They have no token, so a long job runs
     * within the request.
     *
     * @param url where xcron would send the callback: the callback URL of the application, and the path
     */
    public Map<String, String> getHeaders(String signingSecret, String url) {
        Map<String, String> signed = getHeaders(signingSecret);
        URI to = URI.create(url);
        String target = to.getRawPath() + (to.getRawQuery() == null ? "" : "?" + to.getRawQuery());
        String method = callback.path("method").asText("POST").toUpperCase(Locale.ROOT);
        String head = FullSignature.headOf(method, FullSignature.hostOf(to), target, signed);
        byte[] key = CallbackSignature.keyOf(signingSecret);
        signed.put(FullSignature.HEADER, CallbackSignature.sign(key, head, getBody()));
        return signed;
    }

    /** The body that belongs to the headers. */
    public byte[] getBody() {
        if (body != null) {
            return ApiValues.bytesOf(mapper, body);
        }
        String none = "GET".equalsIgnoreCase(callback.path("method").asText()) ? "" : "{}";
        return Objects.toString(text, none).getBytes(StandardCharsets.UTF_8);
    }

    private Map<String, String> allHeaders() {
        Map<String, String> all = new LinkedHashMap<>();
        all.put("Content-Type", text == null ? "application/json" : "text/plain; charset=utf-8");
        all.putAll(headers);
        return all;
    }
}
