package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertNotEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.time.DayOfWeek;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneId;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.AfterClass;
import org.junit.BeforeClass;
import org.junit.ClassRule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;

/** The calls that manage tasks, against a real server. Nobody receives the callbacks. */
public class ManagementTest {
    @ClassRule
    public static final TemporaryFolder FOLDER = new TemporaryFolder();

    private static final String KEY = "a-key-for-the-tests-of-the-java-client";
    private static final String KEY_HASH =
        "write:sha256:099c13f97f118c4d363741040765364bc536840111e24d3a90bd64f6314a3e7e";
    private static final String YEARLY = "0 0 1 1 *";
    private static final Duration HOUR = Duration.ofHours(1);

    private static Nodes node;
    private static XCronClient client;

    @BeforeClass
    public static void start() throws Exception {
        node = new Nodes(
            "XCRON_TEST_SERVER", FOLDER.getRoot(), 1, "--max_request_bytes", "65536", "--auth.api_keys", KEY_HASH);
        client = XCronClient.create(
            node.options().apiKey(KEY).callbackUrl("http://127.0.0.1:" + Nodes.freePort() + "/").build());
    }

    @AfterClass
    public static void stop() {
        if (node != null) {
            node.close();
        }
    }

    @Test
    public void theBuilderHasEveryFieldOfTheOpenApiDocumentAndAnUpdateResetsThem() throws Exception {
        URL url = URI.create(node.urls.get(0) + "/openapi/v2.json").toURL();
        HttpURLConnection connection = (HttpURLConnection) url.openConnection();
        connection.setRequestProperty("Authorization", "Bearer " + KEY);
        JsonNode document = ApiValues.JSON.readTree(connection.getInputStream());
        JsonNode request = document.at("/paths/~1xcron~1createTasks/post/requestBody/content/application~1json/schema");
        JsonNode schema = resolve(document, resolve(document, request).at("/properties/tasks/items"));
        ObjectNode fields = (ObjectNode) schema.get("properties");
        for (String group : Arrays.asList("callback", "retry", "async")) {
            fields.set(group, resolve(document, fields.get(group)));
        }
        XCronTask.Builder all = cron("a").title("t").replace(true).timeout(HOUR).maxAttempts(1).minBackoff(HOUR)
            .maxBackoff(HOUR).deadline(HOUR).timeZone(ZoneId.of("UTC")).misfire(XCronTask.Misfire.SKIP).queue("q")
            .overlap(XCronTask.Overlap.SKIP).header("a", "b").tag("a", "b").jobTimeout(HOUR).jobHeartbeat(HOUR)
            .expect("e").keepRuns(1).calendar("c").dayOff(XCronTask.DayOff.NEXT).workingDays(1).doneWithin(HOUR)
            .onlyLatest(true).alert(false).jitter(HOUR).startAt(Instant.EPOCH).endAt(Instant.EPOCH).maxRuns(1)
            .paused(true).set("s").method("PUT").text("x").okStatus(302).inOrder(true).needs("n")
            .mustReport(true).runIfPast().renamedFrom("r");

        Set<String> sent = pathsOf(all.build().toCreate("", ApiValues.JSON), "");
        sent.addAll(pathsOf(all.text(null).body("b").retryFor(HOUR).build().toCreate("", ApiValues.JSON), ""));
        XCronTask few = cron("a").jobTimeout(HOUR).maxAttempts(1).build();
        Set<String> reset = pathsOf(XCronTask.toUpdate(few.toCreate("", ApiValues.JSON)), "");
        reset.addAll(Arrays.asList("if_exists", "if_past", "paused", "renamed_from", "set"));
        reset.add("async.must_report"); // A task keeps it, as in an apply.

        assertEquals(pathsOf(schema, "/properties"), sent);
        assertEquals(sent, reset);
    }

