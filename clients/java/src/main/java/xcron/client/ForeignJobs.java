package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Reads the jobs that tasks name in place of a path from the servers, and keeps them for a minute. Thread-safe. */
final class ForeignJobs {
    /** What a server says about such a path. */
    private static final int BAD_URL = 1003;

    private static final int DEFAULT_TIMEOUT_SECONDS = 30;
    private static final int DEFAULT_ATTEMPTS = 5;
    private static final int DEFAULT_MAX_BACKOFF_SECONDS = 300;
    private static final int DEFAULT_RETRY_FOR_SECONDS = 3600;
    private static final int MAX_KEPT = 1000;
    private static final Duration MAX_AGE = Duration.ofMinutes(1);

    private final Servers servers;
    private final Map<String, Job> kept = new ConcurrentHashMap<>();

    ForeignJobs(Servers servers) {
        this.servers = servers;
    }

    /** Gives a create the callback, the queue, the limits and the retries of its job, unless it has its own. */
    ObjectNode resolve(ObjectNode create) {
        ObjectNode callback = (ObjectNode) create.get("callback");
        String name = callback.get("url").asText();
        if (name.contains("://") || !XCronTask.isName(name)) {
            return create;
        }
        ObjectNode job = find(name).<ObjectNode>deepCopy().retain("callback", "async", "retry", "queue", "deadline");
        if (callback.has("body") || callback.has("text")) {
            ((ObjectNode) job.get("callback")).remove(Arrays.asList("body", "text"));
        }
        if (!takesRetries(create, job.path("retry"))) {
            job.remove("retry");
        }
        if (job.at("/callback/timeout").asDouble() == DEFAULT_TIMEOUT_SECONDS) {
            ((ObjectNode) job.get("callback")).remove("timeout");
        }
        if (job.at("/async/must_report").asBoolean()) {
            ((ObjectNode) job.get("async")).remove("must_report");
        }
        callback.remove("url");
        for (String part : Arrays.asList("callback", "async", "retry")) {
            if (job.has(part) && create.has(part)) {
                create.set(part, ((ObjectNode) job.get(part)).setAll((ObjectNode) create.get(part)));
            }
        }
        return job.setAll(create);
    }

    /**
     * A stored job does not say which of its options somebody has chosen. Retries that look like a default of the
     * server or of a job must not replace the longer default of a one-time task.
     */
    private static boolean takesRetries(JsonNode create, JsonNode retry) {
        JsonNode own = create.path("retry");
        if (own.has("for")) {
            return false;
        }
        if (retry.has("for")) {
            return own.size() == 0 && retry.get("for").asDouble() != DEFAULT_RETRY_FOR_SECONDS;
        }
        boolean isDefault = counts(retry, DEFAULT_ATTEMPTS, 1)
            || counts(retry, XCronTask.JOB_ATTEMPTS, XCronTask.JOB_BACKOFF_SECONDS);
        return create.path("type").asInt() != XCronTask.ONE_TIME || own.size() > 0 || !isDefault;
    }

    private static boolean counts(JsonNode retry, int attempts, int minBackoffSeconds) {
        return retry.path("max_attempts").asInt() == attempts
            && retry.path("min_backoff").asDouble() == minBackoffSeconds
            && retry.path("max_backoff").asDouble() == DEFAULT_MAX_BACKOFF_SECONDS;
    }

    private JsonNode find(String name) {
        Job known = kept.get(name);
        if (known != null && System.nanoTime() - known.readNanos < MAX_AGE.toNanos()) {
            return known.fields;
        }
        try {
            known = new Job(servers.get("queryTask", ApiValues.object().put("name", name)));
        } catch (XCronException failure) {
            throw failure.getCode() != XCronException.NOT_FOUND ? failure : new XCronException(
                "path is '" + name + "'; must begin with /, be a URL, or be the name of a job that is declared",
                BAD_URL, "invalid_url");
        }
        if (kept.size() >= MAX_KEPT) {
            kept.clear();
        }
        kept.put(name, known);
        return known.fields;
    }

    private static final class Job {
        private final JsonNode fields;
        private final long readNanos = System.nanoTime();

        Job(JsonNode fields) {
            this.fields = fields;
        }
    }
}
