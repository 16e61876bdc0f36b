package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** The client that calls the servers. */
final class HttpXCronClient implements XCronClient {
    private final XCronOptions options;
    private final Servers servers;
    private final String journalNote;
    private final TaskCreation creation;

    HttpXCronClient(XCronOptions options, Servers servers, String note) {
        this.options = options;
        this.servers = servers;
        journalNote = note;
        creation = new TaskCreation(options, servers, note);
    }

    @Override
    public XCronClient withNote(String note) {
        return new HttpXCronClient(options, servers, note);
    }

    @Override
    public XCronScheduled schedule(XCronTask task) {
        return creation.create(task);
    }

    @Override
    public List<XCronScheduled> scheduleMany(Iterable<XCronTask> many) {
        return creation.createMany(many);
    }

    @Override
    public XCronApplied apply(XCronTaskSet set) {
        ObjectNode request = set.toJson(options);
        return new XCronApplied(set.quiet ? servers.callQuietly("apply", request) : post("apply", request, true));
    }

    @Override
    public Optional<XCronStoredTask> query(String name) {
        return ifFound(() -> servers.get("queryTask", named(name))).map(XCronStoredTask::new);
    }

    @Override
    public Stream<XCronStoredTask> list(XCronTaskFilter filter) {
        return Pages.stream(servers, "listTasks", "tasks", filter.toJson(), null).map(XCronStoredTask::new);
    }

    @Override
    public Stream<XCronStoredRun> listRuns(XCronRunFilter filter) {
        return runs("listRuns", filter, "Give a task and a later since, or raise its keepRuns.");
    }

    @Override
    public Stream<XCronStoredRun> listHistory(XCronRunFilter filter) {
        return runs("listHistory", filter, "Give a later since.");
    }

    private Stream<XCronStoredRun> runs(String call, XCronRunFilter filter, String advice) {
        ObjectNode parameters = filter.toJson();
        boolean complete = parameters.remove(XCronRunFilter.REQUIRE_COMPLETE) != null;
        return Pages.stream(servers, call, "runs", parameters, complete ? advice : null).map(XCronStoredRun::new);
    }

    @Override
    public void delete(String name) {
        ifFound(() -> post("deleteTask", named(name), true));
    }

    @Override
    public void pause(String name) {
        post("pauseTask", named(name), true);
    }

    @Override
    public XCronResumed resume(String name) {
        try {
            return new XCronResumed(post("resumeTask", named(name), true));
        } catch (XCronException failure) {
            if (!"not_paused".equals(failure.getReason())) {
                throw failure;
            }
            // It was resumed before, perhaps by an earlier attempt of this call whose response was lost.
            return new XCronResumed(ApiValues.object());
        }
    }

    @Override
    public XCronChanged changeMany(Action action, XCronTaskFilter filter, boolean dryRun) {
        ObjectNode request = filter.toJson().put("action", ApiValues.wordOf(action)).put("dry_run", dryRun);
        return new XCronChanged(post("changeTasks", request, true));
    }

    @Override
    public XCronStarted run(String name) {
        return new XCronStarted(post("runTask", named(name), false));
    }

    @Override
    public XCronStarted run(String name, Instant scheduledTime) {
        return new XCronStarted(post("runTask", named(name).put("scheduled_time", textOf(scheduledTime)), true));
    }

    @Override
    public XCronStarted runExtra(String name, Instant scheduledTime) {
        ObjectNode request =
            ApiValues.with(named(name).put("extra", true), "scheduled_time", ApiValues.textOf(scheduledTime));
        return new XCronStarted(post("runTask", request, scheduledTime != null));
    }

    @Override
    public XCronStarted runWithBody(String name, Object body) {
        Objects.requireNonNull(body, "body");
        ObjectNode request = ApiValues.putJson(named(name), "body", body, options.mapper);
        return new XCronStarted(post("runTask", request, false));
    }

    @Override
    public XCronStarted runWithText(String name, String text) {
        return new XCronStarted(post("runTask", named(name).put("text", Objects.requireNonNull(text, "text")), false));
    }