    @Test
    public void aPeriodicTaskIsUpdatedAndKeepsTheDigitsOfItsBody() {
        client.schedule(cron("options").doneWithin(HOUR).jitter(Duration.ofMillis(1500)).text("a=1").okStatus(302)
            .timeZone(ZoneId.of("Asia/Shanghai")).misfire(XCronTask.Misfire.FIRE_ALL).jobTimeout(HOUR).build());
        String before = client.query("options").get().getJson().toString();

        XCronScheduled updated =
            client.schedule(cron("options").body(Collections.singletonMap("fee", new BigDecimal("100.50"))).build());

        String after = client.query("options").get().getJson().toString();
        for (String option : Arrays.asList("done_within\":3600", "jitter\":1.5", "a=1", "[302]", "fire_all", "async")) {
            assertTrue(option + before, before.contains(option));
            assertFalse(option + after, after.contains(option));
        }
        assertTrue(after, updated.isReplaced() && after.contains("{\"fee\":100.50}"));
    }

    @Test
    public void aOneTimeTaskGetsOnlyTheRetriesThatSomebodyHasChosenForItsJob() {
        client.schedule(cron("chosen/job").asJob().build());
        client.schedule(cron("chosen/plain").build());
        client.schedule(cron("chosen/once").asJob().maxAttempts(1).mustReport(false).build());

        client.schedule(XCronTask.after("chosen/own", HOUR, "/a").asJob().build());
        for (String job : Arrays.asList("chosen/job", "chosen/plain", "chosen/once")) {
            client.schedule(XCronTask.after(job + "/1", HOUR, job).build());
        }

        for (String name : Arrays.asList("chosen/own", "chosen/job/1", "chosen/plain/1")) {
            assertEquals(name, "{\"for\":86400}", fieldOf(name, "/retry"));
        }
        assertEquals("30", fieldOf("chosen/job", "/retry/max_attempts"));
        assertEquals("1", fieldOf("chosen/once/1", "/retry/max_attempts"));
        assertEquals("true", fieldOf("chosen/job/1", "/async/must_report"));
        assertEquals("false", fieldOf("chosen/once/1", "/async/must_report"));

        client.schedule(cron("chosen/once").jobTimeout(HOUR).build());
        assertEquals("false", fieldOf("chosen/once", "/async/must_report"));
        client.schedule(cron("chosen/plain").retryFor(HOUR.plus(HOUR)).build());
        client.schedule(cron("chosen/plain").build());
        for (String name : Arrays.asList("chosen/once", "chosen/plain")) {
            assertEquals(name, "{\"for\":3600}", fieldOf(name, "/retry"));
        }
    }

    @Test
    public void theFakeAndTheServerAgreeAboutExtraRunsAndRenames() {
        for (XCronClient either : Arrays.asList(client, new FakeXCronClient())) {
            either.schedule(XCronTask.after("waiting", HOUR, "/a").build());
            assertEquals("extra_required", assertThrows(XCronException.class, () -> either.run("waiting")).getReason());
            either.runExtra("waiting", null);

            either.apply(XCronTaskSet.named("alike").task(cron("alike/a").build()).build());
            String id = either.query("alike/a").get().getId();
            either.apply(XCronTaskSet.named("alike").task(cron("alike/b").build()).build());
            assertEquals(id, either.query("alike/b").get().getId());
            assertFalse(either.query("alike/a").isPresent());

            XCronTaskSet two =
                XCronTaskSet.named("alike").task(cron("alike/c").build()).task(cron("alike/d").build()).build();
            assertEquals("rename_unclear", assertThrows(XCronException.class, () -> either.apply(two)).getReason());

            XCronTaskSet.Builder moved =
                XCronTaskSet.named("alike").task(XCronTask.cron("alike/c", "7 7 7 7 *", "/a").build());
            assertEquals("rename_unclear", reasonOfApply(either, moved));
            assertEquals("conflict", reasonOfApply(either, XCronTaskSet.named("alike").prune(true)));
            either.pause("alike/b");
            assertEquals(
                "rename_unclear",
                reasonOfApply(either, XCronTaskSet.named("alike").prune(true).task(cron("alike/c").build())));
            assertEquals(id, either.query("alike/b").get().getId());
        }
    }

