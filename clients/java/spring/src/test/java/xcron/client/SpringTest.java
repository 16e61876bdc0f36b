package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.logging.Logger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.eclipse.jetty.server.Server;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.config.BeanFactoryPostProcessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.context.event.SimpleApplicationEventMulticaster;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.io.support.PropertiesLoaderUtils;
import org.springframework.core.io.support.SpringFactoriesLoader;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.StreamUtils;
import org.springframework.web.bind.annotation.RequestMapping;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.context.support.AnnotationConfigWebApplicationContext;
import org.springframework.web.servlet.config.annotation.EnableWebMvc;
import xcron.spring.EnableXCron;
import xcron.spring.XCronAutoConfiguration;
import xcron.spring.XCronJob;
import xcron.spring.XCronJobs;

/** Contexts in this process, with a fake in the place of the servers. */
public class SpringTest {
    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    private final Map<String, Object> properties = new HashMap<>();
    private final List<AnnotationConfigApplicationContext> contexts = new ArrayList<>();
    private final int port = Nodes.freePort();
    private final List<Server> servers = new ArrayList<>();

    @Before
    public void setProperties() {
        properties.put("spring.application.name", "shop");
        properties.put("xcron.servers[0]", "http://127.0.0.1:" + Nodes.freePort());
        properties.put("xcron.callback-url", "http://127.0.0.1:" + port + "/shop");
        properties.put("xcron.signing-secrets", Nodes.SECRET);
        properties.put("DATABASE_URL", "jdbc:sqlite:" + folder.getRoot() + "/db");
    }

    @After
    public void stop() throws Exception {
        for (Server server : servers) {
            server.stop();
        }
        contexts.forEach(AnnotationConfigApplicationContext::close);
    }

    @Test
    public void theOptionsBecomeTheFieldsOfTheTasks() throws Exception {
        properties.put("pay.zone", "Asia/Shanghai");
        AnnotationConfigApplicationContext context = start(Enabled.class, Fake.class, Options.class);

        Map<String, XCronTask> tasks = declared(context).getTasks();
        assertFields("{'type':1,'format':'0 1 * * *','name':'pay/settle','title':'日结','timezone':'Asia/Shanghai',"
            + "'async':{'timeout':5400,'heartbeat':20},'queue':'bank','deadline':86400,"
            + "'retry':{'max_attempts':3,'min_backoff':0.5,'max_backoff':60},'calendar':'cn','day_off':'next',"
            + "'working_days':[-1],'done_within':18000,'in_order':true,'needs':['pay/a'],'keep_runs':400,"
            + "'overlap':'skip','misfire':'skip','only_latest':true,'renamed_from':'pay/old'}",
            tasks.get("pay/settle"));
        assertFields("{'type':1,'format':'@manual','name':'pay/a','retry':{'max_attempts':30,'min_backoff':10},"
            + "'async':{'timeout':7200,'heartbeat':60}}", tasks.get("pay/a"));
        assertEquals("{\"fee\": 0.50}", new String(XCronTestCall.of(tasks.get("pay/settle")).getBody(), "UTF-8"));
        assertEquals("bank", context.getBean(XCronClient.class).listQueues().get(0).getQueue().getName());

        XCronTask once = context.getBean(XCronJobs.class).after("once", Duration.ZERO, "pay/settle").build();
        assertEquals("/xcron/jobs/pay/settle", once.getPath());
        assertFields("{'type':2,'format':'+0s','name':'once','title':'日结','queue':'bank','deadline':86400,"
            + "'async':{'timeout':5400,'heartbeat':20},"
            + "'retry':{'max_attempts':3,'min_backoff':0.5,'max_backoff':60}}", once);
        assertFields("{'type':2,'format':'+0s','name':'plain','async':{'timeout':7200,'heartbeat':60}}",
            context.getBean(XCronJobs.class).after("plain", Duration.ZERO, "pay/a").build());
        assertRefused("must be one of [pay/a, pay/settle]",
            () -> context.getBean(XCronJobs.class).after("once", Duration.ZERO, "pay/b"));
    }

