package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.lang.reflect.UndeclaredThrowableException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.temporal.ChronoUnit;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import org.junit.After;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;
import xcron.client.XCronStoredRun.Status;

/** Declared jobs that run, with real servers of this version and of the previous release. */
public class JobsTest {
    private static final String YEARLY = "0 0 1 1 *";

    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    private Nodes node;
    private HttpServer application;
    private XCronCallbacks callbacks;
    private XCronClient client;

    @After
    public void stop() {
        if (node != null) {
            callbacks.close();
            application.stop(0);
            node.close();
        }
    }

    @Test
    public void aServerOf012ShowsTheDetailsOfARun() throws Exception {
        checkDetails("XCRON_TEST_SERVER_012");
    }

    @Test
    public void aRunShowsItsBodyItsWorkerItsCauseAndItsLog() throws Exception {
        checkDetails("XCRON_TEST_SERVER");
    }

    @Test
    public void retryForReplacesTheAttemptsOfAJob() throws Exception {
        start("XCRON_TEST_SERVER");
        Duration day = Duration.ofDays(1);
        client.schedule(XCronTask.manual("job", "/short").asJob().build());

        client.schedule(XCronTask.after("named", day, "job").retryFor(day).build());
        client.schedule(XCronTask.after("own", day, "/short").asJob().retryFor(day).build());
        client.schedule(XCronTask.after("first", day, "/short").retryFor(day).asJob().build());

        for (String name : new String[] {"named", "own", "first"}) {
            assertEquals(name, "{\"for\":86400}", client.query(name).get().getJson().get("retry").toString());
        }
    }

    @Test
    public void aJobThatExpectsAnAnswerDoesNotHaveToReport() throws Exception {
        start("XCRON_TEST_SERVER");

        client.schedule(XCronTask.manual("text", "/short").asJob().expectText("OK").build());
        client.schedule(XCronTask.manual("json", "/short").expect(Collections.singletonMap("code", 0)).asJob().build());

        for (String name : new String[] {"text", "json"}) {
            assertFalse(name, client.query(name).get().getJson().at("/async/must_report").asBoolean());
        }
        XCronTask both = XCronTask.manual("both", "/short").asJob().expectText("OK").mustReport(true).build();
        assertEquals("invalid_request", assertThrows(XCronException.class, () -> client.schedule(both)).getReason());
    }

    @Test
    public void aShortHandlerShowsItsAnswerAndSettlesATaskThatMustReport() throws Exception {
        start("XCRON_TEST_SERVER");
        Instant past = Instant.now().minusSeconds(600).truncatedTo(ChronoUnit.SECONDS);

        client.schedule(XCronTask.at("late", past, "/short").runIfPast().maxAttempts(1).build());
        client.schedule(XCronTask.manual("other", "/short").expectText("OK").maxAttempts(2).build());
        client.schedule(XCronTask.manual("strict", "/short").asJob().minBackoff(Duration.ofSeconds(1)).build());
        client.runWithText("other", "{}");
        client.run("strict");

        XCronStoredRun late = await("late", Status.FAILED);
        assertEquals(past + " IOException: no bank", late.getScheduledTime() + " " + late.getAnswer().get());
        assertEquals(Optional.of("settled"), await("other", Status.FAILED).getAnswer());
        assertEquals(2, await("strict", Status.OK).getAttempt());
        client.schedule(XCronTask.manual("strict", "/short").asJob().mustReport(false).build());
        assertFalse(client.query("strict").get().getJson().at("/async/must_report").asBoolean());
    }

    private static XCronOutcome settle(XCronRun run) {
        run.log("settling {}", run.getBody(Map.class));
        if (run.getAttempt() == 1) {
            throw new UndeclaredThrowableException(new IOException("no bank"));
        }
        return XCronOutcome.done("settled");
    }

    private void checkDetails(String variable) throws Exception {
        start(variable, "--log_url", "https://logs.test/?run={run_id}");
        assertEquals(Optional.empty(), declare(XCronTask.manual("settle", "/job").asJob().maxAttempts(1)));

        String id = client.runWithBody("settle", Collections.singletonMap("day", LocalDate.of(2030, 1, 7))).getRunId();
        XCronStoredRun run = await("settle", Status.FAILED);

        assertTrue(run.toString(), run.hasOwnBody() && run.getError().get().contains("IOException: no bank"));
        assertTrue(run.toString(), run.getLog().get().startsWith("settling {day=2030-01-07}\njava.io.IOException"));
        assertEquals("shop-2 https://logs.test/?run=" + id, run.getWorker().get() + " " + run.getLogUrl().get());
        client.retryRun(id);
        assertEquals(Optional.of("settling {day=2030-01-07}"), await("settle", Status.OK).getLog());
    }

    private void start(String variable, String... settings) throws Exception {
        node = new Nodes(variable, folder.getRoot(), 1, settings);
        application = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        XCronOptions options = node.options().worker("shop-2")
            .callbackUrl("http://127.0.0.1:" + application.getAddress().getPort()).build();
        client = XCronClient.create(options);
        callbacks = new XCronCallbacks(options);
        application.createContext("/", exchange -> {
            byte[] body = new Scanner(exchange.getRequestBody(), "UTF-8").useDelimiter("\\A").next()
                .getBytes(StandardCharsets.UTF_8);
            String target = exchange.getRequestURI().toString();
            XCronResponse response = "/job".equals(target)
                ? callbacks.longJob("POST", target, exchange.getRequestHeaders(), body, JobsTest::settle)
                : callbacks.handle("POST", target, exchange.getRequestHeaders(), body, JobsTest::settle);
            response.getHeaders().forEach(exchange.getResponseHeaders()::set);
            exchange.sendResponseHeaders(response.getStatus(), 0);
            exchange.getResponseBody().write(response.getBody());
            exchange.close();
        });
        application.start();
    }

    /** Declares the task beside a leftover, and returns the problem that remains. */
    private Optional<String> declare(XCronTask.Builder task) throws Exception {
        client.apply(XCronTaskSet.named("shop").task(XCronTask.cron("old", YEARLY, "/old").build()).build());
        XCronTaskSet set = XCronTaskSet.named("shop").task(task.build())
            .task(XCronTask.manual("redo", "/job").asJob().build()).build();
        try (XCronDeclaration declaration = XCronDeclaration.start(client, set, Duration.ofMillis(1))) {
            Await.until("the declaration", () -> declaration.getState() != XCronDeclaration.State.PENDING);
            assertEquals(
                declaration.getProblem().toString(),
                "DECLARED [old]",
                declaration.getState() + " " + declaration.getLeftovers());
            client.delete("old");
            Await.until("the next look", () -> declaration.getLeftovers().isEmpty());
            assertFalse(declaration.getProblem().orElse("").contains("changed"));
            return declaration.getProblem();
        }
    }

    private XCronStoredRun await(String task, Status status) throws Exception {
        XCronRunFilter filter = XCronRunFilter.builder().taskName(task).status(status).build();
        return Await.value("a run of " + task, () -> client.listRuns(filter).findFirst());
    }
}
