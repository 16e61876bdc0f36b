package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import xcron.client.OutboxTable.Row;

/** Sends the rows of one pass to xcron. No two of them have the same name, so their order is free. */
final class OutboxBatch {
    private static final int LAST_CODE_OF_CLUSTER = 1060;

    /** For each row that xcron has decided: its error, or nothing if it was taken. */
    final Map<Long, Optional<String>> errors = new ConcurrentHashMap<>();

    private final Servers servers;
    private final Runnable checkTime;
    private final Map<Row, ObjectNode> fields = new HashMap<>();

    /** The check comes before each call, and throws if it is too late for one. */
    OutboxBatch(Servers servers, Runnable checkTime) {
        this.servers = servers;
        this.checkTime = checkTime;
    }

    /** Throws if xcron cannot take rows now. Those that it has decided before are in the errors. */
    void send(List<Row> rows, Executor threads) {
        // Deletes go first, because they make room in a cluster whose memory is full.
        try {
            CompletableFuture.allOf(rows.stream().filter(row -> row.task == null)
                .map(row -> CompletableFuture.runAsync(() -> delete(row), threads))
                .toArray(CompletableFuture<?>[]::new)).join();
        } catch (CompletionException failure) {
            throw failure.getCause() instanceof XCronException ? (XCronException) failure.getCause() : failure;
        }
        List<Row> creates = new ArrayList<>();
        rows.stream().filter(row -> row.task != null && tryRead(row)).forEach(creates::add);
        create(creates);
    }

    /** Whether the row is the cause. The codes from 1050 to 1060 are about the cluster or the key. */
    private static boolean isRefusal(XCronException failure) {
        int code = failure.getCode();
        return code != 0 && (code < XCronException.UNAVAILABLE || code > LAST_CODE_OF_CLUSTER)
            && !"concurrent_change".equals(failure.getReason());
    }

    private void refuse(Row row, XCronException failure) {
        if (!isRefusal(failure)) {
            throw failure;
        }
        errors.put(row.id, Optional.of(failure.getMessage()));
    }

    private boolean tryRead(Row row) {
        checkTime.run();
        try {
            ObjectNode create = (ObjectNode) ApiValues.JSON.readTree(row.task);

            // The instance that has written the row may not know the application's URL.
            String url = create.at("/callback/url").asText();
            if (url.startsWith("/") && servers.callbackUrl() != null) {
                ((ObjectNode) create.get("callback")).put("url", servers.callbackUrl() + url);
            }
            fields.put(row, servers.jobs.resolve(create));
        } catch (XCronException failure) {
            refuse(row, failure);
        } catch (IOException | RuntimeException wrong) {
            errors.put(row.id, Optional.of("the column task is not the body of a create: " + wrong.getMessage()));
        }
        return fields.containsKey(row);
    }

    private void create(List<Row> rows) {
        if (rows.isEmpty()) {
            return;
        }
        long bytes = rows.stream().mapToLong(row -> row.task.getBytes(StandardCharsets.UTF_8).length).sum();
        if (rows.size() == 1 || bytes <= TaskCreation.MAX_BATCH_BYTES) {
            ObjectNode request = ApiValues.object();
            rows.forEach(row -> request.withArray("tasks").add(fields.get(row)));
            try {
                checkTime.run();
                decide(rows, servers.callQuietly("createTasks", request).path("results"));
                return;
            } catch (XCronException failure) {
                if (rows.size() == 1 || !isRefusal(failure)) {
                    refuse(rows.get(0), failure);
                    return;
                }
            }
        }

        // The request is too large, or xcron has refused all of it because of one row.
        create(rows.subList(0, rows.size() / 2));
        create(rows.subList(rows.size() / 2, rows.size()));
    }

    private void decide(List<Row> rows, JsonNode results) {
        XCronException passing = null;
        for (int index = 0; index < rows.size(); index++) {
            Row row = rows.get(index);
            JsonNode result = results.get(index);
            ApiValues.warningsIn(result)
                .forEach(warning -> Servers.LOG.warning("xcron warns about createTask " + row.name + ": " + warning));
            int code = result.path("code").asInt();
            Optional<XCronException> failure = code == 0 ? Optional.empty() : Optional.of(new XCronException(
                result.path("message").asText() + " (code " + code + ")", code, result.path("reason").textValue()));
            if (failure.isPresent() && !isRefusal(failure.get())) {
                passing = failure.get();
            } else {
                errors.put(row.id, failure.map(XCronException::getMessage));
            }
        }
        if (passing != null) {
            throw passing;
        }
    }

    /** It deletes by id, so a request that arrives late cannot hit a later task with this name. */
    private void delete(Row row) {
        try {
            checkTime.run();
            JsonNode task = servers.get("queryTask", ApiValues.object().put("name", row.name));
            checkTime.run();
            servers.callQuietly("deleteTask", ApiValues.object().put("task_id", task.path("task_id").asText()));
        } catch (XCronException failure) {
            if (failure.getCode() != XCronException.NOT_FOUND) {
                refuse(row, failure);
                return;
            }
        }
        errors.put(row.id, Optional.empty());
    }
}
