package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.UnsupportedEncodingException;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Makes the calls of the API, on the next server if one does not respond. Thread-safe. */
final class Servers {
    static final Logger LOG = new Log("xcron.client");

    /** Longer than a server needs to report that there is no majority. */
    static final Duration ATTEMPT_LIMIT = Duration.ofSeconds(5);

    /** The wait after each server was tried once. The last attempt gets at least this much time. */
    private static final Duration PAUSE = Duration.ofMillis(500);

    /** How long a server has to accept the connection while a call has others that it has not tried. */
    private static final Duration HEAD_START = Duration.ofSeconds(1);

    final ForeignJobs jobs = new ForeignJobs(this);

    private final XCronOptions options;
    private final Duration timeout;

    /** The last server that responded. Concurrent calls can overwrite it, which is harmless. */
    private volatile int current;

    Servers(XCronOptions options) {
        this(options, options.timeout);
    }

    Servers(XCronOptions options, Duration timeout) {
        this.options = options;
        this.timeout = timeout;
    }

    String callbackUrl() {
        return options.callbackUrl;
    }

    /** A parameter that is an array is repeated. */
    JsonNode get(String call, ObjectNode parameters) {
        List<String> pairs = new ArrayList<>();
        parameters.fieldNames().forEachRemaining(name -> {
            JsonNode given = parameters.get(name);
            for (JsonNode value : given.isArray() ? given : Collections.singleton(given)) {
                pairs.add(name + "=" + encode(value.asText()));
            }
        });
        return insist(pairs.isEmpty() ? call : call + "?" + String.join("&", pairs), null, true);
    }

    /**
     * Makes a call that changes something, and logs its warnings. If it is not repeatable, it is sent again only if it
     * certainly had no effect.
     */
    JsonNode call(String call, ObjectNode fields, boolean repeatable) {
        JsonNode data = insist(call, ApiValues.bytesOf(ApiValues.JSON, fields), repeatable);
        String subject = (call + " " + ApiValues.text(fields, "name").orElse(fields.path("set").asText())).trim();
        for (String warning : warningsOf(data)) {
            LOG.warning("xcron warns about " + subject + ": " + warning);
        }
        return data;
    }

    /** The caller reports the refusals of a batch, because it turns some of them into updates. */
    private static List<String> warningsOf(JsonNode data) {
        JsonNode results = data.path("results");
        if (results.findValues("code").stream().allMatch(code -> code.asInt() == 0)) {
            return ApiValues.warningsIn(data);
        }
        return IntStream.range(0, results.size()).boxed()
            .flatMap(at -> ApiValues.warningsIn(results.get(at)).stream().map(text -> "tasks[" + at + "]: " + text))
            .collect(Collectors.toList());
    }

    /** Makes a repeatable call, and logs nothing. */
    JsonNode callQuietly(String call, ObjectNode fields) {
        return insist(call, ApiValues.bytesOf(ApiValues.JSON, fields), true);
    }

    /**
     * Asks the servers in turn until one has a verdict, and returns whether the worker must stop. A proxy can send any
     * status, so only the body counts.
     */
    boolean report(ObjectNode report, Duration attemptLimit) {
        byte[] body = ApiValues.bytesOf(ApiValues.JSON, report);
        int server = current;
        for (int attempt = 1;; attempt++) {
            try {
                JsonNode stop = send(server, "reportRun", body, attemptLimit, false).path("stop");
                if (!stop.isBoolean()) {
                    String message = options.servers.get(server) + " responded without a verdict of xcron";
                    throw new XCronException(message, 0, null);
                }
                return stop.booleanValue();
            } catch (XCronException failure) {
                if (failure.getCode() == XCronException.NOT_FOUND || failure.getCode() == XCronException.CONFLICT) {
                    return true;
                }
                if (failure.getCode() == XCronException.TOO_LARGE && report.has("worker")) {
                    // A server can have a low max_request_bytes.
                    return report(report.deepCopy().remove(Arrays.asList("worker", "log")), attemptLimit);
                }
                if (attempt == options.servers.size()) {
                    throw failure;
                }
                server = (server + 1) % options.servers.size();
                current = server;
            }
        }
    }

    private static String encode(String value) {
        try {
            return URLEncoder.encode(value, "UTF-8").replace("+", "%20");
        } catch (UnsupportedEncodingException impossible) {
            throw new AssertionError(impossible);
        }
    }

    private JsonNode insist(String call, byte[] body, boolean repeatable) {
        long start = System.nanoTime();

        // After an attempt that may have had an effect, no later one can say that nothing was written.
        XCronException doubt = null;
        for (int attempt = 1;; attempt++) {
            // Each round waits longer, so that a slow call can end.
            int server = current;
            Duration left = timeout.minusNanos(System.nanoTime() - start);
            Duration limit = ATTEMPT_LIMIT.multipliedBy((attempt - 1) / options.servers.size() + 1);
            boolean mayMoveOn =
                attempt < options.servers.size() && left.compareTo(HEAD_START.plus(PAUSE.multipliedBy(3))) > 0;
            try {
                return send(server, call, body, left.compareTo(limit) < 0 ? left : limit, mayMoveOn);
            } catch (XCronException latest) {
                if (latest.retry() == XCronException.Retry.USELESS) {
                    throw latest;
                }
                current = (server + 1) % options.servers.size();
                doubt = latest.retry() == XCronException.Retry.SAFE ? doubt : latest;
                XCronException failure = doubt == null ? latest : doubt;
                Duration needed = PAUSE.multipliedBy(2).plusNanos(System.nanoTime() - start);
                if (!repeatable && doubt != null || needed.compareTo(timeout) >= 0) {
                    throw failure;
                }
                pause(attempt % options.servers.size() == 0 ? PAUSE : Duration.ZERO, failure);
            }
        }
    }

    private static void pause(Duration time, XCronException failure) {
        try {
            Thread.sleep(time.toMillis());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw failure;
        }
    }

    private JsonNode send(int server, String call, byte[] body, Duration limit, boolean mayMoveOn) {
        String url = options.servers.get(server) + "/xcron/" + call;
        return new Exchange(url, limit, mayMoveOn ? HEAD_START : limit).send(options, server, body);
    }
}
