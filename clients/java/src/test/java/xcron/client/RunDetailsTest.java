package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.UndeclaredThrowableException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.LocalDate;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.Timeout;

/** What reports and responses say about an attempt: its cause, its worker and its log. */
public class RunDetailsTest {
    private static final XCronTask TASK = XCronTask.manual("redo", "/redo").text("all").asJob().build();
    private static final String GO_ON = "{\"code\":0,\"data\":{\"stop\":false}}";

    @Rule
    public final Timeout limit = Timeout.seconds(Await.LIMIT_SECONDS);

    private final XCronTestCall call = XCronTestCall.of(TASK);
    private final BlockingQueue<JsonNode> reports = new LinkedBlockingQueue<>();
    private volatile PlayedServer.Responder answer = report -> GO_ON;
    private PlayedServer server;
    private XCronCallbacks callbacks;

    @Before
    public void start() throws IOException {
        server = new PlayedServer(report -> {
            reports.add(report);
            return answer.respond(report);
        });
        callbacks = new XCronCallbacks(XCronOptions.servers(server.url()).signingSecrets(Nodes.SECRET)
            .requireFullSignature(false).worker(times("支", 50)).build());
        Servers.LOG.setFilter(line -> false);
    }

    @After
    public void stop() {
        callbacks.close();
        server.close();
        Servers.LOG.setFilter(null);
    }

    @Test
    public void aFailureReportsItsRootCauseItsFramesTheWorkerAndTheLastLines() throws Exception {
        callbacks.longJob(withToken(), call.getBody(), run -> {
            for (int page = 1; page <= 12; page++) {
                run.log("page {} of 100 {}", page, times("支", 400));
            }
            throw new UndeclaredThrowableException(new InvocationTargetException(new IOException("no bank")));
        });

        JsonNode report = next(any -> any.has("retry"));
        String log = report.get("log").asText();
        assertEquals("IOException: no bank", report.get("message").asText());
        assertEquals(times("支", 42), report.get("worker").asText());
        assertTrue(log, log.startsWith("page ") && log.contains("page 12 of 100") && !log.contains("page 1 of"));
        assertTrue(log, log.contains("\njava.io.IOException: no bank\n    at xcron.client.RunDetailsTest."));
        assertTrue(log, log.contains("\nWrapped by: java.lang.reflect.UndeclaredThrowableException\n"));
        assertTrue(log.getBytes(StandardCharsets.UTF_8).length <= 8192);
    }

    @Test
    public void aJobThatStillWorksReportsItsLinesAndItsWorker() throws Exception {
        callbacks.longJob(withToken(), call.getBody(), run -> {
            run.log("one {}");
            run.log("two");
            new CountDownLatch(1).await();
            return null;
        });

        JsonNode report = next(any -> "one {}\ntwo".equals(any.path("log").asText()));

        assertEquals("running " + times("支", 42), report.get("status").asText() + " " + report.get("worker").asText());
    }

    @Test
    public void causesInACycleOrWithoutEndLeaveRoomForTheLines() {
        Exception first = new Exception("first");
        first.initCause(new IllegalStateException(null, first));
        assertEquals("IllegalStateException", call.call(run -> raise(first)).getMessage());

        XCronOutcome outcome = call.call(run -> {
            run.log("last line");
            return raise(new Endless());
        });

        assertEquals("Endless", outcome.getMessage());
        assertTrue(call.getLog(), call.getLog().startsWith("last line\n"));
    }

    @Test
    public void anErrorIsAFailedAttemptButReachesATest() throws Exception {
        XCronHandler handler = run -> {
            throw new OutOfMemoryError("Java heap space");
        };

        callbacks.longJob(withToken(), call.getBody(), handler);

        assertEquals("OutOfMemoryError: Java heap space", next(any -> any.has("retry")).get("message").asText());
        assertEquals("500 OutOfMemoryError: Java heap space", handle(withToken(), handler));
        assertThrows(OutOfMemoryError.class, () -> call.call(handler));
    }

    @Test
    public void aWrappedInterruptIsACancellation() {
        XCronOutcome outcome = call.cancelled().call(run -> raise(new RuntimeException(new InterruptedException())));

        assertEquals("xcron told it to stop", outcome.getMessage());
    }

    @Test
    public void tryingAgainLaterShowsItsReason() throws Exception {
        XCronHandler handler = run -> XCronOutcome.tryAgainAfter(Duration.ZERO, "no statement yet");

        callbacks.longJob(withToken(), call.getBody(), handler);

        assertEquals("no statement yet", next(any -> any.has("retry")).get("message").asText());
        assertEquals("503 no statement yet", handle(call.getHeaders(Nodes.SECRET), handler));
    }

