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
        if (create.path("retry").has("for")) {
            job.remove("retry");
        }
        callback.remove("url");
        for (String part : Arrays.asList("callback", "async", "retry")) {
            if (job.has(part) && create.has(part)) {
                create.set(part, ((ObjectNode) job.get(part)).setAll((ObjectNode) create.get(part)));
            }
        }
        return job.setAll(create);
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
