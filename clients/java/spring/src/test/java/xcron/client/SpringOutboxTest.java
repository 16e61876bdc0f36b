package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertTrue;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.eclipse.jetty.server.Server;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.transaction.support.TransactionSynchronizationAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.StreamUtils;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;
import xcron.spring.XCronJob;
import xcron.spring.XCronJobs;

/** The outbox and the jobs of a Spring application, with two databases and a real server. */
public class SpringOutboxTest {
    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    private final int port = Nodes.freePort();
    private final Orders orders = new Orders();
    private final List<XCronOutbox> outboxes = new ArrayList<>();
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final Map<String, Object> properties = new HashMap<>();
    private Nodes nodes;
    private Server server;
    private DataSource first;
    private DataSource second;

    @Before
    public void prepare() throws Exception {
        nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1);
        first = databaseOf("first");
        second = databaseOf("second");
    }

    @After
    public void stop() throws Exception {
        orders.mayEnd.countDown();
        if (server != null) {
            server.stop();
        }
        context.close();
        outboxes.forEach(XCronOutbox::close);
        if (nodes != null) {
            nodes.close();
        }
    }

    @Test
    public void eachDatabaseHasAnOutboxAlsoBehindARouter() throws Exception {
        start(first, second);

        schedule(first, "a");
        schedule(second, "b");
        schedule(routerTo(second), "c");

        awaitTasks("a", "b", "c");
    }

    @Test
    public void aDatabaseThatNoOutboxReadsIsReported() throws Exception {
        start(first);

        schedule(routerTo(second), "a");

        Await.until("the problem", () -> outboxes.get(0).getProblem().orElse("")
            .matches("No relay has seen the rows that were written to jdbc:sqlite:.*/second\\. .*"));
    }

    @Test
    public void aRowFromAfterTheCommitIsKeptAlsoWithoutAutocommit() throws Exception {
        DataSource manual = new DriverManagerDataSource(((DriverManagerDataSource) first).getUrl()) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection connection = super.getConnection();
                connection.setAutoCommit(false);
                return connection;
            }
        };
        start(manual);
        XCronJobs jobs = context.getBean(XCronJobs.class);

        inTransaction(manual, () -> TransactionSynchronizationManager.registerSynchronization(
            new TransactionSynchronizationAdapter() {
                @Override
                public void afterCommit() {
                    jobs.scheduleInTransaction(jobs.after("a", Duration.ofHours(1), "cancel").build());
                }

                @Override
                public void afterCompletion(int status) {
                    jobs.scheduleInTransaction(jobs.after("b", Duration.ofHours(1), "cancel").build());
                }
            }));

        awaitTasks("a", "b");
    }

    @Test
    public void theMainDatabaseKeepsItsOutboxBesideABeanForAnotherOne() throws Exception {
        properties.put("xcron.outbox", "true");
        context.getBeanFactory().registerSingleton("dataSource", first);
        start(second);

        schedule(first, "a");
        schedule(second, "b");

        awaitTasks("a", "b");
        assertEquals(second, context.getBean(XCronOutbox.class).getDatabase());
    }

    @Test
    public void aDatabaseThatHangsIsLeftOutAndOnlyASignedRequestAsksIt() throws Exception {
        Semaphore answers = new Semaphore(0);
        start(first, new DelegatingDataSource(second) {
            @Override
            public Connection getConnection() throws SQLException {
                answers.acquireUninterruptibly();
                return super.getConnection();
            }
        });
        orders.mayEnd.countDown();
        HttpURLConnection forged = call("a", null);
        forged.getOutputStream().write(' ');
        assertEquals(401, forged.getResponseCode());
        assertFalse(outboxes.get(0).getProblem().isPresent());

        assertEquals(500, call("a", null).getResponseCode());
        assertEquals(200, call("a", null).getResponseCode());

        assertTrue(outboxes.get(0).getProblem().get().contains("does not respond"));
        answers.release(1_000_000);
        Await.until("the database", () -> !outboxes.get(0).getProblem().isPresent());
    }

    @Test
    public void sqlServerGetsNumbersAsParameters() {
        OutboxSql sql = new OutboxSql(OutboxSql.Dialect.SQL_SERVER, 7);
        List<Object> values = new ArrayList<>(Collections.singleton("why"));

        String text = sql.bind(sql.refuse(Arrays.asList(1L, 2L, 3L), 9), values);

        assertTrue(text, text.endsWith("error = ?, claim = NULL, next_try = ? WHERE id IN (?,?,?,?) AND claim = ?"));
        assertEquals("[why, 9, 1, 2, 3, 3, 7]", values.toString());
    }

    @Test
    public void anOutboxNamesTheStepThatItCannotDo() throws Exception {
        new JdbcTemplate(first)
            .execute("CREATE TRIGGER t BEFORE DELETE ON xcron_outbox BEGIN SELECT RAISE(FAIL, 'no'); END");

        start(first);

        Await.until("the problem", () -> outboxes.get(0).getProblem().orElse("").contains("cannot remove rows: "));
    }

    @Test
    public void aCallbackThatOvertakesItsDeleteReachesNoJob() throws Exception {
        start(first, second);
        new JdbcTemplate(second).update(
            "INSERT INTO xcron_outbox (name, created, claim, next_try) VALUES ('a', 0, 1, ?)",
            System.currentTimeMillis() + Duration.ofMinutes(30).toMillis());

        HttpURLConnection refused = call("a", null);

        assertEquals(500, refused.getResponseCode());
        assertTrue(StreamUtils.copyToString(refused.getErrorStream(), StandardCharsets.UTF_8).contains("has a delete"));
        assertFalse(orders.hasBegun);
        orders.mayEnd.countDown();
        assertEquals(200, call("b", null).getResponseCode());
    }

    @Test
    public void theResponseOfAJobStaysOpenForAFewSeconds() throws Exception {
        start(first);
        nodes.kill(0);
        long start = System.nanoTime();

        HttpURLConnection accepted = call("a", "token");

        assertEquals(202, accepted.getResponseCode());
        assertEquals(-1, accepted.getInputStream().read());
        assertTrue(System.nanoTime() - start > Duration.ofSeconds(4).toNanos());
    }

    @Test
    public void theStatementsForSqlServerAreThoseThatItsParserHasAccepted() throws Exception {
        assertStatements(OutboxSql.Dialect.SQL_SERVER, "outbox-sqlserver.sql");
    }

    @Test
    public void theStatementsForMySqlAreThoseWhoseReadsAreCountedInDotNet() throws Exception {
        assertStatements(OutboxSql.Dialect.MY_SQL, "outbox-mysql.sql");
    }

    private static void assertStatements(OutboxSql.Dialect dialect, String file) throws Exception {
        OutboxSql sql = new OutboxSql(dialect, 7);
        List<Long> ids = Arrays.asList(1L, 2L);
        List<String> accepted = Files.readAllLines(Paths.get("../../../XCron.Client.Tests", file));

        assertEquals(
            accepted.stream().map(line -> line.replace("@p1, #1000", "?, ?").replace("@p0", "?"))
                .collect(Collectors.toList()),
            Arrays.asList(OutboxSql.insertProof(1000), OutboxSql.FIND_BY_NAME, sql.findNew(1000), sql.findRefused(1000),
                sql.claim(ids, 1000), sql.readBack(ids), sql.remove(ids), sql.putBack(ids, 1000),
                sql.refuse(ids.subList(0, 1), 1000), sql.count(), sql.firstRefused(), OutboxSql.INSERT));
    }

    private static DataSource routerTo(DataSource target) {
        AbstractRoutingDataSource router = new AbstractRoutingDataSource() {
            @Override
            protected Object determineCurrentLookupKey() {
                return "target";
            }
        };
        router.setTargetDataSources(Collections.singletonMap("target", target));
        router.afterPropertiesSet();
        return router;
    }

    private static void inTransaction(DataSource database, Runnable work) {
        new TransactionTemplate(new DataSourceTransactionManager(database)).execute(transaction -> {
            work.run();
            return null;
        });
    }

    private DataSource databaseOf(String name) throws IOException {
        DataSource database = new DriverManagerDataSource(
            "jdbc:sqlite:" + folder.getRoot() + "/" + name + "?journal_mode=WAL&busy_timeout=60000");
        String table = PageFixture.blocksOf(PageFixture.DOCS + "guides/outbox.md", "sql").get(2);
        Arrays.stream(table.trim().split(";")).forEach(new JdbcTemplate(database)::execute);
        return database;
    }

    private void start(DataSource... databases) throws Exception {
        XCronOptions options =
            nodes.options().callbackUrl("http://127.0.0.1:" + port).shutdownTimeout(Duration.ofSeconds(1)).build();
        properties.put("xcron.set", "shop");
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.getBeanFactory().registerSingleton("options", options);
        context.getBeanFactory().registerSingleton("orders", orders);
        for (DataSource database : databases) {
            outboxes.add(0, new XCronOutbox(options, database));
            context.getBeanFactory().registerSingleton("outbox" + outboxes.size(), outboxes.get(0));
        }
        context.register(SpringTest.Enabled.class);
        context.refresh();
        AnnotationConfigWebApplicationContext web = new AnnotationConfigWebApplicationContext();
        web.setParent(context);
        web.register(SpringTest.AllPaths.class);
        server = Host.serve(web, port, "/");
    }

    private void schedule(DataSource database, String name) {
        XCronJobs jobs = context.getBean(XCronJobs.class);
        inTransaction(
            database, () -> jobs.scheduleInTransaction(jobs.after(name, Duration.ofHours(1), "cancel").build()));
    }

    private void awaitTasks(String... names) throws Exception {
        XCronClient xcron = context.getBean(XCronClient.class);
        Await.until("the tasks", () -> Arrays.stream(names).allMatch(name -> xcron.query(name).isPresent()));
    }

    private HttpURLConnection call(String task, String token) throws IOException {
        XCronTestCall call = XCronTestCall.of(XCronTask.after(task, Duration.ZERO, "/").build());
        String url = "http://127.0.0.1:" + port + "/xcron/jobs/cancel";
        HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
        Nodes.headersWithToken(call, Nodes.SECRET, url, token).forEach(connection::setRequestProperty);
        connection.setDoOutput(true);
        connection.getOutputStream().write(call.getBody());
        return connection;
    }

    static class Orders {
        final CountDownLatch mayEnd = new CountDownLatch(1);
        volatile boolean hasBegun;

        @XCronJob(name = "cancel")
        public void cancel() throws InterruptedException {
            hasBegun = true;
            mayEnd.await();
        }
    }
}