    @Test
    public void aFixedOffsetIsATimeZone() {
        client.schedule(cron("offset").timeZone(ZoneId.of("GMT+8")).build());

        assertTrue(client.query("offset").get().getNextRunTime().get().toString().endsWith("12-31T16:00:00Z"));
    }

    @Test
    public void warningsAreReturnedAndLogged() {
        List<String> logged = new CopyOnWriteArrayList<>();
        Servers.LOG.setFilter(line -> logged.add(line.getMessage()));
        try {
            XCronTask task = cron("warned").jobTimeout(HOUR).build();
            List<String> warnings = client.schedule(task).getWarnings();

            assertTrue(warnings.toString(), warnings.get(0).contains("heartbeat"));
            assertTrue(logged.contains("xcron warns about createTask warned: " + warnings.get(0)));
        } finally {
            Servers.LOG.setFilter(null);
        }
    }

    @Test
    public void errorsHaveTheirReason() {
        client.schedule(XCronTask.at("taken", Instant.now().plus(HOUR), "/a").build());
        XCronTask other = XCronTask.after("taken", HOUR, "/b").build();
        XCronClient stranger = XCronClient.create(node.options().build());

        assertEquals("name_taken", assertThrows(XCronException.class, () -> client.schedule(other)).getReason());
        assertEquals("unauthenticated", assertThrows(XCronException.class, () -> stranger.delete("taken")).getReason());
        client.delete("taken");
        client.delete("taken");
        assertEquals(Optional.empty(), client.query("taken"));
    }

    @Test
    public void manyTasksAreScheduledListedAndChangedWhateverTheLimitsOfARequest() {
        client.schedule(cron("many/cron").build());
        List<XCronTask> tasks = IntStream.range(0, 1100)
            .mapToObj(number -> XCronTask.after("many/" + number, HOUR, "/a").tag("team", "支付 & co").build())
            .collect(Collectors.toList());
        tasks.set(7, XCronTask.cron("many/wrong", "61 * * * *", "/a").build());
        tasks.set(8, XCronTask.cron("many/cron", "0 0 2 1 *", "/a").build());
        tasks.set(9, cron("many/large").text(String.join("", Collections.nCopies(70_000, "x"))).build());
        XCronTaskFilter.Builder filter = XCronTaskFilter.builder().namePrefix("many/").tag("team", "支付 & co");

        List<XCronScheduled> results = client.scheduleMany(tasks);

        assertEquals(
            Arrays.asList("many/wrong invalid_schedule", "many/large too_large"),
            results.stream().filter(result -> result.getError().isPresent())
                .map(result -> result.getName() + " " + result.getError().get().getReason())
                .collect(Collectors.toList()));
        assertEquals("0 0 2 1 *", client.query("many/cron").get().getSchedule());
        assertEquals(1097, client.changeMany(XCronClient.Action.DELETE, filter.build(), true).getChanged());
        assertEquals(1097, client.changeMany(XCronClient.Action.PAUSE, filter.build(), false).getChanged());
        assertEquals(1097, client.list(filter.state(XCronStoredTask.State.PAUSED).build())
            .map(XCronStoredTask::getName).distinct().count());
    }

