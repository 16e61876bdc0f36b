package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.List;

/** Creates tasks, and updates a periodic task whose name is taken. Thread-safe. */
final class TaskCreation {
    /** Below the default of max_request_bytes, with room for a note. */
    static final int MAX_BATCH_BYTES = 250_000;

    private static final int MAX_BATCH_TASKS = 1000;

    private final XCronOptions options;
    private final Servers servers;
    private final String note;

    TaskCreation(XCronOptions options, Servers servers, String note) {
        this.options = options;
        this.servers = servers;
        this.note = note;
    }

    XCronScheduled create(XCronTask task) {
        ObjectNode request = fieldsOf(task);
        try {
            return XCronScheduled.of(task, post("createTask", request, task.isRepeatable()));
        } catch (XCronException refusal) {
            return update(task, refusal);
        }
    }

    List<XCronScheduled> createMany(Iterable<XCronTask> tasks) {
        List<XCronScheduled> results = new ArrayList<>();
        List<XCronTask> batch = new ArrayList<>();
        int batchBytes = 0;
        for (XCronTask task : tasks) {
            int bytes = ApiValues.bytesOf(ApiValues.JSON, fieldsOf(task)).length + 1;
            if (batch.size() == MAX_BATCH_TASKS || batchBytes + bytes > MAX_BATCH_BYTES) {
                createBatch(batch, results);
                batch.clear();
                batchBytes = 0;
            }
            batch.add(task);
            batchBytes += bytes;
        }
        createBatch(batch, results);
        return results;
    }

    private ObjectNode fieldsOf(XCronTask task) {
        return servers.jobs.resolve(task.toCreate(options.callbackUrl, options.mapper));
    }

    private JsonNode post(String call, ObjectNode request, boolean repeatable) {
        return servers.call(call, ApiValues.with(request, "note", note), repeatable);
    }

    private void createBatch(List<XCronTask> batch, List<XCronScheduled> results) {
        if (batch.isEmpty()) {
            return;
        }
        ObjectNode request = ApiValues.object();
        batch.forEach(task -> request.withArray("tasks").add(fieldsOf(task)));
        JsonNode data;
        try {
            data = post("createTasks", request, batch.stream().allMatch(XCronTask::isRepeatable));
        } catch (XCronException failure) {
            if (failure.getCode() != XCronException.TOO_LARGE) {
                throw failure;
            }
            if (batch.size() == 1) {
                results.add(afterRefusal(batch.get(0), failure));
            } else {
                // This server has a lower limit than the default.
                createBatch(batch.subList(0, batch.size() / 2), results);
                createBatch(batch.subList(batch.size() / 2, batch.size()), results);
            }
            return;
        }
        for (int index = 0; index < batch.size(); index++) {
            XCronTask task = batch.get(index);
            XCronScheduled result = XCronScheduled.of(task, data.get("results").get(index));
            results.add(result.getError().map(refusal -> afterRefusal(task, refusal)).orElse(result));
        }
    }

    private XCronScheduled afterRefusal(XCronTask task, XCronException refusal) {
        try {
            return update(task, refusal);
        } catch (XCronException failure) {
            if (failure.retry() != XCronException.Retry.USELESS) {
                throw failure;
            }
            Servers.LOG.warning("xcron refused task " + task.getName() + ": " + failure.getMessage());
            return XCronScheduled.refused(task, failure);
        }
    }

    /** Throws the refusal of the create, unless it only means that the periodic task exists. */
    private XCronScheduled update(XCronTask task, XCronException refusal) {
        if (!task.getSchedule().isPresent() || task.replaces() || !"name_taken".equals(refusal.getReason())) {
            throw refusal;
        }
        ObjectNode request = XCronTask.toUpdate(fieldsOf(task));
        return XCronScheduled.of(task, ((ObjectNode) post("updateTask", request, true)).put("replaced", true));
    }
}