    @Test
    public void aShortHandlerOfALongJobReportsItsSuccessUntilItArrives() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        answer = report -> requests.incrementAndGet() == 1 ? null : GO_ON;

        assertEquals("200 7 orders", handle(withToken(), run -> XCronOutcome.done("7 orders")));

        assertEquals(reports.take(), reports.take());
        assertEquals("202 ", handle(withToken(), run -> XCronOutcome.done("again")));
        assertEquals("ok", next(any -> "again".equals(any.get("message").asText())).get("status").asText());
    }

    @Test
    public void aReportThatIsTooLargeComesWithoutItsLog() throws Exception {
        answer = report -> report.has("log") ? "{\"code\":1041,\"message\":\"too large\"}" : GO_ON;

        callbacks.longJob(withToken(), call.getBody(), run -> raise(new IOException("no bank")));

        assertEquals("IOException: no bank", next(any -> any.has("retry") && !any.has("log")).get("message").asText());
    }

    @Test
    public void aLineTakesAnyValues() {
        call.call(run -> {
            run.log("{} and {} and {}", "{}", new int[] {1, 2});
            run.log("failed:", null, new IOException("no bank"));
            run.log("{}", (Object[]) null);
            run.log(null);
            return null;
        });

        assertEquals("{} and [1, 2] and {}\nfailed: null java.io.IOException: no bank\nnull\nnull", call.getLog());
    }

    @Test
    public void theDefaultWorkerHasTheIdOfTheProcess() throws Exception {
        XCronOptions options = XCronOptions.servers(server.url()).worker(" ").build();

        Await.until("the name", () -> options.worker.get().matches(".+ \\(pid [0-9]+\\)"));
    }

    @Test
    public void aRunWithItsOwnBodyIsSentOnceAndCanBeTested() {
        Object body = Collections.singletonMap("day", LocalDate.of(2030, 1, 7));
        XCronClient client = XCronClient.create(XCronOptions.servers(server.url()).build());
        FakeXCronClient fake = new FakeXCronClient();
        fake.schedule(TASK);
        answer = request -> null;

        assertThrows(XCronException.class, () -> client.runWithBody("redo", body));
        assertThrows(XCronException.class, () -> client.runWithText("redo", "7"));
        fake.runWithBody("redo", body);

        assertEquals(
            "[{\"name\":\"redo\",\"body\":{\"day\":\"2030-01-07\"}}, {\"name\":\"redo\",\"text\":\"7\"}]",
            reports.toString());
        assertEquals("runWithBody redo {\"day\":\"2030-01-07\"}", fake.getCalls().get(1));
        assertEquals("application/json {day=2030-01-07}", call.body(body).call(
            run -> XCronOutcome.done(run.getHeader("Content-Type").get() + " " + run.getBody(Map.class))).getMessage());
    }

    @Test
    public void laterCallsOverrideTheDefaultsOfAJob() {
        JsonNode options = XCronTask.manual("a", "/a").asJob().maxAttempts(3).mustReport(false).build().getOptions();

        assertEquals("{\"max_attempts\":3,\"min_backoff\":10.000}", options.get("retry").toString());
        assertEquals(
            "{\"timeout\":7200.000,\"heartbeat\":60.000,\"must_report\":false}", options.get("async").toString());
        assertFalse(TASK.getOptions().get("async").has("must_report"));
    }

    private static String times(String text, int count) {
        return String.join("", Collections.nCopies(count, text));
    }

    private static XCronOutcome raise(Exception failure) throws Exception {
        throw failure;
    }

    private Map<String, String> withToken() {
        Map<String, String> headers = call.getHeaders(Nodes.SECRET);
        headers.put("X-Xcron-Report-Token", "A");
        return headers;
    }

    private String handle(Map<String, String> headers, XCronHandler handler) {
        XCronResponse response = callbacks.handle(headers, call.getBody(), handler);
        return response.getStatus() + " " + new String(response.getBody(), StandardCharsets.UTF_8);
    }

    private JsonNode next(Predicate<JsonNode> matches) throws InterruptedException {
        JsonNode report = reports.take();
        return matches.test(report) ? report : next(matches);
    }

    private static final class Endless extends Exception {
        private static final long serialVersionUID = 1L;

        @Override
        public synchronized Throwable getCause() {
            return new Endless();
        }
    }
}