    @Test
    public void anApplyMakesTheClusterMatchAndNamesAllWrongItems() {
        LocalDate holiday = LocalDate.of(2030, 1, 7);
        XCronTaskSet.Builder set = XCronTaskSet.named("set").prune(true)
            .task(XCronTask.cron("set/report", "@after set/settle", "/a").build())
            .task(cron("set/settle").queue("set/q").calendar("set/c").dayOff(XCronTask.DayOff.NEXT).build())
            .queue(XCronQueue.named("set/q").maxConcurrent(2).build())
            .calendar(XCronCalendar.named("set/c").weekdays(DayOfWeek.MONDAY).off(holiday).build());

        assertEquals(4, client.apply(set.build()).getChanges().size());
        assertEquals(0, client.apply(set.build()).getChanges().size());
        set.task(XCronTask.cron("set/x", "61 * * * *", "/a").build()).task(cron("set/y").keepRuns(0).build());
        String message = assertThrows(XCronException.class, () -> client.apply(set.build())).getMessage();

        assertTrue(message, message.contains("set/x: ") && message.contains("set/y: "));
        XCronCalendar stored = client.listCalendars().get(0);
        assertEquals("[MONDAY] [2030-01-07] []", stored.getWeekdays() + " " + stored.getOff() + " " + stored.getOn());
        XCronTaskSet rest = XCronTaskSet.named("set").prune(true).task(XCronTask.manual("set/z", "/z").build()).build();
        assertEquals(3, client.apply(rest).getChanges().size());
        client.setCalendar(stored);
        client.deleteCalendar("set/c");
        assertEquals(0, client.listCalendars().size());
    }

    @Test
    public void aFailedRunIsListedRetriedAndRepeated() throws Exception {
        Instant time = Instant.ofEpochMilli(1_700_000_000_250L);
        client.schedule(cron("runs").maxAttempts(1).keepRuns(1).build());
        XCronRunFilter.Builder failed = XCronRunFilter.builder().taskName("runs").status(XCronStoredRun.Status.FAILED);

        String id = client.run("runs", time).getRunId();
        XCronStoredRun run = await(failed, any -> true);
        assertTrue(client.run("runs", time).isExisting());
        assertEquals(id, client.retryRun(id, run.getAttempt()).getRunId());
        await(failed, retried -> retried.getAttempt() == 2);
        String repeated = client.repeatRun(id).getRunId();
        await(failed, latest -> latest.getId().get().equals(repeated));

        assertNotEquals(id, repeated);
        assertEquals(id + " " + time, run.getId().get() + " " + run.getScheduledTime());
        assertTrue(client.query("runs").get().getOpenFailure().get().getError().isPresent());
        XCronRunFilter all = failed.requireComplete().build();
        assertEquals("runs_forgotten", assertThrows(XCronException.class, client.listRuns(all)::count).getReason());
        assertEquals(3, client.listHistory(all).count());
    }

    @Test
    public void theHistoryHasATaskThatIsGone() {
        client.schedule(XCronTask.after("paid", HOUR, "/a").build());
        client.withNote("paid").delete("paid");

        XCronStoredRun row = client.listHistory(XCronRunFilter.builder().taskName("paid").build()).findFirst().get();

        assertEquals("DELETED paid", row.getStatus() + " " + row.getNote().get());
        assertTrue(row.getBy().isPresent());
    }

    @Test
    public void aTaskNamesTheTimeThatItNeedsAndItsTimesCanBeSkipped() throws Exception {
        String often = "* * * * * *";
        client.schedule(XCronTask.cron("days", often, "/a").doneWithin(HOUR).inOrder(true).maxAttempts(1).build());
        client.schedule(XCronTask.cron("month", often, "/a").doneWithin(HOUR).inOrder(true).needs("days").build());
        XCronStoredRun failed =
            await(XCronRunFilter.builder().taskName("days").status(XCronStoredRun.Status.FAILED), run -> true);
        Instant time = await(
            XCronRunFilter.builder().taskName("month").status(XCronStoredRun.Status.WAITING),
            run -> run.getWaitsFor().filter(other -> "days".equals(other.getTaskName())).isPresent()
        ).getScheduledTime();

        XCronTaskTime root = client.query("month").get().getNextRepair().get();

        assertEquals(failed.getScheduledTime(), root.getScheduledTime());
        assertEquals(Optional.of("failed"), root.getCause());
        assertTrue(root.needsPerson() && root.getWaiting() > 0);
        assertEquals(
            "skip_required", assertThrows(XCronException.class, () -> client.dismiss("month", time)).getReason());
        assertEquals(1, client.skip("month", time).getDismissed());
        client.skipUntil("month", time.plus(HOUR));
        assertEquals(Optional.empty(), client.query("month").get().getNextRepair());
    }