    @Test
    public void bothKindsOfProxyCommitAndRollBack() throws Exception {
        AnnotationConfigApplicationContext root = serve(Host.Database.class, ByClass.class, ByInterface.class);
        JdbcTemplate db = root.getBean(JdbcTemplate.class);
        db.execute("CREATE TABLE ledger (cents INT)");
        assertTrue(AopUtils.isCglibProxy(root.getBean(ByClass.class)));
        assertTrue(AopUtils.isJdkDynamicProxy(root.getBean(Booking.class)));

        for (String job : Arrays.asList("class", "interface")) {
            assertEquals("200 booked", call(job, "{\"cents\": 5}"));
            String failure = call(job, "{\"cents\": -1}");
            assertTrue(failure, failure.startsWith("500 IOException: negative"));
        }

        assertEquals(Arrays.asList(5, 5), db.queryForList("SELECT cents FROM ledger", Integer.class));
    }

    @Test
    public void aJobGetsItsBodyAndOnlyWithASignature() throws Exception {
        serve(Bodies.class, Scoped.class, NeverNeeded.class);

        assertEquals("200 2026-06-01 1", call("a.b/day.json", "{\"day\": \"2026-06-01\"}"));
        assertEquals("200 a=é&b", call("text", "a=é&b"));
        assertEquals("422 {a=1}", call("map", "{\"a\": 1}"));
        assertEquals("200 ", call("scoped", "{}"));
        assertTrue(call("a.b/day.json", "{\"day\": []}x").startsWith("422 the body does not fit"));
        assertTrue(call("other", "{}").startsWith("404 this instance has no @XCronJob"));
        assertTrue(send("text", Collections.emptyMap(), new byte[1]).startsWith("401"));
        assertTrue(send("text", Collections.emptyMap(), new byte[(8 << 20) + 1]).startsWith("413"));
    }

    @Test
    public void aMistakeInAJobStopsTheStart() {
        assertRefused("Private.run of bean 'springTest.Private' must be public", Private.class);
        assertRefused("not static or final", Final.class);
        assertRefused("returns int; must return void, String or XCronOutcome", ReturnsNumber.class);
        assertRefused("at most an XCronRun and one body", TwoBodies.class);
        assertRefused("takes java.util.List<java.lang.Long>", GenericBody.class);
        assertRefused("must not be @Async", Asynchronous.class);
        assertRefused("must not be @Scheduled too", AlsoScheduled.class);
        assertRefused("is in no interface of the bean's proxy", Host.Database.class, Hidden.class);
        assertRefused("has the name class, and so has", Host.Database.class, ByClass.class, Configured.class);
        String[][] wrong = {
            {"name", "a//b", "name is 'a//b'"}, {"name", "a/..", "name is"}, {"name", "${none}", "'none'"},
            {"timeout", "5", "timeout is '5'; must be a duration"}, {"zone", "Mars", "Mars"},
            {"body", "7", "must be a JSON object"}, {"body", "{} x", "must be a JSON object"},
        };
        for (String[] option : wrong) {
            properties.put("job." + option[0], option[1]);
            assertRefused(option[2], Configured.class);
            properties.remove("job." + option[0]);
        }
    }

    @Test
    public void aMissingPropertyStopsTheStart() {
        for (String name : Arrays.asList("xcron.signing-secrets", "xcron.callback-url", "xcron.servers[0]")) {
            Object value = properties.remove(name);
            assertRefused(name.replace("[0]", "") + " is not set", Configured.class);
            properties.put(name, value);
        }
        properties.put("xcron.prune", "maybe");
        assertRefused("xcron.prune is 'maybe'", Configured.class);
        properties.remove("spring.application.name");
        assertRefused("xcron.set is not set", Configured.class);
    }

    @Test
    public void anApplicationWithoutJobsNeedsNoSecretAndOneThatIsSwitchedOffNeedsNothing() {
        properties.remove("xcron.signing-secrets");
        assertEquals(XCronDeclaration.State.PENDING, start(Enabled.class).getBean(XCronDeclaration.class).getState());

        properties.clear();
        properties.put("xcron.enabled", "false");
        AnnotationConfigApplicationContext off = start(Enabled.class, Fake.class, Configured.class);

        assertEquals("once", off.getBean(XCronJobs.class).after("once", Duration.ZERO, "class").build().getName());
        assertTrue(off.getBeansOfType(XCronDeclaration.class).isEmpty());
    }