    @Override
    public XCronStarted retryRun(String runId) {
        return new XCronStarted(post("retryRun", ApiValues.object().put("run_id", runId), false));
    }

    @Override
    public XCronStarted retryRun(String runId, int attempt) {
        ObjectNode request = ApiValues.object().put("run_id", runId).put("attempt", attempt);
        return new XCronStarted(post("retryRun", request, true));
    }

    @Override
    public XCronStarted repeatRun(String runId) {
        ObjectNode request = ApiValues.object().put("task_id", runId.split("-")[0]).put("again", runId);
        return new XCronStarted(post("runTask", request, true));
    }

    @Override
    public void cancelRun(String runId) {
        post("cancelRun", ApiValues.object().put("run_id", runId), false);
    }

    @Override
    public XCronDismissed dismiss(String name, Instant scheduledTime) {
        return new XCronDismissed(post("dismissRun", named(name).put("scheduled_time", textOf(scheduledTime)), true));
    }

    @Override
    public XCronDismissed dismissUntil(String name, Instant until) {
        return new XCronDismissed(post("dismissRun", named(name).put("until", textOf(until)), true));
    }

    @Override
    public XCronDismissed skip(String name, Instant scheduledTime) {
        ObjectNode request = named(name).put("scheduled_time", textOf(scheduledTime)).put("skip", true);
        return new XCronDismissed(post("dismissRun", request, true));
    }

    @Override
    public XCronDismissed skipUntil(String name, Instant until) {
        ObjectNode request = named(name).put("until", textOf(until)).put("skip", true);
        return new XCronDismissed(post("dismissRun", request, true));
    }

    @Override
    public void setQueue(XCronQueue queue) {
        post("setQueue", queue.toJson(), true);
    }

    @Override
    public List<XCronStoredQueue> listQueues() {
        return ApiValues.list(servers.get("listQueues", ApiValues.object()), "queues", XCronStoredQueue::new);
    }

    @Override
    public void pauseQueue(String name) {
        setPaused(name, true);
    }

    @Override
    public void resumeQueue(String name) {
        setPaused(name, false);
    }

    @Override
    public void deleteQueue(String name) {
        ifFound(() -> post("deleteQueue", named(name), true));
    }

    @Override
    public void setCalendar(XCronCalendar calendar) {
        post("setCalendar", calendar.toJson(), true);
    }

    @Override
    public List<XCronCalendar> listCalendars() {
        return ApiValues.list(servers.get("listCalendars", ApiValues.object()), "calendars", XCronCalendar::read);
    }

    @Override
    public void deleteCalendar(String name) {
        ifFound(() -> post("deleteCalendar", named(name), true));
    }

    /** Returns null if this application has no URL. */
    CallbackCheck checkOf(XCronTaskSet set) {
        return options.callbackUrl == null ? null : new CallbackCheck(servers, options, set);
    }

    private static ObjectNode named(String name) {
        return ApiValues.object().put("name", Objects.requireNonNull(name, "name"));
    }

    private static String textOf(Instant time) {
        return ApiValues.textOf(Objects.requireNonNull(time, "time"));
    }

    /** For a delete, the item may be gone by an earlier attempt of the call whose response was lost. */
    private static Optional<JsonNode> ifFound(Supplier<JsonNode> call) {
        try {
            return Optional.of(call.get());
        } catch (XCronException failure) {
            if (failure.getCode() != XCronException.NOT_FOUND) {
                throw failure;
            }
            return Optional.empty();
        }
    }

    private JsonNode post(String call, ObjectNode request, boolean repeatable) {
        return servers.call(call, ApiValues.with(request, "note", journalNote), repeatable);
    }

    /** The call setQueue would create a queue for a misspelt name, and the real one would go on. */
    private void setPaused(String name, boolean paused) {
        if (listQueues().stream().noneMatch(stored -> stored.getQueue().getName().equals(name))) {
            throw new XCronException("there is no queue " + name, XCronException.NOT_FOUND, "queue_not_found");
        }
        post("setQueue", named(name).put("paused", paused), true);
    }
}
