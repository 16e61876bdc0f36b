package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;

/** One request to one server, with a limit on its whole time. */
final class Exchange {
    /** More than a page of a list can have. */
    private static final int MAX_RESPONSE_BYTES = 256 << 20;
    private static final int UNAUTHENTICATED = 1060;
    private static final int OVERLOADED = 1051;

    /** HttpURLConnection has no limit for writing. The thread ends when it is idle, so nothing needs to close it. */
    private static final ScheduledThreadPoolExecutor WATCHDOG = watchdog();

    private final String url;
    private final Duration limit;
    private final Duration connectLimit;

    // The watchdog writes it, and the caller reads it.
    private volatile boolean late;

    Exchange(String url, Duration limit, Duration connectLimit) {
        this.url = url;
        this.limit = limit;
        this.connectLimit = connectLimit;
    }

    /** Returns the data of the response. A null body makes a GET. */
    JsonNode send(XCronOptions options, int server, byte[] body) {
        HttpURLConnection connection = connect(options, server, body);
        ScheduledFuture<?> deadline = WATCHDOG.schedule(() -> {
            late = true;
            connection.disconnect();
        }, limit.toMillis(), TimeUnit.MILLISECONDS);
        try {
            if (body != null) {
                try (OutputStream out = connection.getOutputStream()) {
                    out.write(body);
                }
            }
            int status = connection.getResponseCode();
            options.cluster.learn(server, connection);
            if (status == HttpURLConnection.HTTP_UNAUTHORIZED) {
                // HttpURLConnection drops the body of this response.
                throw new XCronException(
                    "the API key is missing or wrong (HTTP 401 from " + url + ")", UNAUTHENTICATED, "unauthenticated");
            }
            try (InputStream in = status < HttpURLConnection.HTTP_BAD_REQUEST
                ? connection.getInputStream()
                : connection.getErrorStream()) {
                return dataIn(read(in), status);
            }
        } catch (XCronException refusal) {
            throw refusal;
        } catch (IOException | RuntimeException failure) {
            // A disconnect from another thread can also show as a RuntimeException.
            connection.disconnect();
            String why = late ? " did not respond within " + ApiValues.secondsOf(limit) + " s" : ": " + failure;
            throw new XCronException(url + why, 0, null, XCronException.Retry.MAY_REPEAT_EFFECT, failure);
        } finally {
            deadline.cancel(false);
        }
    }

    private static ScheduledThreadPoolExecutor watchdog() {
        ScheduledThreadPoolExecutor watchdog =
            new ScheduledThreadPoolExecutor(1, work -> Threads.daemon("xcron-timeouts", work));
        watchdog.setRemoveOnCancelPolicy(true);
        watchdog.setKeepAliveTime(1, TimeUnit.SECONDS);
        watchdog.allowCoreThreadTimeOut(true);
        return watchdog;
    }

    private byte[] read(InputStream in) throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        byte[] buffer = new byte[8192];
        for (int count = in == null ? -1 : in.read(buffer); count >= 0; count = in.read(buffer)) {
            bytes.write(buffer, 0, count);
            if (late) {
                throw new IOException("the response is too slow");
            }
            if (bytes.size() > MAX_RESPONSE_BYTES) {
                throw new IOException("the response has more than " + MAX_RESPONSE_BYTES + " bytes");
            }
        }
        return bytes.toByteArray();
    }

    private HttpURLConnection connect(XCronOptions options, int server, byte[] body) {
        try {
            HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
            connection.setConnectTimeout((int) Math.max(1, connectLimit.toMillis()));
            connection.setReadTimeout((int) Math.max(1, limit.toMillis()));
            connection.setInstanceFollowRedirects(false);
            connection.setRequestProperty("Accept", "application/json");
            if (options.servers.size() > 1) {
                options.cluster.expect(server, connection);
            }
            if (options.apiKey != null) {
                connection.setRequestProperty("Authorization", "Bearer " + options.apiKey);
            }
            if (body != null) {
                // connect() checks whether the server has closed a kept connection only if it knows of the POST.
                connection.setRequestMethod("POST");
                connection.setDoOutput(true);
                connection.setRequestProperty("Content-Type", "application/json");

                // Otherwise HttpURLConnection silently sends a POST again if its response is lost.
                connection.setFixedLengthStreamingMode(body.length);
            }
            options.customizer.accept(connection);
            connection.connect();
            return connection;
        } catch (IOException failure) {
            throw new XCronException(url + ": " + failure, 0, null, XCronException.Retry.SAFE, failure);
        }
    }

    private JsonNode dataIn(byte[] response, int status) {
        JsonNode json;
        try {
            json = ApiValues.JSON.readTree(response);
        } catch (IOException foreign) {
            json = null;
        }
        int code = json == null ? -1 : json.path("code").asInt(-1);
        if (code == 0 && json.path("data").isObject()) {
            return json.get("data");
        }
        if (code < XCronException.BAD_REQUEST || !json.has("message")) {
            // A proxy can send any status while its node is down, also after it has passed the request on.
            String message = url + " returned HTTP " + status + " without a response of xcron";
            throw new XCronException(message, 0, null, XCronException.Retry.MAY_REPEAT_EFFECT, null);
        }

        XCronException.Retry retry = status == HttpURLConnection.HTTP_UNAVAILABLE
            ? XCronException.Retry.MAY_REPEAT_EFFECT
            : XCronException.Retry.USELESS;
        String reason = json.path("reason").textValue();
        boolean hadNoEffect = code == OVERLOADED || "not_written".equals(reason) || "disk_full".equals(reason);
        String message = json.path("message").asText() + " (code " + code + " from " + url + ")"
            + ApiValues.errorsIn(json.path("data")).stream().map(error -> "\n" + error).collect(Collectors.joining());
        throw new XCronException(message, code, reason, hadNoEffect ? XCronException.Retry.SAFE : retry, null);
    }
}