    @Test
    public void switchedOffAJobIsCalledOnlyWithTheKeyFromTheLog() throws Exception {
        properties.put("xcron.enabled", "false");
        properties.remove("xcron.signing-secrets");
        List<String> logged = new CopyOnWriteArrayList<>();
        Logger log = Logger.getLogger("xcron.client");
        log.setFilter(line -> logged.add(line.getMessage()));
        try {
            serve(Bodies.class);
        } finally {
            log.setFilter(null);
        }
        Matcher header = Pattern.compile("curl .* -H '(\\S+): (\\S+)'").matcher(logged.toString());
        assertTrue(logged.toString(), header.find());
        Map<String, String> key = Collections.singletonMap(header.group(1), header.group(2));
        byte[] body = "{\"day\": \"2026-06-01\"}".getBytes(StandardCharsets.UTF_8);

        assertEquals("200 done 2026-06-01 1\n", send("a.b/day.json", key, body));
        Map<String, String> test = new HashMap<>(key);
        test.put("X-Xcron-Test", "true");
        assertTrue(send("a.b/day.json", test, body).startsWith("200 done The job did not run"));
        assertTrue(send("other", key, body).endsWith("[a.b/day.json, map, text]"));
        assertTrue(call("text", "signed").startsWith("404 xcron.enabled is false"));
    }

    @Test
    public void aJobServesItsFormerNameAlsoBehindAProxyThatAddsTheContextPath() throws Exception {
        properties.put("pay.zone", "UTC");
        properties.put("xcron.callback-url", "https://shop.test/api");
        serve(Options.class);
        properties.put("xcron.callback-url", "http://127.0.0.1:" + port + "/shop");
        XCronTestCall call = callOf("{}");

        Map<String, String> signed = call.getHeaders(Nodes.SECRET, "https://shop.test/api/xcron/jobs/pay/old");

        assertEquals("200 ", send("pay/old", signed, call.getBody()));
        assertTrue(send("pay/a", signed, call.getBody()).startsWith("401"));
    }

    @Test
    public void aTestReachesOnlyAJobThatAcceptsTests() throws Exception {
        Tried jobs = serve(Tried.class).getBean(Tried.class);

        assertEquals("200 " + XCronCallbacks.TEST_ANSWER, test("plain"));
        assertEquals("200 " + XCronCallbacks.TEST_ANSWER, test("former"));
        assertEquals(0, jobs.calls.size());
        assertEquals("200 test true", test("tried"));
        assertEquals("200 shop", test("~check"));
    }

    @Test
    public void onePropertyAcceptsTheStandardSignatureAlone() throws Exception {
        properties.put("xcron.require-full-signature", "false");
        serve(Tried.class);
        XCronTestCall call = callOf("{}");

        assertEquals("200 test false", send("plain", call.getHeaders(Nodes.SECRET), call.getBody()));
    }

    @Test
    public void theOutboxJoinsTheTransactionAndNeedsOne() throws Exception {
        properties.put("xcron.outbox", "true");
        properties.put("xcron.enabled", "false");
        AnnotationConfigApplicationContext context = start(Enabled.class, Host.Database.class);
        XCronJobs jobs = context.getBean(XCronJobs.class);
        JdbcTemplate db = context.getBean(JdbcTemplate.class);
        db.execute(PageFixture.blocksOf(PageFixture.DOCS + "guides/outbox.md", "sql").get(2).split(";")[0]);

        for (String name : Arrays.asList("kept", "undone")) {
            new TransactionTemplate(context.getBean(PlatformTransactionManager.class)).execute(transaction -> {
                jobs.scheduleInTransaction(jobs.after(name, Duration.ZERO, "other/job").build());
                jobs.deleteInTransaction(name);
                if ("undone".equals(name)) {
                    transaction.setRollbackOnly();
                }
                return null;
            });
        }

        assertEquals(Arrays.asList("kept", "kept"), db.queryForList("SELECT name FROM xcron_outbox", String.class));
        assertRefused("within @Transactional", () -> jobs.deleteInTransaction("a"));
    }

    @Test
    public void aLeftoverIsDeletedOnlyWithPrune() throws Exception {
        AnnotationConfigApplicationContext parent = start(Fake.class);
        FakeXCronClient fake = declared(start(parent, Enabled.class, Configured.class));
        properties.put("job.name", "renamed");

        XCronDeclaration second = start(parent, Enabled.class, Configured.class).getBean(XCronDeclaration.class);
        Await.until("the leftover", () -> second.getLeftovers().contains("class"));
        properties.put("xcron.prune", "true");
        declared(start(parent, Enabled.class, Configured.class));

        assertEquals(Collections.singleton("renamed"), fake.getTasks().keySet());
    }