    @Test
    public void theTimesOfAPauseBecomeOutstandingAndAreDismissed() throws Exception {
        client.schedule(XCronTask.cron("catches-up", "* * * * * *", "/a").paused(true).build());
        client.schedule(XCronTask.cron("owes", "* * * * * *", "/a").doneWithin(Duration.ofSeconds(1)).build());
        client.withNote("银行维护").pause("owes");
        Instant owed = await(
            XCronRunFilter.builder().taskName("owes").status(XCronStoredRun.Status.OUTSTANDING),
            run -> !run.getId().isPresent()).getScheduledTime();

        assertEquals(1, client.dismiss("owes", owed).getDismissed());
        Instant dismissedUpTo = Instant.now();
        assertEquals(0, client.dismissUntil("owes", owed.plus(HOUR)).getOutstanding());
        assertEquals("银行维护", client.query("owes").get().getJson().path("pause_note").asText());
        assertTrue(client.resume("catches-up").getRunsNow().get().isAfter(owed));
        assertTrue(
            "only a later second can be due",
            client.resume("owes").getRunsNow().map(dismissedUpTo::isBefore).orElse(true));
    }

    @Test
    public void aQueueKeepsItsPauseAndAMisspeltOneIsNotCreated() {
        Supplier<Optional<String>> bank = () -> client.listQueues().stream()
            .filter(stored -> "bank".equals(stored.getQueue().getName())).findAny()
            .map(stored -> stored.isPaused() + " " + stored.getQueue().getMaxConcurrent().orElse(0) + " "
                + stored.getQueue().getMaxPerSecond().orElse(0.0));

        client.setQueue(XCronQueue.named("bank").maxConcurrent(3).build());
        client.pauseQueue("bank");
        client.setQueue(XCronQueue.named("bank").maxPerSecond(0.5).build());
        assertEquals(Optional.of("true 0 0.5"), bank.get());
        client.resumeQueue("bank");
        assertEquals(Optional.of("false 0 0.5"), bank.get());
        client.deleteQueue("bank");

        assertThrows(XCronException.class, () -> client.pauseQueue("bank"));
        assertEquals(Optional.empty(), bank.get());
    }

    @Test
    public void aTaskIsUpdatedOnAServerOf012() throws Exception {
        try (Nodes old = new Nodes("XCRON_TEST_SERVER_012", FOLDER.newFolder(), 1)) {
            XCronClient oldClient = XCronClient.create(old.options().callbackUrl("http://shop.test").build());

            oldClient.schedule(cron("old").title("before").build());
            oldClient.schedule(cron("old").build());

            assertEquals(Optional.empty(), oldClient.query("old").get().getTitle());
        }
    }

    private static String fieldOf(String task, String field) {
        return client.query(task).get().getJson().at(field).toString();
    }

    private static XCronTask.Builder cron(String name) {
        return XCronTask.cron(name, YEARLY, "/a");
    }

    /** The fields of a task or of its schema, and those of its three groups. */
    private static Set<String> pathsOf(JsonNode task, String inner) {
        Set<String> paths = new TreeSet<>();
        task.at(inner).fieldNames().forEachRemaining(paths::add);
        for (String group : Arrays.asList("callback", "retry", "async")) {
            task.at(inner + "/" + group + inner).fieldNames().forEachRemaining(name -> paths.add(group + "." + name));
        }
        return paths;
    }

    /** The component of the OpenAPI document to which a schema refers. */
    private static JsonNode resolve(JsonNode document, JsonNode schema) {
        return document.at(schema.get("$ref").asText().substring(1));
    }

    private static XCronStoredRun await(XCronRunFilter.Builder filter, Predicate<XCronStoredRun> matches)
        throws Exception {
        return Await.value("a run", () -> client.listRuns(filter.build()).filter(matches).findFirst());
    }

    private static String reasonOfApply(XCronClient either, XCronTaskSet.Builder set) {
        return assertThrows(XCronException.class, () -> either.apply(set.build())).getReason();
    }
}
