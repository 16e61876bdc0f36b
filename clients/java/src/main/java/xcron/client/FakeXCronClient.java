package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A client for tests, which keeps what was scheduled in memory. It follows the server's rules for names. It has no
 * clock, and runs nothing. It checks the numbers of a plain cron line, but no bodies, options or chains. Thread-safe.
 */
public final class FakeXCronClient implements XCronClient {
    private final ObjectMapper mapper;
    private final FakeTasks tasks;
    private final List<String> calls = new ArrayList<>();
    private final Map<String, ObjectNode> queues = new TreeMap<>();
    private final Map<String, XCronCalendar> calendars = new TreeMap<>();
    private List<XCronStoredRun> runs = Collections.emptyList();
    private XCronException failure;

    /** Serializes bodies like a client with the default options. */
    public FakeXCronClient() {
        this(XCronOptions.defaultMapper());
    }

    /** Serializes bodies with the mapper of your application. */
    public FakeXCronClient(ObjectMapper mapper) {
        this.mapper = mapper;
        tasks = new FakeTasks(mapper);
    }

    /** The tasks that exist now, by name. */
    public synchronized Map<String, XCronTask> getTasks() {
        return tasks.toMap();
    }

    /** All calls except reads, oldest first, each with its arguments, such as {@code delete order/7/cancel}. */
    public synchronized List<String> getCalls() {
        return new ArrayList<>(calls);
    }

    /** Sets what {@link #listRuns} selects from, by task, status and scheduled time. */
    public synchronized void setRuns(List<XCronStoredRun> stored) {
        runs = new ArrayList<>(stored);
    }

    /** Makes every call throw this and change nothing. Null ends that. */
    public synchronized void failWith(XCronException exception) {
        failure = exception;
    }

    @Override
    public synchronized XCronClient withNote(String note) {
        return this;
    }

    @Override
    public synchronized XCronScheduled schedule(XCronTask task) {
        record("schedule", task.getName());
        XCronScheduled result = tasks.add(task);
        if (result.getError().isPresent()) {
            throw result.getError().get();
        }
        return result;
    }

    @Override
    public synchronized List<XCronScheduled> scheduleMany(Iterable<XCronTask> many) {
        record("scheduleMany");
        return StreamSupport.stream(many.spliterator(), false).map(tasks::add).collect(Collectors.toList());
    }

    @Override
    public synchronized XCronApplied apply(XCronTaskSet set) {
        record("apply", set.name);
        XCronApplied applied = tasks.apply(set);
        if (!set.dryRun) {
            set.queues.forEach(this::putQueue);
            set.calendars.forEach(calendar -> calendars.put(calendar.getName(), calendar));
        }
        return applied;
    }

    @Override
    public synchronized Optional<XCronStoredTask> query(String name) {
        check();
        return tasks.find(name);
    }

    @Override
    public synchronized Stream<XCronStoredTask> list(XCronTaskFilter filter) {
        check();
        return tasks.select(filter).stream();
    }

    @Override
    public synchronized Stream<XCronStoredRun> listRuns(XCronRunFilter filter) {
        check();
        return runs.stream().filter(run -> matches(run, filter.toJson()));
    }

    /** Selects from the runs of {@link #setRuns} that are not open. */
    @Override
    public Stream<XCronStoredRun> listHistory(XCronRunFilter filter) {
        return listRuns(filter).filter(run -> !run.json.path("status").asText().matches("due|waiting|running"));
    }

    @Override
    public synchronized void delete(String name) {
        record("delete", name);
        tasks.find(name).ifPresent(task -> tasks.change(name, Action.DELETE));
    }

    @Override
    public synchronized void pause(String name) {
        record("pause", name);
        tasks.change(name, Action.PAUSE);
    }

    @Override
    public synchronized XCronResumed resume(String name) {
        record("resume", name);
        tasks.change(name, Action.RESUME);
        return new XCronResumed(ApiValues.object());
    }

    @Override
    public synchronized XCronChanged changeMany(Action action, XCronTaskFilter filter, boolean dryRun) {
        record("changeMany", action);
        return tasks.changeMany(action, filter, dryRun);
    }

    @Override
    public synchronized XCronStarted run(String name) {
        record("run", name);
        return started(idToRun(name) + "-" + calls.size());
    }

    @Override
    public synchronized XCronStarted run(String name, Instant scheduledTime) {
        record("run", name, scheduledTime);
        return started(idToRun(name) + "-" + scheduledTime.toEpochMilli());
    }

    @Override
    public synchronized XCronStarted runExtra(String name, Instant scheduledTime) {
        record("runExtra", name, scheduledTime);
        return started(tasks.get(name).getId() + "-" + calls.size());
    }

    @Override
    public synchronized XCronStarted runWithBody(String name, Object body) {
        byte[] json = ApiValues.bytesOf(mapper, Objects.requireNonNull(body, "body"));
        record("runWithBody", name, new String(json, StandardCharsets.UTF_8));
        return started(idToRun(name) + "-" + calls.size());
    }