    @Test
    public void noJobIsLeftUndeclaredInSilence() throws Exception {
        assertRefused("own XCronDeclaration lacks the jobs [class]", Configured.class, OtherDeclaration.class);
        assertRefused("was found after the tasks were declared", OwnDeclaration.class, Late.class);
        AnnotationConfigApplicationContext own = start(Enabled.class, Fake.class, OwnDeclaration.class, Bodies.class);
        assertEquals(3, declared(own).getTasks().size());
        assertRefused("is in a child of the context", () -> start(own, Configured.class));

        AnnotationConfigApplicationContext child = start(start(Configured.class), Enabled.class, Fake.class);
        assertEquals(Collections.singleton("class"), declared(child).getTasks().keySet());
    }

    @Test
    public void aJobOutlivesAChildContextAndEndsBeforeItsDatabaseEvenWithoutEvents() throws Exception {
        properties.put("xcron.shutdown-timeout", "3s");
        AnnotationConfigApplicationContext root = serve(Endless.class, Pool.class);
        Endless job = root.getBean(Endless.class);
        start(root, NeverNeeded.class).close();
        Map<String, String> headers = Nodes.headersWithToken(callOf("{}"), Nodes.SECRET, urlOf("endless"), "token");
        assertEquals("202 ", send("endless", headers, "{}".getBytes(StandardCharsets.UTF_8)));
        job.started.await();

        root.getBean(SimpleApplicationEventMulticaster.class).setTaskExecutor(event -> { });
        root.close();

        assertEquals(Arrays.asList("job ended", "pool closed"), job.pool.events);
    }

    @Test
    public void theFirstSourceOfAListDecidesInEitherForm() throws Exception {
        try (PlayedServer prod = new PlayedServer(request -> "{\"code\":0,\"data\":{\"task_id\":\"7\"}}")) {
            properties.put("xcron.servers[0]", prod.url());
            properties.put("xcron.timeout", "5000");
            AnnotationConfigApplicationContext context = start(Enabled.class);
            context.getEnvironment().getPropertySources().addLast(
                new MapPropertySource("dev", Collections.singletonMap("xcron.servers", "http://127.0.0.1:1")));
            context.getDefaultListableBeanFactory().destroySingleton("xcronOptions");
            XCronClient client = XCronClient.create(context.getBean(XCronOptions.class));

            assertEquals("7", client.schedule(XCronTask.manual("a", "/a").build()).getTaskId());
        }
    }

    @Test
    public void aBodyIsReadWithTheMapperOfTheApplicationOrWithTheOneThatWroteIt() throws Exception {
        serve(SnakeCase.class);

        assertEquals("200 7", call("order", "{\"order_id\": 7}"));
        assertEquals("200 8", call("order", "{\"orderId\": 8}"));
        assertEquals("200 9", call("order", "{\"order_id\": 9, \"more\": 1}"));
    }

    @Test
    public void aTaskIsScheduledAfterTheCommitAndNotAfterARollback() {
        AnnotationConfigApplicationContext context = start(Enabled.class, Fake.class, Host.Database.class);
        XCronJobs jobs = context.getBean(XCronJobs.class);
        FakeXCronClient fake = context.getBean(FakeXCronClient.class);

        for (String name : Arrays.asList("kept", "undone")) {
            new TransactionTemplate(context.getBean(PlatformTransactionManager.class)).execute(transaction -> {
                jobs.scheduleAfterCommit(jobs.after(name, Duration.ZERO, "other/job").build());
                assertFalse(fake.getTasks().containsKey(name));
                if ("undone".equals(name)) {
                    transaction.setRollbackOnly();
                }
                return null;
            });
        }
        jobs.scheduleAfterCommit(jobs.after("plain", Duration.ZERO, "other/job").build());

        assertEquals(new HashSet<>(Arrays.asList("kept", "plain")), fake.getTasks().keySet());
    }

    @Test
    public void aCancelledJobThatReturnsCommitsNothing() throws Exception {
        properties.put("xcron.shutdown-timeout", "1500ms");
        AnnotationConfigApplicationContext root = serve(Host.Database.class, Swallowing.class);
        JdbcTemplate db = root.getBean(JdbcTemplate.class);
        db.execute("CREATE TABLE ledger (cents INT)");
        Map<String, String> headers = Nodes.headersWithToken(callOf("{}"), Nodes.SECRET, urlOf("swallowing"), "token");
        send("swallowing", headers, "{}".getBytes(StandardCharsets.UTF_8));
        CountDownLatch[] steps = root.getBean(Swallowing.class).steps();
        steps[0].await();

        root.close();
        steps[1].await();

        // The write waits until the job's transaction has ended.
        assertEquals(0, db.update("DELETE FROM ledger"));
    }

