package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.After;
import org.junit.Before;
import org.junit.Test;
import org.springframework.util.StreamUtils;

/** The files and Java programs of the three guides, as they are but for some times, with SQLite as the database. */
public class GuidesTest extends PageFixture {
    private static final int MERCHANTS = 150;

    private Nodes nodes;
    private XCronClient xcron;

    @Before
    public void startNode() throws Exception {
        nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1);
        xcron = XCronClient.create(nodes.options().build());
    }

    @After
    public void stopNode() {
        if (nodes != null) {
            nodes.close();
        }
    }

    @Test
    public void theChineseGuidesHaveTheSameCode() throws IOException {
        for (String guide : Arrays.asList("settlement", "prices", "orders")) {
            assertEquals(codeOf(DOCS + "guides/" + guide + ".md"), codeOf(DOCS + "zh/guides/" + guide + ".md"));
        }
    }

    @Test
    public void theSettlementBooksEachBatchOnceThroughAKilledWorkerAndARepetition() throws Exception {
        // The test does not wait a minute for the silence. The attempts of an extra run must outlast the restart.
        prepare("settlement", code -> code.replace(
            "attempts = 7", "attempts = 100, heartbeat = \"3s\", minBackoff = \"500ms\", maxBackoff = \"1s\""));
        query("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " + 2 * MERCHANTS + ")"
            + " INSERT INTO payments SELECT i, i % " + MERCHANTS + ", 1000, '2026-05-31' FROM n");

        // The worker's 101st batch takes until it is killed.
        query("CREATE TRIGGER slow BEFORE INSERT ON ledger WHEN (SELECT COUNT(*) FROM ledger) = 100 BEGIN"
            + " SELECT COUNT(*) FROM payments a, payments b, payments c, payments d, payments e"
            + " WHERE a.cents + b.cents + c.cents + d.cents + e.cents = 0; END");
        Process worker = serveSettlement();
        Instant night = OffsetDateTime.parse("2026-06-01T01:00:00+08:00").toInstant();
        String runId = xcron.run("pay/nightly", night).getRunId();
        Await.until("100 batches", () -> "100".equals(query("SELECT COUNT(*) FROM ledger")));
        worker.destroyForcibly().waitFor();
        query("DROP TRIGGER slow");
        serveSettlement();

        // A pause holds the retry.
        xcron.resume("pay/nightly");
        assertEquals("ok 2026-05-31: 300000 cents paid, 300000 booked", ended("pay/reconcile", null));
        xcron.pause("pay/nightly");
        assertEquals("ok payout for 2026-05-31: 300000 cents", ended("pay/nightly", xcron.repeatRun(runId)));
        Instant month = night.plus(Duration.ofHours(2));
        for (Instant tooSoon : Arrays.asList(night.minus(Duration.ofDays(3)), month.minusSeconds(1))) {
            assertEquals("failed 2026-04: only 0 of 30 days are reconciled",
                ended("pay/monthly", xcron.run("pay/monthly", tooSoon)));
        }
        query("INSERT INTO reconciled SELECT PRINTF('2026-05-%02d', id) FROM payments WHERE id <= 30");
        assertEquals("ok fee for 2026-05: -1800 cents", ended("pay/monthly", xcron.run("pay/monthly", month)));
        assertEquals(
            MERCHANTS + " 2000 2000 " + runId,
            query("SELECT COUNT(*) || ' ' || MIN(cents) || ' ' || MAX(cents) || ' ' || GROUP_CONCAT(DISTINCT run_id)"
                + " FROM ledger WHERE kind = 'payout'"));
    }

    @Test
    public void aNightBooksOnlyItsDayAndLeavesOutWhatWasBookedByHand() throws Exception {
        prepare("settlement", code -> code);
        query("INSERT INTO payments VALUES (1, 7, 100, '2026-06-01'), (2, 8, 20, '2026-06-01'),"
            + " (3, 8, 3, '2026-05-31'), (4, 8, 4, '2026-06-02')");
        query("INSERT INTO ledger VALUES ('payout', '2026-06-01', 7, 100, 'by hand')");
        serveSettlement();

        XCronStarted night = xcron.run("pay/nightly", OffsetDateTime.parse("2026-06-02T01:00:00+08:00").toInstant());

        assertEquals("ok payout for 2026-06-01: 120 cents", ended("pay/nightly", night));
        assertEquals("ok 2026-06-01: 120 cents paid, 120 booked", ended("pay/reconcile", null));
        assertEquals("8", query("SELECT GROUP_CONCAT(merchant) FROM ledger WHERE run_id <> 'by hand'"));
    }

    @Test
    public void theSettlementBooksNothingForATestCallback() throws Exception {
        prepare("settlement", code -> code);
        serveSettlement();
        Servers servers = new Servers(XCronOptions.servers(nodes.urls.get(0)).build());
        ObjectNode request = ApiValues.object();
        request.putObject("callback").put("url", xcron.query("pay/nightly").get().getUrl());

        JsonNode test = servers.call("testCallback", request, true);

        assertEquals("ok", test.path("status").asText());
        assertEquals(XCronCallbacks.TEST_ANSWER, test.path("answer").asText());
    }

    @Test
    public void theSettlementDeclaresTheTasksOfTheGuide() throws Exception {
        prepare("settlement", code -> code);
        serve(nodes.urls, "Settlement");
        awaitTask(xcron, "pay/nightly");
        String file = blocksOf(DOCS + "guides/settlement.md", "toml").get(0);
        write("settlement.toml", file.replace("shop/settlement", "shop"));

        command(nodes, "apply", "settlement.toml", "--dry-run");

        assertTrue(output(), output().contains("No changes"));
    }

    @Test
    public void aDashSwitchesOffTheNightAndWhatAwaitsIt() throws Exception {
        prepare("settlement", code -> code);
        serveSettlement().destroyForcibly().waitFor();
        compile(Arrays.asList(read(DOCS + "examples/java/Settlement.java").replace("0 1 * * *", "-")));

        serve(nodes.urls, "Settlement");
        Await.until("the change", () -> output().contains("are refused")
            || "@manual".equals(xcron.query("pay/nightly").get().getSchedule()));

        assertEquals(output(), "@manual", xcron.query("pay/monthly").get().getSchedule());
        assertEquals("@after pay/nightly", xcron.query("pay/reconcile").get().getSchedule());
    }

    @Test
    public void aWrongLineSchedulesNothingTheFileCanBeSentAgainAndTheNewestPriceWins() throws Exception {
        prepare("prices", code -> code);
        query("INSERT INTO items (id, cents) VALUES (42, 1), (43, 1)");
        serve(nodes.urls, "Prices", "PriceLists");
        awaitTask(xcron, "price/change");
        for (String wrong : Arrays.asList("43,-990", "42,1990")) {
            String answer = post("/prices", "42,990,2130-11-11T08:00:00+08:00\n" + wrong + ",2130-11-11T00:00:00Z\n");
            assertTrue(answer, answer.startsWith("line 2: " + (wrong.contains("-") ? "expected" : "an earlier")));
        }
        XCronTaskFilter changes = XCronTaskFilter.builder().namePrefix("price/4").build();
        assertEquals(0, xcron.list(changes).count());

        String file = blocksOf(DOCS + "guides/prices.md", "csv").get(0).replace("2030", "2130");
        String fromExcel = "\uFEFF" + file.replace("4900", "490").replace("\n", "\r\n").replace(',', ';');
        assertEquals("3 scheduled, 0 refused", post("/prices", fromExcel));
        assertEquals("3 scheduled, 1 refused", post("/prices", file + "44,5,2001-01-01T00:00:00Z\n"));

        // Each task runs for a past time in the order of its own, and the end of the sale comes first.
        List<XCronStoredTask> tasks = xcron.list(changes)
            .sorted(Comparator.comparing(XCronStoredTask::getName).reversed()).collect(Collectors.toList());
        for (XCronStoredTask task : tasks) {
            Instant time = task.getNextRunTime().get().minus(Duration.ofDays(50_000));
            assertEquals("ok ", ended(task.getName(), xcron.runExtra(task.getName(), time)));
        }

        assertEquals("1990,4900", query("SELECT GROUP_CONCAT(cents) FROM items"));
    }

    @Test
    public void aSaleThatHasEndedDoesNotBegin() throws Exception {
        prepare("prices", code -> code);
        query("INSERT INTO items (id, cents) VALUES (42, 1990)");
        serve(nodes.urls, "Prices", "PriceLists");
        awaitTask(xcron, "price/change");

        command(nodes, "run", "price/change", "--body", "{\"item\": 42, \"cents\": 990, \"until\": 1}", "--wait");

        assertEquals("1990", query("SELECT cents FROM items"));
    }

    @Test
    public void anOrderIsPaidOrCancelledButNeverBoth() throws Exception {
        prepare("orders", code -> code);
        serve(nodes.urls, "Expiry", "Checkout");
        String late = post("/orders", "");
        String punctual = post("/orders", "");

        awaitTask(xcron, taskOf(late));
        assertEquals(query("SELECT expires FROM orders WHERE id = '" + late + "'"),
            Long.toString(xcron.query(taskOf(late)).get().getNextRunTime().get().getEpochSecond()));
        assertEquals("paid", pay(punctual));
        for (String id : Arrays.asList(late, punctual)) {
            runTaskOf(id);
        }

        assertEquals("refund", pay(late));
        assertEquals("paid", pay(punctual));
        assertEquals(sorted(late), orders("cancelled"));
    }

    @Test
    public void anExtensionMovesTheTaskAndIsTooLateForACancelledOrder() throws Exception {
        prepare("orders", code -> code);
        serve(nodes.urls, "Expiry", "Checkout");
        String order = post("/orders", "");
        long oldTime = expiresOf(order);
        Await.until("the next second", () -> Instant.now().getEpochSecond() + 1800 > oldTime);

        assertEquals("extended", post("/orders/" + order + "/extend", ""));

        assertTrue(expiresOf(order) > oldTime);
        awaitTaskAtTheTimeOf(order);
        runTaskOf(order);
        assertEquals(order, orders("cancelled"));
        assertEquals("too late", post("/orders/" + order + "/extend", ""));
    }

    @Test
    public void aCheckoutThatBreaksAfterAnyStatementLeavesNothing() throws Exception {
        prepare("orders", code -> code);
        serve(nodes.urls, "Expiry", "Checkout");
        nodes.kill(0);

        for (String table : Arrays.asList("orders", "xcron_outbox")) {
            query("CREATE TRIGGER broken AFTER INSERT ON " + table + " BEGIN SELECT RAISE(FAIL, 'broken'); END");
            assertTrue(post("/orders", "").contains("broken"));
            query("DROP TRIGGER broken");
        }

        assertEquals("0", query("SELECT COUNT(*) FROM orders"));
        assertEquals("0", query("SELECT COUNT(task) FROM xcron_outbox"));
    }

    @Test
    public void aTaskWithAnOldTimeCancelsNothingAndIsReplaced() throws Exception {
        prepare("orders", code -> code);
        serve(nodes.urls, "Expiry", "Checkout");
        String order = post("/orders", "");
        query("UPDATE orders SET expires = expires + 600");

        runTaskOf(order);

        assertEquals(order, orders("unpaid"));
        awaitTaskAtTheTimeOf(order);
        runTaskOf(order);
        assertEquals(order, orders("cancelled"));
    }

    @Test
    public void theShopSellsThroughAnOutageAndARestoreAndOnlyUnpaidOrdersExpire() throws Exception {
        prepare("orders", code -> code);
        Process shop = serve(nodes.urls, "Expiry", "Checkout");
        String inBackup = post("/orders", "");
        String paidAfterBackup = post("/orders", "");
        for (String task : Arrays.asList("order/sweep", taskOf(inBackup), taskOf(paidAfterBackup))) {
            awaitTask(xcron, task);
        }
        command(nodes, "backup", "backup.jsonl");
        assertEquals("paid", pay(paidAfterBackup));
        String afterBackup = post("/orders", "");
        awaitTask(xcron, taskOf(afterBackup));
        Await.until("the outbox", () -> "0".equals(query("SELECT COUNT(*) FROM xcron_outbox")));

        // The shop also dies in the outage.
        nodes.kill(0);
        String inOutage = post("/orders", "");
        shop.destroyForcibly().waitFor();
        shop = serve(nodes.urls, "Expiry", "Checkout");
        String paidInOutage = post("/orders", "");
        assertEquals("paid", pay(paidInOutage));
        String notDue = post("/orders", "");
        assertEquals("3", query("SELECT COUNT(*) FROM xcron_outbox"));

        // The new cluster has other ports.
        startNode();
        command(nodes, "restore", "backup.jsonl", "--paused", "--replace", "--yes");
        shop.destroyForcibly().waitFor();

        // The test does not wait for the lease of the killed shop.
        query("UPDATE xcron_outbox SET next_try = 0");
        serve(nodes.urls, "Expiry", "Checkout");
        command(nodes, "resume", "--paused-by", "restore", "--yes");
        for (String order : Arrays.asList(inBackup, paidAfterBackup, inOutage, paidInOutage)) {
            runTaskOf(order);
        }
        query("UPDATE orders SET expires = expires - 1800 WHERE id <> '" + notDue + "'");
        assertEquals("ok 1 cancelled", ended("order/sweep", xcron.run("order/sweep")));

        awaitTask(xcron, taskOf(notDue));
        assertEquals(sorted(notDue), orders("unpaid"));
        assertEquals(Optional.empty(), xcron.query(taskOf(afterBackup)));
        assertEquals(sorted(inBackup, afterBackup, inOutage), orders("cancelled"));
        assertEquals(sorted(paidAfterBackup, paidInOutage), orders("paid"));
    }

    private static String taskOf(String order) {
        return "order/" + order + "/cancel";
    }

    private static String sorted(String... orders) {
        return Stream.of(orders).sorted().collect(Collectors.joining(","));
    }

    private String orders(String status) throws SQLException {
        return query("SELECT GROUP_CONCAT(id) FROM (SELECT id FROM orders WHERE status = '" + status + "' ORDER BY 1)");
    }

    private String pay(String order) throws IOException {
        return post("/orders/" + order + "/paid", "");
    }

    private long expiresOf(String order) throws SQLException {
        return Long.parseLong(query("SELECT expires FROM orders WHERE id = '" + order + "'"));
    }

    private void awaitTaskAtTheTimeOf(String order) throws Exception {
        Optional<Instant> expires = Optional.of(Instant.ofEpochSecond(expiresOf(order)));
        Await.until("the new time",
            () -> expires.equals(xcron.query(taskOf(order)).flatMap(XCronStoredTask::getNextRunTime)));
    }

    private void runTaskOf(String order) throws Exception {
        awaitTask(xcron, taskOf(order));
        assertEquals("ok ", ended(taskOf(order), xcron.runExtra(taskOf(order), null)));
    }

    private Process serveSettlement() throws Exception {
        Process worker = serve(nodes.urls, "Settlement");
        awaitTask(xcron, "pay/nightly");

        // The real schedule must not come between the runs of a test.
        xcron.pause("pay/nightly");
        xcron.pause("pay/monthly");
        return worker;
    }

    private void prepare(String guide, UnaryOperator<String> change) throws Exception {
        String page = DOCS + "guides/" + guide + ".md";
        List<String> sources = new ArrayList<>();
        Matcher link = Pattern.compile("examples/java/\\w+\\.java").matcher(read(page));
        while (link.find()) {
            sources.add(change.apply(read(DOCS + link.group())));
        }
        compile(sources);
        List<String> tables = blocksOf(page, "sql");
        if ("orders".equals(guide)) {
            createOutbox();
        }
        for (String table : tables.get(0).trim().split(";")) {
            query(table);
        }
    }

    private static String read(String file) throws IOException {
        return new String(Files.readAllBytes(Paths.get(file)), StandardCharsets.UTF_8);
    }

    private String post(String path, String text) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) URI.create(service + path).toURL().openConnection();
        connection.setRequestProperty("Content-Type", "text/csv");
        connection.setRequestProperty("Connection", "close");
        connection.setDoOutput(true);
        connection.getOutputStream().write(text.getBytes(StandardCharsets.UTF_8));
        boolean ok = connection.getResponseCode() == 200;
        try (InputStream in = ok ? connection.getInputStream() : connection.getErrorStream()) {
            return StreamUtils.copyToString(in, StandardCharsets.UTF_8);
        }
    }

    private String ended(String task, XCronStarted started) throws Exception {
        return ended(xcron, task, started);
    }
}
