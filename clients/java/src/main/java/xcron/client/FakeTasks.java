package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The tasks of a {@link FakeXCronClient}, with the server's rules for names and sets. */
final class FakeTasks {
    /** The fields that say when a task runs, and what it sends. */
    private static final List<String> SCHEDULE_FIELDS =
        Arrays.asList("/format", "/timezone", "/calendar", "/working_days", "/max_runs", "/start_at", "/end_at");
    private static final List<String> REQUEST_FIELDS =
        Arrays.asList("/callback/url", "/callback/method", "/callback/headers", "/callback/body", "/callback/text");

    private final ObjectMapper mapper;
    private final Map<String, Entry> entries = new LinkedHashMap<>();
    private long lastId;

    FakeTasks(ObjectMapper mapper) {
        this.mapper = mapper;
    }

    Map<String, XCronTask> toMap() {
        Map<String, XCronTask> tasks = new LinkedHashMap<>();
        entries.forEach((name, entry) -> tasks.put(name, entry.task));
        return tasks;
    }

    Optional<XCronStoredTask> find(String name) {
        return Optional.ofNullable(entries.get(name)).map(Entry::toStored);
    }

    XCronStoredTask get(String name) {
        return find(name).orElseThrow(
            () -> new XCronException("there is no task " + name, XCronException.NOT_FOUND, "task_not_found"));
    }

    List<XCronStoredTask> select(XCronTaskFilter filter) {
        return entries.values().stream().map(Entry::toStored).filter(task -> matches(task.json, filter.toJson()))
            .collect(Collectors.toList());
    }

    XCronScheduled add(XCronTask task) {
        if (findFault(task).isPresent()) {
            return XCronScheduled.refused(task, findFault(task).get());
        }
        Entry known = entries.get(task.getName());
        boolean same = known != null && task.isRepeatable() && known.fields.equals(fieldsOf(task));
        if (known != null && !same && !task.replaces()
            && !(task.getSchedule().isPresent() && known.task.getSchedule().isPresent())) {
            String message = "name belongs to task " + known.id + ", which is different";
            return XCronScheduled.refused(task, new XCronException(message, XCronException.CONFLICT, "name_taken"));
        }
        Entry entry = put(task, ApiValues.text(task.getOptions(), "set").orElse(known == null ? null : known.set));
        return XCronScheduled.of(task, ApiValues.object()
            .put("task_id", entry.id).put("existing", same).put("replaced", known != null && !same));
    }

    /** The result has the changes of tasks, without their fields. */
    XCronApplied apply(XCronTaskSet set) {
        Map<String, String> formerNames = findFormerNames(set);
        ObjectNode result = ApiValues.object();
        BiConsumer<String, String> change = (action, name) ->
            result.withArray("changes").addObject().put("action", action).put("kind", "task").put("name", name);
        List<String> pruned = entries.keySet().stream()
            .filter(name -> set.prune && set.name.equals(entries.get(name).set)).collect(Collectors.toList());
        for (XCronTask task : set.tasks) {
            Entry known = entries.getOrDefault(task.getName(), entries.get(formerNames.get(task.getName())));
            if (findFault(task).isPresent()) {
                throw findFault(task).get();
            }
            if (entries.containsKey(task.getName()) && entries.containsKey(formerNames.get(task.getName()))) {
                throw new XCronException(task + " and its former name exist", XCronException.CONFLICT, "name_taken");
            }
            if (!task.getSchedule().isPresent()) {
                throw new XCronException(task + " is not periodic", XCronException.BAD_REQUEST, "invalid_request");
            }
            if (known != null && !(known.set == null ? set.adopt : known.set.equals(set.name))) {
                throw new XCronException(task + " is not in this set", XCronException.CONFLICT, "name_taken");
            }
            if (known == null || known.set == null || !known.fields.equals(fieldsOf(task))) {
                change.accept(known == null ? "create" : "update", task.getName());
            }
            pruned.removeAll(Arrays.asList(task.getName(), formerNames.get(task.getName())));
        }
        if (set.tasks.isEmpty() && !pruned.isEmpty()) {
            String message = "prune would delete every task of " + set.name;
            throw new XCronException(message, XCronException.CONFLICT, "conflict");
        }
        pruned.forEach(name -> change.accept("delete", name));
        if (!set.dryRun) {
            pruned.forEach(entries::remove);
            for (XCronTask task : set.tasks) {
                entries.computeIfAbsent(task.getName(), name -> entries.get(formerNames.get(task.getName())));
                entries.remove(formerNames.get(task.getName()));
                put(task, set.name);
            }
        }
        return new XCronApplied(result);
    }

