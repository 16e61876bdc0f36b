package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;

/** Sends the rows of one pass to xcron. None of them waits for another, so their order is free. */
final class OutboxBatch {
    private static final int LAST_CODE_OF_CLUSTER = 1060;
    private static final String RUN_IN_PROGRESS = "run_in_progress";

    /** For each row that is decided: its error, or nothing if it can be removed. */
    final Map<Long, Optional<String>> errors = new ConcurrentHashMap<>();

    private final Servers servers;
    private final Runnable checkTime;

    /** For the creates that have met another task, or a run. */
    private final List<Runnable> conflicts = new ArrayList<>();

    /** The check comes before each call, and throws if it is too late for one. */
    OutboxBatch(Servers servers, Runnable checkTime) {
        this.servers = servers;
        this.checkTime = checkTime;
    }

    /** Throws if xcron cannot take rows now. Those that it has decided before are in the errors. */
    void send(List<OutboxRow> rows, Executor threads) {
        List<Runnable> deletes = new ArrayList<>();
        List<OutboxRow> tasks = new ArrayList<>();
        for (OutboxRow row : rows) {
            // A late create would run before its delete arrives.
            if (row.isDeletedLater || row.isProof()) {
                errors.put(row.id, Optional.empty());
            } else if (row.isGivenUp()) {
                errors.put(row.id, Optional.of(row.error));
            } else if (row.task == null) {
                deletes.add(() -> delete(row));
            } else {
                tasks.add(row);
            }
        }

        // Deletes go first, because they make room in a cluster whose memory is full.
        runAll(deletes, threads);
        List<OutboxCreate> creates = new ArrayList<>();
        tasks.forEach(row -> read(row).ifPresent(creates::add));
        create(creates);
        runAll(conflicts, threads);
    }

    private static void runAll(List<Runnable> calls, Executor threads) {
        try {
            CompletableFuture.allOf(calls.stream().map(call -> CompletableFuture.runAsync(call, threads))
                .toArray(CompletableFuture<?>[]::new)).join();
        } catch (CompletionException failure) {
            throw failure.getCause() instanceof XCronException ? (XCronException) failure.getCause() : failure;
        }
    }

    /** Whether the row is the cause. The codes from 1050 to 1060 are about the cluster or the key. */
    private static boolean isRefusal(XCronException failure) {
        int code = failure.getCode();
        return code != 0 && (code < XCronException.UNAVAILABLE || code > LAST_CODE_OF_CLUSTER)
            && !"concurrent_change".equals(failure.getReason());
    }

    private void refuse(OutboxRow row, XCronException failure, String error) {
        if (!isRefusal(failure)) {
            throw failure;
        }
        errors.put(row.id, Optional.of(error));
    }

    /** Returns nothing if that has decided the row. */
    private Optional<OutboxCreate> read(OutboxRow row) {
        checkTime.run();
        try {
            OutboxCreate create = new OutboxCreate(row, servers.callbackUrl());
            if (!create.isReplacedInTime()) {
                create.fields = servers.jobs.resolve(create.fields);
                return Optional.of(create);
            }
            errors.put(row.id, Optional.empty());
        } catch (XCronException failure) {
            refuse(row, failure, failure.getMessage());
        } catch (IOException | RuntimeException wrong) {
            errors.put(row.id, Optional.of("the column task is not the body of a create: " + wrong.getMessage()));
        }
        return Optional.empty();
    }

    private void create(List<OutboxCreate> creates) {
        if (creates.isEmpty()) {
            return;
        }
        long bytes = creates.stream().mapToLong(one -> one.row.task.getBytes(StandardCharsets.UTF_8).length).sum();
        if (creates.size() == 1 || bytes <= TaskCreation.MAX_BATCH_BYTES) {
            ObjectNode request = ApiValues.object();
            creates.forEach(one -> request.withArray("tasks").add(one.fields));
            try {
                checkTime.run();
                decide(creates, servers.callQuietly("createTasks", request).path("results"));
                return;
            } catch (XCronException failure) {
                if (creates.size() == 1 || !isRefusal(failure)) {
                    refuse(creates.get(0).row, failure, failure.getMessage());
                    return;
                }
            }
        }

        // The request is too large, or xcron has refused all of it because of one row.
        create(creates.subList(0, creates.size() / 2));
        create(creates.subList(creates.size() / 2, creates.size()));
    }

