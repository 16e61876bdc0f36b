package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertTrue;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;

/** The outbox with the table of its guide on SQLite, beside a real server. */
public class OutboxTest {
    private static final Duration HOUR = Duration.ofHours(1);

    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    private final List<XCronOutbox> outboxes = new ArrayList<>();
    private Nodes nodes;
    private XCronClient xcron;
    private DataSource database;
    private JdbcTemplate db;

    @Before
    public void start() throws Exception {
        nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1);
        xcron = XCronClient.create(nodes.options().build());
        database = startDatabase();
        db = new JdbcTemplate(database);
        String table = PageFixture.blocksOf(PageFixture.DOCS + "guides/outbox.md", "sql").get(tableInGuide());
        Arrays.stream(table.trim().split(";")).forEach(db::execute);
    }

    @After
    public void stop() throws Exception {
        outboxes.forEach(XCronOutbox::close);
        if (nodes != null) {
            nodes.close();
        }
    }

    @Test
    public void aCommitMakesTheTaskWithTheTimeOfItsInsertAndARollbackMakesNone() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        Instant before = Instant.now();
        schedule(outbox, XCronTask.at("late", before.minus(HOUR), "/a"),
            task("kept").body(Collections.singletonMap("订单🧾", new BigDecimal("1.50"))));
        Instant after = Instant.now();
        try (Connection transaction = begin()) {
            outbox.schedule(transaction, task("undone").build());
            transaction.rollback();
        }

        outbox.start();
        awaitRows();

        assertEquals(Arrays.asList("kept", "late"), names());
        Instant inserted = xcron.query("kept").get().getNextRunTime().get().minus(HOUR);
        assertTrue(inserted.toString(), !inserted.isBefore(before) && inserted.isBefore(after.plusSeconds(1)));
        assertEquals("1.50", xcron.query("kept").get().getJson().at("/callback/body/订单🧾").toString());
    }

    @Test
    public void theRowsOfANameKeepTheirOrderWithTwoInstances() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        try (Connection transaction = begin()) {
            for (int number = 0; number < 300; number++) {
                String name = "line/" + number;
                outbox.schedule(transaction, task(name).build());
                outbox.delete(transaction, name);
                outbox.schedule(transaction, XCronTask.after(name, HOUR, "/second").build());
                if (number % 2 == 0) {
                    outbox.delete(transaction, name);
                } else {
                    outbox.schedule(transaction, XCronTask.after(name, HOUR, "/last").replace(true).build());
                }
            }
            transaction.commit();
        }

        outbox.start();
        outboxOf(nodes.options()).start();
        awaitRows();

        assertEquals(Collections.nCopies(150, "http://127.0.0.1:9/last"),
            xcron.list(XCronTaskFilter.builder().build()).map(XCronStoredTask::getUrl).collect(Collectors.toList()));
    }

    @Test
    public void aRefusedRowStaysWithItsErrorAndHoldsBackOnlyItsName() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        schedule(outbox, task("queue").queue("later"), XCronTask.after("job", HOUR, "nobody/has"),
            task("room").text(String.join("", Collections.nCopies(300_000, "x"))));
        db.update("INSERT INTO xcron_outbox (name, task, created) VALUES ('json', '[]', 0)");
        schedule(outbox, XCronTask.after("queue", HOUR, "/b").replace(true), task("fine"));

        outbox.start();
        Await.until("the problem", () -> outbox.getProblem().orElse("").contains("refused 4, such as row 1, queue"));
        awaitRows("queue", "job", "room", "json", "queue");
        assertEquals(Arrays.asList("fine"), names());

        xcron.setQueue(XCronQueue.named("later").build());
        db.update("UPDATE xcron_outbox SET next_try = 0");
        awaitRows("job", "room", "json");
        assertTrue(xcron.query("queue").get().getUrl().endsWith("/b"));
    }

    @Test
    public void rowsWaitThroughAnOutageAndOneThatIsSentTwiceMakesOneTask() throws Exception {
        XCronOutbox cutOff =
            outboxOf(XCronOptions.servers("http://127.0.0.1:" + Nodes.freePort()).timeout(Duration.ofSeconds(1)));
        schedule(cutOff, task("once").replace(true));
        cutOff.start();
        Await.until("the problem", () -> cutOff.getProblem().orElse("").contains("cannot be sent"));
        cutOff.close();
        assertEquals(1, cutOff.getRows());
        db.update("INSERT INTO xcron_outbox (name, task, created) SELECT name, task, created FROM xcron_outbox");
        db.update("UPDATE xcron_outbox SET next_try = 0");

        outboxOf(nodes.options()).start();
        awaitRows();

        assertEquals(Arrays.asList("once"), names());
    }

    @Test
    public void theRowOfAnotherPassIsLeftToItUntilItsLeaseHasEnded() throws Exception {
        schedule(outboxOf(nodes.options()), task("held"), task("held"));
        try (Connection connection = database.getConnection()) {
            OutboxTable dead = new OutboxTable(connection);
            long id = dead.claim(false, null).get(0).id;

            assertEquals(0, new OutboxTable(connection).claim(false, null).size());
            db.update("UPDATE xcron_outbox SET next_try = next_try - 30000");
            assertEquals(id, new OutboxTable(connection).claim(false, null).get(0).id);
            dead.remove(Collections.singletonList(id));
        }

        awaitRows("held", "held");
    }

    @Test
    public void aLateCreateIsNotSentIfItsTaskWasDeletedOrWasMovedInTime() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        Instant due = Instant.now().minus(HOUR);
        schedule(outbox, XCronTask.at("moved", due, "/a"),
            XCronTask.after("moved", HOUR.multipliedBy(3), "/a").replace(true), XCronTask.at("paid", due, "/a"));
        delete(outbox, "paid");
        db.update("UPDATE xcron_outbox SET created = created - 7200000");

        outbox.start();
        awaitRows();

        assertEquals(Arrays.asList("moved"), names());
        assertEquals(0, xcron.listRuns(XCronRunFilter.builder().build()).count());
        assertEquals(0, xcron.listHistory(XCronRunFilter.builder().build()).count());
    }

    @Test
    public void aSecondScheduleOfANameHasTheResultOfADirectCall() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        schedule(outbox, task("same"), task("shorter"), task("other"), XCronTask.cron("cron", "0 1 * * *", "/a"));
        db.update("UPDATE xcron_outbox SET created = created - 2000");
        Instant before = Instant.now();
        schedule(outbox, task("same"), XCronTask.after("shorter", HOUR.dividedBy(2), "/a"),
            XCronTask.after("other", HOUR, "/b"), XCronTask.cron("cron", "0 2 * * *", "/a"));

        outbox.start();
        Await.until("the problem", () -> outbox.getProblem().orElse("").contains("refused 2"));
        awaitRows("shorter", "other");
        assertTrue(xcron.query("same").get().getNextRunTime().get().minus(HOUR).isBefore(before));
        assertEquals("0 2 * * *", xcron.query("cron").get().getJson().path("format").asText());

        // A refused row holds up no delete, and is not sent when its name is free.
        delete(outbox, "shorter");
        xcron.delete("other");
        awaitRows("other");
        db.update("UPDATE xcron_outbox SET next_try = 0");
        schedule(outbox, XCronTask.after("other", HOUR, "/c"));
        awaitRows("other");
        assertEquals(Arrays.asList("cron", "other", "same"), names());
        assertTrue(xcron.query("other").get().getUrl().endsWith("/c"));
    }

    @Test
    public void longAfterItsTaskHasRunARowIsARepeatAndANewDelayIsRefused() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        XCronTask.Builder remind = XCronTask.after("remind", Duration.ZERO, "/a").maxAttempts(1);
        schedule(outbox, remind);
        db.update("UPDATE xcron_outbox SET created = created - 18000000");
        db.execute("CREATE TABLE sent AS SELECT * FROM xcron_outbox");
        outbox.start();
        awaitRows();
        Await.until("the end", () -> "failed".equals(xcron.query("remind").get().getJson().path("state").asText()));
        String id = xcron.query("remind").get().getId();

        // A relay has died before it could remove the row.
        db.update("INSERT INTO xcron_outbox (name, task, created) SELECT name, task, created FROM sent");
        db.execute("DROP TABLE sent");
        awaitRows();
        schedule(outbox, remind, task("next"));

        Await.until("the problem", () -> outbox.getProblem().orElse("").contains("refused 1"));
        awaitRows("remind");
        assertEquals(id, xcron.query("remind").get().getId());
    }

    @Test
    public void theRowOfAnInstanceWithoutAUrlIsSentOnlyByItsOwnApplication() throws Exception {
        schedule(new XCronOutbox(nodes.options().build(), database, "shop"), task("own"));
        XCronOutbox other = outboxOf(nodes.options());
        schedule(other, task("other"));
        other.start();
        awaitRows("own");

        outboxes.add(new XCronOutbox(nodes.options().callbackUrl("http://127.0.0.1:8").build(), database, "shop"));
        outboxes.forEach(XCronOutbox::start);
        awaitRows();

        assertEquals("http://127.0.0.1:8/a", xcron.query("own").get().getUrl());
    }

    @Test
    public void anySequenceOfCallsEndsAsWithDirectCallsAndARefusalIsReported() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options()).start();
        XCronClient direct = XCronClient.create(nodes.options().callbackUrl("http://127.0.0.1:9").build());
        Random random = new Random(tableInGuide());
        int[] refusals = new int[30];
        for (int call = 0; call < 200; call++) {
            int number = random.nextInt(refusals.length);
            Duration delay = HOUR.multipliedBy(1 + random.nextInt(2)).plusSeconds(random.nextInt(2));
            int kind = random.nextInt(6);
            if (kind == 0) {
                delete(outbox, "outbox/" + number);
                direct.delete("direct/" + number);
                refusals[number] = 0;
                continue;
            }
            schedule(outbox, XCronTask.after("outbox/" + number, delay, "/a").replace(kind == 1));
            try {
                direct.schedule(XCronTask.after("direct/" + number, delay, "/a").replace(kind == 1).build());
            } catch (XCronException refused) {
                refusals[number]++;
            }
        }

        Await.until("the rows", () -> db.queryForList("SELECT id FROM xcron_outbox WHERE error IS NULL").isEmpty());
        List<String> reported = db.queryForList("SELECT name FROM xcron_outbox", String.class);
        for (int number = 0; number < refusals.length; number++) {
            assertEquals(hoursUntil("direct/" + number), hoursUntil("outbox/" + number));
            assertEquals(refusals[number], Collections.frequency(reported, "outbox/" + number));
        }
    }

    @Test
    public void aNewTimeWinsOverARunThatHasOvertakenIt() throws Exception {
        XCronOutbox outbox = outboxOf(nodes.options());
        schedule(outbox, task("moved").replace(true));
        db.update("UPDATE xcron_outbox SET created = created - 9000, next_try = created + 1000000");
        xcron.schedule(XCronTask.after("moved", Duration.ZERO, "http://127.0.0.1:" + Nodes.freePort())
            .retryFor(HOUR).build());
        Await.until("the retry", () -> xcron.query("moved").get().getJson().has("next_attempt_time"));
        outbox.start();

        assertTrue(XCronOutbox.findObjection(outboxes, "moved", Instant.now()).get().contains("a new time"));
        assertEquals(Optional.empty(), XCronOutbox.findObjection(outboxes, "moved", Instant.now().minus(HOUR)));
        db.update("UPDATE xcron_outbox SET next_try = 0");
        awaitRows();
        assertEquals(Optional.of(1L), hoursUntil("moved"));
    }

    /** On PostgreSQL, one tenant shares the main table, and one has its own. On MySQL, a schema is a database. */
    void checkTenants(boolean isPostgres) throws Exception {
        db.execute("CREATE SCHEMA sharing");
        db.execute("CREATE SCHEMA own");
        db.execute("CREATE TABLE own.xcron_outbox (LIKE xcron_outbox" + (isPostgres ? " INCLUDING ALL)" : ")"));
        XCronOutbox outbox = outboxOf(nodes.options()).start();
        for (String schema : Arrays.asList(isPostgres ? "sharing" : "test", "own")) {
            try (Connection transaction = begin(); Statement path = transaction.createStatement()) {
                path.execute(isPostgres ? "SET search_path = " + schema + ", public" : "USE " + schema);
                outbox.schedule(transaction, task(schema).build());
                transaction.commit();
            }
        }
        Await.until("the problem", () -> outbox.getProblem().orElse("").matches("No relay [^,]*own.?\\. .*"));

        SimpleDriverDataSource main = (SimpleDriverDataSource) database;
        String url = isPostgres ? main.getUrl() + "&currentSchema=own" : main.getUrl().replace("/test", "/own");
        database = new SimpleDriverDataSource(main.getDriver(), url);
        outboxOf(nodes.options()).start();
        Await.until("the tasks", () -> names().size() == 2 && !outbox.getProblem().isPresent());
    }

    DataSource startDatabase() throws Exception {
        return new DriverManagerDataSource(
            "jdbc:sqlite:" + folder.getRoot() + "/db?journal_mode=WAL&busy_timeout=60000");
    }

    int tableInGuide() {
        return 2;
    }

    private static XCronTask.Builder task(String name) {
        return XCronTask.after(name, HOUR, "/a");
    }

    private XCronOutbox outboxOf(XCronOptions.Builder options) {
        outboxes.add(0, new XCronOutbox(options.callbackUrl("http://127.0.0.1:9").build(), database));
        return outboxes.get(0);
    }

    private Connection begin() throws SQLException {
        Connection connection = database.getConnection();
        connection.setAutoCommit(false);
        return connection;
    }

    private void schedule(XCronOutbox outbox, XCronTask.Builder... tasks) throws SQLException {
        try (Connection transaction = begin()) {
            for (XCronTask.Builder task : tasks) {
                outbox.schedule(transaction, task.build());
            }
            transaction.commit();
        }
    }

    private void delete(XCronOutbox outbox, String name) throws SQLException {
        try (Connection transaction = begin()) {
            outbox.delete(transaction, name);
            transaction.commit();
        }
    }

    private Optional<Long> hoursUntil(String name) {
        return xcron.query(name).flatMap(XCronStoredTask::getNextRunTime)
            .map(time -> Duration.between(Instant.now(), time).plusMinutes(30).toHours());
    }

    private List<String> names() {
        return xcron.list(XCronTaskFilter.builder().build()).map(XCronStoredTask::getName).sorted()
            .collect(Collectors.toList());
    }

    private void awaitRows(String... names) throws Exception {
        Await.until("the rows " + Arrays.asList(names), () ->
            db.queryForList("SELECT name FROM xcron_outbox ORDER BY id", String.class).equals(Arrays.asList(names)));
    }
}
