package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertTrue;
import static org.junit.Assume.assumeTrue;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.After;
import org.junit.Before;
import org.junit.Test;

/** The files and programs of the three guides, as they stand there but for the port, with SQLite as the database. */
public class GuidesTest extends PageFixture {
    private static final int MERCHANTS = 3000;

    private final String port = Integer.toString(Nodes.freePort());
    private final String service = "http://127.0.0.1:" + port;
    private Nodes nodes;
    private XCronClient xcron;
    private Map<String, String> environment;

    @Before
    public void startNode() throws Exception {
        assumeTrue("the class path has no driver for SQLite", CLASS_PATH.contains("sqlite"));
        nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1);
        xcron = XCronClient.create(nodes.options().build());
        environment = environmentOf(nodes);
        environment.put("BIND", "127.0.0.1");
        environment.put("SHOP_URL", service);
        environment.put("PAY_URL", service);
        environment.put("DATABASE_URL", "jdbc:sqlite:" + folder.getRoot() + "/db?journal_mode=WAL&busy_timeout=60000");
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
            assertEquals(codeOf("../../docs/guides/" + guide + ".md"), codeOf("../../docs/zh/guides/" + guide + ".md"));
        }
    }

    @Test
    public void theSettlementBooksEachBatchOnceThroughAKilledWorkerAndARepetition() throws Exception {
        prepareSettlement();
        query("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < " + 2 * MERCHANTS + ")"
            + " INSERT INTO payments SELECT i, i % " + MERCHANTS + ", 1000, '2026-05-31' FROM n");

        // The test does not wait a minute for the silence. The attempts of an extra run must outlast the restart.
        ObjectNode faster = ApiValues.object().put("name", "pay/nightly");
        faster.putObject("async").put("heartbeat", 3);
        faster.putObject("retry").put("max_attempts", 100).put("min_backoff", 0.5).put("max_backoff", 1);
        new Servers(nodes.options().build()).call("updateTask", faster, true);

        // The worker's 101st batch takes until it is killed.
        query("CREATE TRIGGER slow BEFORE INSERT ON ledger WHEN (SELECT COUNT(*) FROM ledger) = 100 BEGIN"
            + " SELECT COUNT(*) FROM payments a, payments b, payments c WHERE a.cents + b.cents + c.cents = 0; END");
        Process worker = serve("Settlement.java", "/nightly");
        Instant night = OffsetDateTime.parse("2026-06-01T01:00:00+08:00").toInstant();
        String runId = xcron.run("pay/nightly", night).getRunId();
        Await.until("100 batches", () -> "100".equals(query("SELECT COUNT(*) FROM ledger")));
        worker.destroyForcibly().waitFor();
        query("DROP TRIGGER slow");
        serve("Settlement.java", "/nightly");

        assertEquals("ok 2026-05-31: 6000000 cents paid, 6000000 booked", ended("pay/reconcile", null));
        assertEquals("ok payout for 2026-05-31: 6000000 cents", ended("pay/nightly", xcron.repeatRun(runId)));
        assertEquals("ok fee for 2026-05: -36000 cents", ended("pay/monthly", xcron.run("pay/monthly", night)));
        assertEquals(
            MERCHANTS + " 2000 2000 " + runId,
            query("SELECT COUNT(*) || ' ' || MIN(cents) || ' ' || MAX(cents) || ' ' || GROUP_CONCAT(DISTINCT run_id)"
                + " FROM ledger WHERE kind = 'payout'"));
    }

    @Test
    public void aNightBooksOnlyItsDayAndLeavesOutWhatWasBookedByHand() throws Exception {
        prepareSettlement();
        query("INSERT INTO payments VALUES (1, 7, 100, '2026-06-01'), (2, 8, 20, '2026-06-01'),"
            + " (3, 8, 3, '2026-05-31'), (4, 8, 4, '2026-06-02')");
        query("INSERT INTO ledger VALUES ('payout', '2026-06-01', 7, 100, 'by hand')");
        serve("Settlement.java", "/nightly");

        XCronStarted night = xcron.run("pay/nightly", OffsetDateTime.parse("2026-06-02T01:00:00+08:00").toInstant());

        assertEquals("ok payout for 2026-06-01: 120 cents", ended("pay/nightly", night));
        assertEquals("ok 2026-06-01: 120 cents paid, 120 booked", ended("pay/reconcile", null));
        assertEquals("8", query("SELECT GROUP_CONCAT(merchant) FROM ledger WHERE run_id <> 'by hand'"));
    }

    @Test
    public void theNewestPriceWinsAndTheFileCanBeScheduledAgain() throws Exception {
        prepare("prices", "Prices.java");
        query("INSERT INTO items (id, cents) VALUES (42, 1), (43, 1)");
        String file = blocksOf("../../docs/guides/prices.md", "csv").get(0).replace("2030", "2130");
        write("prices.csv", "\uFEFF" + file.replace("4900", "490").replace("\n", "\r\n").replace(',', ';'));
        assertEquals(0, launch("Prices.java", "prices.csv").waitFor());
        write("prices.csv", file + "44,5,2001-01-01T00:00:00Z\n");
        assertEquals(1, launch("Prices.java", "prices.csv").waitFor());
        assertTrue(output(), output().contains("3 scheduled, 1 refused"));
        serve("Prices.java", "/price");

        // Each task runs for a past time in the order of its own, and the end of the sale comes first.
        List<XCronStoredTask> tasks = xcron.list(XCronTaskFilter.builder().build())
            .sorted(Comparator.comparing(XCronStoredTask::getName).reversed()).collect(Collectors.toList());
        for (XCronStoredTask task : tasks) {
            Instant time = task.getNextRunTime().get().minus(Duration.ofDays(50_000));
            assertEquals("ok ", ended(task.getName(), xcron.run(task.getName(), time)));
        }

        assertEquals("1990,4900", query("SELECT GROUP_CONCAT(cents) FROM items"));
    }

    @Test
    public void aWrongLineOfPricesIsNamedAndNothingIsScheduled() throws Exception {
        prepare("prices", "Prices.java");

        for (String wrong : Arrays.asList("43,-990", "42,1990")) {
            write("prices.csv", "42,990,2130-11-11T08:00:00+08:00\n" + wrong + ",2130-11-11T00:00:00Z\n");
            assertEquals(1, launch("Prices.java", "prices.csv").waitFor());
            assertTrue(output(), output().contains("line 2: " + (wrong.contains("-") ? "expected" : "an earlier")));
        }

        assertEquals(0, xcron.list(XCronTaskFilter.builder().build()).count());
    }

    @Test
    public void anOrderIsPaidOrCancelledButNeverBoth() throws Exception {
        prepare("orders", "Orders.java");
        serve("Orders.java", "/cancel");
        String late = post("/orders");
        String punctual = post("/orders");
        String racing = post("/orders");

        assertEquals("paid", post("/orders?paid=" + punctual));
        query("UPDATE orders SET status = 'paid' WHERE id = '" + racing + "'");
        for (String id : Arrays.asList(late, racing)) {
            assertEquals("ok ", ended("order/" + id + "/cancel", xcron.run("order/" + id + "/cancel")));
        }

        assertEquals("refund", post("/orders?paid=" + late));
        assertEquals(Optional.empty(), xcron.query("order/" + punctual + "/cancel"));
        assertEquals(late, query("SELECT GROUP_CONCAT(id) FROM orders WHERE status <> 'paid'"));
    }

    private void prepareSettlement() throws Exception {
        prepare("settlement", "Settlement.java");
        write("settlement.toml", blocksOf("../../docs/guides/settlement.md", "toml").get(0));
        List<String> apply = new ArrayList<>(nodes.program);
        apply.addAll(Arrays.asList("apply", "settlement.toml", "--yes", "--url", nodes.urls.get(0)));
        assertEquals(0, start(apply, environment).waitFor());

        // The real schedule must not come between the runs of a test.
        xcron.pause("pay/nightly");
        xcron.pause("pay/monthly");
    }

    private void prepare(String guide, String program) throws Exception {
        String page = "../../docs/guides/" + guide + ".md";
        write(program, blocksOf(page, "java").get(0).replace("9001", port));
        for (String table : blocksOf(page, "sql").get(0).trim().split(";")) {
            query(table);
        }
    }

    private void write(String file, String text) throws IOException {
        Files.write(folder.getRoot().toPath().resolve(file), text.getBytes(StandardCharsets.UTF_8));
    }

    private Process launch(String... arguments) throws IOException {
        return start(CLASS_PATH, environment, arguments);
    }

    private Process serve(String program, String path) throws Exception {
        Process process = launch(program);
        Await.until(program, () -> Nodes.statusOf("POST", service + path) == 401 || !process.isAlive());
        assertTrue(output(), process.isAlive());
        return process;
    }

    private String post(String path) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) URI.create(service + path).toURL().openConnection();
        connection.setRequestMethod("POST");
        try (InputStream in = connection.getInputStream()) {
            return new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8)).readLine();
        }
    }

    /** Waits for the end of this run, or of any with null. */
    private String ended(String task, XCronStarted started) throws Exception {
        return await(xcron, task, run -> run.getEndTime().isPresent()
            && (started == null || run.getId().equals(Optional.of(started.getRunId()))));
    }

    /** Returns the first value of the result, or null. */
    private String query(String sql) throws SQLException {
        try (Connection db = DriverManager.getConnection(environment.get("DATABASE_URL"));
            Statement statement = db.createStatement()) {
            ResultSet rows = statement.execute(sql) ? statement.getResultSet() : null;
            return rows != null && rows.next() ? rows.getString(1) : null;
        }
    }
}