    private void decide(List<OutboxCreate> creates, JsonNode results) {
        XCronException passing = null;
        for (int index = 0; index < creates.size(); index++) {
            OutboxCreate create = creates.get(index);
            JsonNode result = results.get(index);
            ApiValues.warningsIn(result).forEach(
                warning -> Servers.LOG.warning("xcron warns about createTask " + create.row.name + ": " + warning));
            int code = result.path("code").asInt();
            Optional<XCronException> failure = code == 0 ? Optional.empty() : Optional.of(new XCronException(
                result.path("message").asText() + " (code " + code + ")", code, result.path("reason").textValue()));
            if (failure.isPresent() && "name_taken".equals(failure.get().getReason())) {
                conflicts.add(() -> faceHolder(create, OutboxRow.GIVEN_UP + failure.get().getMessage()));
            } else if (failure.isPresent() && RUN_IN_PROGRESS.equals(failure.get().getReason())) {
                conflicts.add(() -> faceRun(create.row, failure.get().getMessage()));
            } else if (failure.isPresent() && !isRefusal(failure.get())) {
                passing = failure.get();
            } else {
                errors.put(create.row.id, failure.map(XCronException::getMessage));
            }
        }
        if (passing != null) {
            throw passing;
        }
    }

    /** A row that stays refused is given up. It would otherwise run as soon as the name is free. */
    private void faceHolder(OutboxCreate create, String givenUp) {
        OutboxRow row = create.row;
        try {
            checkTime.run();
            Optional<ObjectNode> fields =
                create.facing(servers.get("queryTask", ApiValues.object().put("name", row.name)));
            if (!fields.isPresent()) {
                errors.put(row.id, Optional.of(givenUp));
                return;
            }
            checkTime.run();
            servers.callQuietly("createTask", fields.get());
            if (!create.isPeriodic) {
                Servers.LOG.warning(
                    "Task " + row.name + " was scheduled again with a delay, and keeps its first time.");
            }
            errors.put(row.id, Optional.empty());
        } catch (XCronException failure) {
            refuse(row, failure, create.isPeriodic ? failure.getMessage() : givenUp);
        }
    }

    /**
     * A run keeps a replace from its task, so the row is put back. An attempt ends by itself. But the receiver would
     * refuse each retry because of this row, so a run that waits for one is cancelled.
     */
    private void faceRun(OutboxRow row, String error) {
        try {
            checkTime.run();
            ObjectNode retrying = ApiValues.object().put("name", row.name).put("status", "retrying");
            for (JsonNode run : servers.get("listRuns", retrying).path("runs")) {
                long scheduledMillis = OutboxRow.timeOf(run.path("scheduled_time").asText()).orElse(0L);
                if (row.replacesBefore(scheduledMillis)) {
                    checkTime.run();
                    servers.callQuietly("cancelRun", ApiValues.object().put("run_id", run.path("run_id").asText()));
                } else {
                    errors.put(row.id, Optional.of(error));
                }
            }
        } catch (XCronException failure) {
            refuse(row, failure, error);
        }
    }

    /** It deletes by id, so a request that arrives late cannot hit a later task with this name. */
    private void delete(OutboxRow row) {
        try {
            checkTime.run();
            JsonNode task = servers.get("queryTask", ApiValues.object().put("name", row.name));
            checkTime.run();
            JsonNode deleted =
                servers.callQuietly("deleteTask", ApiValues.object().put("task_id", task.path("task_id").asText()));

            // A callback that is on its way must still find the row, so the row is put back once.
            if (!deleted.path("running").asBoolean()) {
                errors.put(row.id, Optional.empty());
            }
        } catch (XCronException failure) {
            // During an attempt of a long job, the row is put back.
            if (failure.getCode() == XCronException.NOT_FOUND) {
                errors.put(row.id, Optional.empty());
            } else if (!RUN_IN_PROGRESS.equals(failure.getReason())) {
                refuse(row, failure, failure.getMessage());
            }
        }
    }
}