    /** The former names by the new ones. A set that loses a task and gains one like it has renamed that task too. */
    private Map<String, String> findFormerNames(XCronTaskSet set) {
        Map<String, String> names = new HashMap<>();
        set.tasks.forEach(task -> names.put(task.getName(), formerNameOf(task)));
        List<Entry> lost = entries.values().stream().filter(entry -> set.name.equals(entry.set)
            && !names.containsKey(entry.task.getName()) && !names.containsValue(entry.task.getName()))
            .collect(Collectors.toList());
        List<XCronTask> gained = set.tasks.stream()
            .filter(task -> !entries.containsKey(task.getName()) && !entries.containsKey(formerNameOf(task)))
            .collect(Collectors.toList());
        for (XCronTask task : gained) {
            List<Entry> alike = lost.stream().filter(entry -> isAlike(entry, task)).collect(Collectors.toList());
            if (alike.size() == 1 && !alike.get(0).paused
                && gained.stream().filter(other -> isAlike(alike.get(0), other)).count() == 1) {
                names.put(task.getName(), alike.get(0).task.getName());
            }
        }
        lost.removeIf(entry -> names.containsValue(entry.task.getName())
            || !entry.paused && (set.prune || entry.task.getSchedule().equals(Optional.of("@manual"))));
        gained.removeIf(task -> entries.containsKey(names.get(task.getName())));
        for (XCronTask task : gained) {
            if (lost.stream().anyMatch(entry -> hasSame(REQUEST_FIELDS, entry, task))) {
                throw new XCronException(task + " needs renamedFrom", XCronException.CONFLICT, "rename_unclear");
            }
        }
        return names;
    }

    private boolean isAlike(Entry known, XCronTask task) {
        return hasSame(SCHEDULE_FIELDS, known, task) && hasSame(REQUEST_FIELDS, known, task);
    }

    private boolean hasSame(List<String> fields, Entry known, XCronTask task) {
        ObjectNode given = fieldsOf(task);
        return fields.stream().allMatch(field -> known.fields.at(field).equals(given.at(field)));
    }

    private static String formerNameOf(XCronTask task) {
        return ApiValues.text(task.getOptions(), "renamed_from").orElse("");
    }

    void change(String name, XCronClient.Action action) {
        get(name);
        if (action == XCronClient.Action.DELETE) {
            entries.remove(name);
        } else {
            entries.get(name).paused = action == XCronClient.Action.PAUSE;
        }
    }

    XCronChanged changeMany(XCronClient.Action action, XCronTaskFilter filter, boolean dryRun) {
        if (filter.toJson().size() == 0) {
            throw new XCronException("the filter is empty", XCronException.BAD_REQUEST, "invalid_request");
        }
        List<XCronStoredTask> tasks = select(filter);
        long changed = tasks.stream().filter(task -> action == XCronClient.Action.DELETE
            || entries.get(task.getName()).paused == (action == XCronClient.Action.RESUME)).count();
        if (!dryRun) {
            tasks.forEach(task -> change(task.getName(), action));
        }
        return new XCronChanged(ApiValues.object().put("changed", changed).put("unchanged", tasks.size() - changed));
    }

    private static Optional<XCronException> findFault(XCronTask task) {
        if (!XCronTask.isName(task.getName())) {
            String message = "name is '" + task.getName() + "'; must be 1 to 128 of A-Za-z0-9._:/-";
            return Optional.of(new XCronException(message, XCronException.BAD_REQUEST, "invalid_request"));
        }
        return task.getSchedule().flatMap(CronRanges::findFault).map(fault ->
            new XCronException(task.getName() + ": " + fault, XCronException.BAD_EXPRESSION, "invalid_schedule"));
    }

    private static boolean matches(JsonNode task, JsonNode filter) {
        String url = task.path("callback").path("url").asText();
        List<String> tags = new ArrayList<>();
        JsonNode given = task.path("tags");
        given.fieldNames().forEachRemaining(tag -> tags.add(tag + ":" + given.get(tag).asText()));
        String texts = String.join("\n", task.get("name").asText(), task.path("title").asText(), url, tags.toString());
        return task.get("name").asText().startsWith(filter.path("name_prefix").asText())
            && url.startsWith(filter.path("url_prefix").asText())
            && texts.toLowerCase(Locale.ROOT).contains(filter.path("q").asText().toLowerCase(Locale.ROOT))
            && tags.containsAll(ApiValues.list(filter, "tag", JsonNode::asText))
            && Stream.of("state", "queue", "set", "calendar", "last_run")
                .allMatch(field -> !filter.has(field) || filter.get(field).equals(task.get(field)));
    }

    private ObjectNode fieldsOf(XCronTask task) {
        ObjectNode fields = task.toCreate("", mapper);
        fields.remove(Arrays.asList("if_exists", "if_past", "paused", "renamed_from"));
        try {
            return (ObjectNode) ApiValues.JSON.readTree(ApiValues.bytesOf(ApiValues.JSON, fields));
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    private Entry put(XCronTask task, String set) {
        ObjectNode fields = fieldsOf(task);
        Entry entry = entries.computeIfAbsent(
            task.getName(), name -> new Entry(Long.toString(++lastId), task.getOptions().has("paused")));
        entry.task = task;
        entry.fields = fields;
        entry.set = set;
        return entry;
    }

    private static final class Entry {
        private final String id;
        private XCronTask task;
        private ObjectNode fields;
        private String set;
        private boolean paused;

        Entry(String id, boolean paused) {
            this.id = id;
            this.paused = paused;
        }

        XCronStoredTask toStored() {
            return new XCronStoredTask(fields.deepCopy().put("task_id", id).put("set", set)
                .put("queue", fields.path("queue").asText("default"))
                .put("state", paused ? "paused" : "scheduled")
                .put("next_run_time", paused ? null : ApiValues.textOf(task.getTime().orElse(null))));
        }
    }
}