    @Override
    public synchronized XCronStarted runWithText(String name, String text) {
        record("runWithText", name, Objects.requireNonNull(text, "text"));
        return started(idToRun(name) + "-" + calls.size());
    }

    @Override
    public synchronized XCronStarted retryRun(String runId) {
        record("retryRun", runId);
        return started(runId);
    }

    @Override
    public synchronized XCronStarted retryRun(String runId, int attempt) {
        record("retryRun", runId, attempt);
        return started(runId);
    }

    @Override
    public synchronized XCronStarted repeatRun(String runId) {
        record("repeatRun", runId);
        return started(runId.split("-")[0] + "-" + calls.size());
    }

    @Override
    public synchronized void cancelRun(String runId) {
        record("cancelRun", runId);
    }

    @Override
    public synchronized XCronDismissed dismiss(String name, Instant scheduledTime) {
        record("dismiss", name, scheduledTime);
        return dismissed(name);
    }

    @Override
    public synchronized XCronDismissed dismissUntil(String name, Instant until) {
        record("dismissUntil", name, until);
        return dismissed(name);
    }

    @Override
    public synchronized XCronDismissed skip(String name, Instant scheduledTime) {
        record("skip", name, scheduledTime);
        return dismissed(name);
    }

    @Override
    public synchronized XCronDismissed skipUntil(String name, Instant until) {
        record("skipUntil", name, until);
        return dismissed(name);
    }

    @Override
    public synchronized void setQueue(XCronQueue queue) {
        record("setQueue", queue.getName());
        putQueue(queue);
    }

    @Override
    public synchronized List<XCronStoredQueue> listQueues() {
        check();
        return queues.values().stream().map(queue -> new XCronStoredQueue(queue.deepCopy()))
            .collect(Collectors.toList());
    }

    @Override
    public synchronized void pauseQueue(String name) {
        record("pauseQueue", name);
        setPaused(name, true);
    }

    @Override
    public synchronized void resumeQueue(String name) {
        record("resumeQueue", name);
        setPaused(name, false);
    }

    @Override
    public synchronized void deleteQueue(String name) {
        record("deleteQueue", name);
        queues.remove(name);
    }

    @Override
    public synchronized void setCalendar(XCronCalendar calendar) {
        record("setCalendar", calendar.getName());
        calendars.put(calendar.getName(), calendar);
    }

    @Override
    public synchronized List<XCronCalendar> listCalendars() {
        check();
        return new ArrayList<>(calendars.values());
    }

    @Override
    public synchronized void deleteCalendar(String name) {
        record("deleteCalendar", name);
        calendars.remove(name);
    }

    private static XCronStarted started(String runId) {
        return new XCronStarted(ApiValues.object().put("run_id", runId));
    }

    private static boolean matches(XCronStoredRun run, JsonNode filter) {
        String name = Objects.toString(run.getTaskName(), "");
        Predicate<String> hasStatus = status -> "outstanding".equals(status) ? run.getOutstandingSince().isPresent()
            : "retrying".equals(status) ? run.getNextAttemptTime().isPresent()
            : status.equals(ApiValues.wordOf(run.getStatus()));
        return filter.path("name").asText(name).equals(name) && name.startsWith(filter.path("name_prefix").asText())
            && ApiValues.text(filter, "status").map(hasStatus::test).orElse(true)
            && !run.getScheduledTime().isBefore(ApiValues.time(filter, "since").orElse(Instant.MIN))
            && !run.getScheduledTime().isAfter(ApiValues.time(filter, "until").orElse(Instant.MAX));
    }

    /** The fake runs nothing, so each of its one-time tasks has yet to run. */
    private String idToRun(String name) {
        XCronStoredTask task = tasks.get(name);
        if (task.json.get("type").asInt() == XCronTask.ONE_TIME) {
            throw new XCronException(name + " has yet to run; use runExtra", XCronException.CONFLICT, "extra_required");
        }
        return task.getId();
    }

    private XCronDismissed dismissed(String name) {
        return new XCronDismissed(ApiValues.object().put("task_id", tasks.get(name).getId()));
    }

    private void putQueue(XCronQueue queue) {
        queues.computeIfAbsent(queue.getName(), name -> ApiValues.object()).setAll(queue.toJson());
    }

    private void setPaused(String name, boolean paused) {
        if (!queues.containsKey(name)) {
            throw new XCronException("there is no queue " + name, XCronException.NOT_FOUND, "queue_not_found");
        }
        queues.get(name).put("paused", paused);
    }

    private void record(Object... words) {
        calls.add(Arrays.stream(words).map(String::valueOf).collect(Collectors.joining(" ")));
        check();
    }

    private void check() {
        if (failure != null) {
            throw failure;
        }
    }
}