    @Test
    public void aLazyBeanBehindAnInterfaceHasItsJobAndADashSwitchesAJobOff() throws Exception {
        Map<String, XCronTask> tasks =
            declared(start(Enabled.class, Fake.class, Factory.class, AllLazy.class, LazyFactory.class)).getTasks();

        assertEquals(Optional.of("@manual"), tasks.get("off").getSchedule());
        assertFalse(tasks.get("off").getOptions().has("done_within"));
    }

    @Test
    public void onlyAnApplicationThatGetsItsTestCallbackIsHealthyOrMovesTasks() throws Exception {
        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            properties.put("xcron.servers[0]", nodes.urls.get(0));
            XCronDeclaration withoutServer = start(Enabled.class, Configured.class).getBean(XCronDeclaration.class);
            XCronClient client = XCronClient.create(nodes.options().build());
            XCronDeclaration real = serveAt(port, "/shop");
            Await.until("the declaration", () -> real.getState() == XCronDeclaration.State.DECLARED);
            assertEquals("UP Optional.empty", real.getHealth() + " " + real.getProblem());
            assertEquals(XCronDeclaration.State.PENDING, withoutServer.getState());

            int other = Nodes.freePort();
            properties.put("xcron.callback-url", "http://127.0.0.1:" + other);
            XCronDeclaration wrongPath = serveAt(other, "/shop");
            Await.until("the cause", () -> wrongPath.getProblem().orElse("").contains("context path"));

            assertEquals("PENDING DOWN", wrongPath.getState() + " " + wrongPath.getHealth());
            client.schedule(XCronTask.after("foreign", Duration.ofHours(1), "class").maxAttempts(3).build());
            JsonNode foreign = client.query("foreign").get().getJson();
            assertEquals("http://127.0.0.1:" + port + "/shop/xcron/jobs/class", foreign.at("/callback/url").asText());
            assertEquals("3 true", foreign.at("/retry/max_attempts") + " " + foreign.at("/async/must_report"));
        }
    }

    @Test
    public void springBootFindsTheConfiguration() throws IOException {
        String name = XCronAutoConfiguration.class.getName();
        assertEquals(name, PropertiesLoaderUtils.loadAllProperties(SpringFactoriesLoader.FACTORIES_RESOURCE_LOCATION)
            .get("org.springframework.boot.autoconfigure.EnableAutoConfiguration"));
        try (InputStream in = XCronJob.class.getResourceAsStream(
            "/META-INF/spring/org.springframework.boot.autoconfigure.AutoConfiguration.imports")) {
            assertEquals(name, StreamUtils.copyToString(in, StandardCharsets.UTF_8).trim());
        }
        assertEquals(1, start(XCronAutoConfiguration.class, Enabled.class).getBeansOfType(XCronClient.class).size());
    }

    @Test
    public void onlyARefusalIsUnhealthyInEachActuator() throws Exception {
        String[][] actuators = {
            {"org.springframework.boot.actuate.health", "getHealth"},
            {"org.springframework.boot.health.contributor", "health"},
        };
        for (String[] actuator : actuators) {
            try (URLClassLoader loader = standIns(actuator[0], actuator[1])) {
                Class<?> type = loader.loadClass(actuator[0] + ".HealthIndicator");
                Object pending = start(null, loader, Enabled.class).getBean(type);
                assertTrue(type.getMethod("health").invoke(pending).toString().startsWith("UP state=pending"));

                AnnotationConfigApplicationContext parent = start(Fake.class);
                parent.getBean(FakeXCronClient.class).failWith(new XCronException("no such queue", 1000, null));
                AnnotationConfigApplicationContext context = start(parent, loader, Enabled.class);
                Await.until("the refusal", () -> context.getBean(XCronDeclaration.class).getProblem().isPresent());
                Object refused = context.getBeansOfType(type).get("xcronHealthIndicator");
                assertEquals("DOWN state=refused problem=no such queue leftovers=[]",
                    type.getMethod(actuator[1], boolean.class).invoke(refused, true).toString());
                assertEquals("DOWN", type.getMethod(actuator[1], boolean.class).invoke(refused, false).toString());
            }
        }
    }

    private static void assertFields(String expected, XCronTask task) throws IOException {
        ObjectNode fields = (ObjectNode) ApiValues.JSON.readTree(task.getOptions().toString());
        fields.remove("set");
        Comparator<JsonNode> byValue =
            (a, b) -> a.equals(b) || a.isNumber() && b.isNumber() && a.asDouble() == b.asDouble() ? 0 : 1;
        assertTrue(fields.toString(), ApiValues.JSON.readTree(expected.replace('\'', '"')).equals(byValue, fields));
    }

    private static void assertRefused(String part, Runnable action) {
        StringBuilder messages = new StringBuilder();
        for (Throwable cause = assertThrows(part, RuntimeException.class, action::run); cause != null;) {
            messages.append(cause.getMessage());
            cause = cause.getCause();
        }
        assertTrue(messages.toString(), messages.indexOf(part) >= 0);
    }

    private void assertRefused(String part, Class<?>... beans) {
        assertRefused(part, () -> start(with(beans, Enabled.class, Fake.class)));
    }

    private static Class<?>[] with(Class<?>[] beans, Class<?>... more) {
        return Stream.concat(Stream.of(more), Stream.of(beans)).toArray(Class<?>[]::new);
    }

    private static FakeXCronClient declared(AnnotationConfigApplicationContext context) throws Exception {
        XCronDeclaration declaration = context.getBean(XCronDeclaration.class);
        Await.until("the declaration", () -> declaration.getState() != XCronDeclaration.State.PENDING);
        assertEquals(Optional.empty(), declaration.getProblem());
        return context.getBean(FakeXCronClient.class);
    }

    private static XCronTestCall callOf(String body) {
        return XCronTestCall.of(XCronTask.manual("any", "/").text(body).build());
    }

    private static String book(JdbcTemplate db, Map<String, Object> body) throws IOException {
        db.update("INSERT INTO ledger VALUES (?)", body.get("cents"));
        if ((Integer) body.get("cents") < 0) {
            throw new IOException("negative");
        }
        return "booked";
    }

    /** The members of the Actuator that matter here, as Spring Boot declares them. */
    private URLClassLoader standIns(String packageName, String withDetails) throws IOException {
        Path root = folder.newFolder().toPath();
        Path health = Files.write(root.resolve("Health.java"), Arrays.asList(
            "package " + packageName + "; public final class Health { String text;",
            "  public static Builder up() { return new Builder(\"UP\"); }",
            "  public static Builder down() { return new Builder(\"DOWN\"); }",
            "  public String toString() { return text; }",
            "  public static class Builder { String text; Builder(String status) { text = status; }",
            "    public Builder withDetail(String key, Object value) { text += ' ' + key + '=' + value; return this; }",
            "    public Health build() { Health health = new Health(); health.text = text; return health; } } }"));
        Path indicator = Files.write(root.resolve("HealthIndicator.java"), Arrays.asList(
            "package " + packageName + "; public interface HealthIndicator { Health health();",
            "  default Health " + withDetails + "(boolean includeDetails) { return health(); } }"));
        assertEquals(0, ToolProvider.getSystemJavaCompiler()
            .run(null, null, null, "-proc:none", "-d", root.toString(), health.toString(), indicator.toString()));
        return new URLClassLoader(new URL[] {root.toUri().toURL()}, getClass().getClassLoader());
    }

    private AnnotationConfigApplicationContext start(Class<?>... beans) {
        return start(null, getClass().getClassLoader(), beans);
    }

    private AnnotationConfigApplicationContext start(AnnotationConfigApplicationContext parent, Class<?>... beans) {
        return start(parent, getClass().getClassLoader(), beans);
    }

    private AnnotationConfigApplicationContext start(
        AnnotationConfigApplicationContext parent, ClassLoader loader, Class<?>... beans) {
        AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
        context.setClassLoader(loader);
        context.setParent(parent);
        context.getEnvironment().getPropertySources().addFirst(new MapPropertySource("test", properties));
        context.register(beans);
        context.refresh();
        contexts.add(0, context);
        return context;
    }

    /** The jobs are in the root context, and Spring MVC is in its child. Returns the root. */
    private AnnotationConfigApplicationContext serve(Class<?>... beans) throws Exception {
        AnnotationConfigApplicationContext root = start(with(beans, Enabled.class, Fake.class));
        AnnotationConfigWebApplicationContext web = new AnnotationConfigWebApplicationContext();
        web.setParent(root);
        web.register(AllPaths.class);
        servers.add(Host.serve(web, port, "/shop"));
        return root;
    }

    private XCronDeclaration serveAt(int ownPort, String contextPath) throws Exception {
        AnnotationConfigWebApplicationContext web = new AnnotationConfigWebApplicationContext();
        web.setParent(start(Enabled.class, Configured.class));
        web.register(AllPaths.class);
        servers.add(Host.serve(web, ownPort, contextPath));
        return web.getBean(XCronDeclaration.class);
    }

    private String call(String job, String body) throws IOException {
        return send(job, callOf(body).getHeaders(Nodes.SECRET, urlOf(job)), body.getBytes(StandardCharsets.UTF_8));
    }

    private String urlOf(String job) {
        return properties.get("xcron.callback-url") + "/xcron/jobs/" + job;
    }

    private String test(String job) throws IOException {
        XCronTestCall call = callOf("{}").asTest();
        return send(job, call.getHeaders(Nodes.SECRET, urlOf(job)), call.getBody());
    }

    private String send(String job, Map<String, String> headers, byte[] body) throws IOException {
        URL url = URI.create(urlOf(job)).toURL();
        HttpURLConnection connection = (HttpURLConnection) url.openConnection();
        headers.forEach(connection::setRequestProperty);
        connection.setRequestProperty("Content-Type", "application/x-www-form-urlencoded");
        connection.setDoOutput(true);
        connection.getOutputStream().write(body);
        int status = connection.getResponseCode();
        try (InputStream in = status < 400 ? connection.getInputStream() : connection.getErrorStream()) {
            return status + " " + StreamUtils.copyToString(in, StandardCharsets.UTF_8);
        }
    }

    @EnableXCron
    static class Enabled {
    }

    @EnableWebMvc
    @RestController
    static class AllPaths {
        @RequestMapping("/**")
        String page() {
            return "a page";
        }
    }

    static class Fake {
        @Bean
        FakeXCronClient fake() {
            return new FakeXCronClient();
        }
    }

    static class Tried {
        final List<XCronRun> calls = new CopyOnWriteArrayList<>();

        @XCronJob(name = "plain", renamedFrom = "former")
        @XCronJob(name = "tried", acceptTests = true)
        public String run(XCronRun run) {
            calls.add(run);
            return "test " + run.isTest();
        }
    }

    static class Options {
        @XCronJob(name = "pay/a", cron = "${pay.cron:}")
        @XCronJob(name = "pay/settle", cron = "0 1 * * *", zone = "${pay.zone}", title = "日结", timeout = "1h30m",
            heartbeat = "PT20S", attempts = 3, minBackoff = "500ms", maxBackoff = "1m", deadline = "1d", queue = "bank",
            calendar = "cn", dayOff = XCronTask.DayOff.NEXT, workingDays = -1, doneWithin = "5h", inOrder = true,
            needs = "pay/a", keepRuns = 400, overlap = XCronTask.Overlap.SKIP, misfire = XCronTask.Misfire.SKIP,
            onlyLatest = true, renamedFrom = "pay/old", body = "{\"fee\": ${pay.fee:0.50}}")
        public void run() {
        }

        @Bean
        XCronQueue bank() {
            return XCronQueue.named("bank").maxConcurrent(2).build();
        }

        @Bean
        XCronCalendar workingDays() {
            return XCronCalendar.named("cn").build();
        }
    }

    static class Configured {
        @XCronJob(name = "${job.name:class}", timeout = "${job.timeout:}", zone = "${job.zone:}", body = "${job.body:}")
        public void run() {
        }
    }

    static class ByClass {
        @Autowired
        JdbcTemplate db;

        @XCronJob(name = "class")
        @Transactional(rollbackFor = Exception.class)
        public String run(Map<String, Object> body) throws IOException {
            return book(db, body);
        }
    }

    interface Booking {
        String run(Map<String, Object> body) throws IOException;
    }

    static class ByInterface implements Booking {
        @Autowired
        JdbcTemplate db;

        @Override
        @XCronJob(name = "interface")
        @Transactional(rollbackFor = Exception.class)
        public String run(Map<String, Object> body) throws IOException {
            return book(db, body);
        }
    }

    static class Hidden extends ByInterface {
        @XCronJob(name = "hidden")
        public void other() {
        }
    }

    static class Day {
        public LocalDate day;
    }

    static class Bodies {
        @XCronJob(name = "a.b/day.json")
        public String day(Day body, XCronRun run) {
            return body.day + " " + run.getAttempt();
        }

        @XCronJob(name = "text")
        public String text(String body) {
            return body;
        }

        @XCronJob(name = "map")
        public XCronOutcome map(Map<String, ?> body) {
            return XCronOutcome.giveUp(body.toString());
        }
    }

    @Scope(value = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
    static class Scoped {
        @XCronJob(name = "scoped")
        public void run() {
        }
    }

    @Lazy
    static class NeverNeeded {
        NeverNeeded() {
            throw new IllegalStateException("a lazy bean was created");
        }
    }

    @Lazy
    static class Pool implements AutoCloseable {
        final List<String> events = new CopyOnWriteArrayList<>();

        @Override
        public void close() {
            events.add("pool closed");
        }
    }

    /** It is created after the library's beans, so Spring would destroy it and its pool before them. */
    @Lazy
    static class Endless {
        final CountDownLatch started = new CountDownLatch(1);

        @Autowired
        Pool pool;

        @XCronJob(name = "endless")
        public void run() throws InterruptedException {
            try {
                started.countDown();
                new CountDownLatch(1).await();
            } finally {
                pool.events.add("job ended");
            }
        }
    }

    static class Order {
        public long orderId;
    }

    static class SnakeCase {
        @Bean
        static ObjectMapper mapper() {
            return new ObjectMapper().setPropertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE);
        }

        @XCronJob(name = "order")
        public String run(Order order) {
            return Long.toString(order.orderId);
        }
    }

    static class Swallowing {
        final CountDownLatch[] steps = {new CountDownLatch(1), new CountDownLatch(1)};

        @Autowired
        JdbcTemplate db;

        /** The job has booked, and it has returned. */
        public CountDownLatch[] steps() {
            return steps;
        }

        @XCronJob(name = "swallowing")
        @Transactional
        public void run() {
            db.update("INSERT INTO ledger VALUES (1)");
            try {
                steps[0].countDown();
                new CountDownLatch(1).await();
            } catch (InterruptedException swallowed) {
                steps[1].countDown();
            }
        }
    }

    static class SwitchedOff implements Runnable {
        @Override
        @XCronJob(name = "off", cron = "${off.cron:-}", doneWithin = "5h", inOrder = true)
        public void run() {
        }
    }

    static class Factory {
        @Bean
        Runnable hidden() {
            return new SwitchedOff();
        }
    }

    /** Like Spring Boot's lazy initialization. */
    static class AllLazy implements BeanFactoryPostProcessor {
        @Override
        public void postProcessBeanFactory(ConfigurableListableBeanFactory beans) {
            beans.getBeanDefinition("hidden").setLazyInit(true);
        }
    }

    @Lazy
    static class LazyFactory {
        @Bean
        Runnable neverNeeded() {
            throw new IllegalStateException("a lazy bean was created");
        }
    }

    static class OtherDeclaration {
        @Bean
        XCronDeclaration other(XCronClient client) {
            return XCronDeclaration.start(client, XCronTaskSet.named("other").build());
        }
    }

    static class OwnDeclaration {
        @Bean
        XCronDeclaration own(XCronClient client, XCronJobs jobs) {
            return XCronDeclaration.start(client, jobs.taskSet().build());
        }
    }

    static class Late {
        @Bean
        Object late() {
            return new Configured();
        }
    }

    static class Private {
        @XCronJob(name = "a")
        private void run() {
        }
    }

    static class Final {
        @XCronJob(name = "a")
        public final void run() {
        }
    }

    static class ReturnsNumber {
        @XCronJob(name = "a")
        public int run() {
            return 0;
        }
    }

    static class TwoBodies {
        @XCronJob(name = "a")
        public void run(Day first, Day second) {
        }
    }

    static class GenericBody {
        @XCronJob(name = "a")
        public void run(List<Long> body) {
        }
    }

    static class Asynchronous {
        @Async
        @XCronJob(name = "a")
        public void run() {
        }
    }

    static class AlsoScheduled {
        @Scheduled(fixedRate = 1000)
        @XCronJob(name = "a")
        public void run() {
        }
    }
}
