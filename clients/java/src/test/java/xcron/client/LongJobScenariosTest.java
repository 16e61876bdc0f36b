package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.After;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.Timeout;
import org.junit.runner.RunWith;
import org.junit.runners.Parameterized;

/** The scenarios that XCron.Client passes too. Their file explains the steps. */
@RunWith(Parameterized.class)
public class LongJobScenariosTest {
    private static final String OTHER_SECRET = "whsec_" + Base64.getEncoder().encodeToString(new byte[32]);

    @Rule
    public final Timeout limit = Timeout.seconds(Await.LIMIT_SECONDS);

    private final List<String> steps;
    private final BlockingQueue<Work> started = new LinkedBlockingQueue<>();
    private final BlockingQueue<JsonNode> reports = new LinkedBlockingQueue<>();
    private final Map<String, String> answers = new ConcurrentHashMap<>();
    private final Set<String> asked = ConcurrentHashMap.newKeySet();
    private final ExecutorService background = Executors.newCachedThreadPool();
    private XCronCallbacks callbacks;
    private Work work;
    private Future<Integer> response;
    private Future<?> stopping;

    /** JUnit shows the name. */
    public LongJobScenariosTest(String name, List<String> steps) {
        this.steps = steps;
    }

    /** The name and the steps of each. */
    @Parameterized.Parameters(name = "{0}")
    public static List<Object[]> scenarios() throws IOException {
        List<String> lines = Files.readAllLines(Paths.get("../../XCron.Client.Tests/long-job-scenarios.txt"));
        return Stream.of(String.join("\n", lines).split("\n= ")).skip(1)
            .map(scenario -> Arrays.asList(scenario.split("\n+")))
            .map(scenario -> new Object[] {scenario.get(0), scenario.subList(1, scenario.size())})
            .collect(Collectors.toList());
    }

    @Test
    public void passes() throws Exception {
        try (PlayedServer one = new PlayedServer(report -> respond("one", report));
            PlayedServer two = new PlayedServer(report -> respond("two", report))) {
            callbacks = new XCronCallbacks(
                XCronOptions.servers(one.url(), two.url()).signingSecrets(Nodes.SECRET).callbackUrl("http://shop")
                    .shutdownTimeout(Duration.ofSeconds(6)).build());
            for (String step : steps) {
                System.out.println(step);
                perform(step.split(" "));
            }
        }
    }

    /** The interrupt keeps close from waiting. */
    @After
    public void stop() {
        Thread.currentThread().interrupt();
        callbacks.close();
        Thread.interrupted();
        background.shutdownNow();
    }

    private static String textOf(String[] step, int from) {
        String text = Arrays.stream(step).skip(from).collect(Collectors.joining(" "));
        String[] parts = text.split("\\*");
        return parts.length == 2 ? String.join("", Collections.nCopies(Integer.parseInt(parts[1]), parts[0])) : text;
    }

    private void perform(String[] step) throws Exception {
        switch (step[0]) {
            case "call":
                assertEquals(202, send(step[1], Integer.parseInt(step[2]), Nodes.SECRET));
                break;
            case "forged":
                assertEquals(401, send(step[1], 1, OTHER_SECRET));
                break;
            case "failures":
                for (int next = 1; next <= Integer.parseInt(step[1]); next++) {
                    for (String part : Arrays.asList("call T# #", "started #", "end throw", "outcome T# retry")) {
                        perform(part.replace("#", Integer.toString(next)).split(" "));
                    }
                }
                break;
            case "plain":
                response = background.submit(() -> send(null, 1, Nodes.SECRET));
                break;
            case "response":
                assertEquals(step[1], response.get().toString());
                break;
            case "started":
                work = started.take();
                assertEquals(step[1] + " false", work.run.getAttempt() + " " + work.run.isCancelled());
                break;
            case "idle":
                assertEquals(0, started.size());
                break;
            case "progress":
                work.run.reportProgress(Double.parseDouble(step[1]), step.length == 2 ? null : textOf(step, 2));
                break;
            case "end":
                work.end.add(step);
                break;
            case "cancelled":
                work.interrupted.await();
                assertTrue(work.run.isCancelled());
                break;
            case "working":
                assertFalse(work.run.isCancelled());
                break;
            case "answer":
                answers.put(step[1], textOf(step, 2));
                break;
            case "asked":
                Await.until("a report", () -> asked.contains(step[1]));
                break;
            case "running":
                next(report -> isRunning(report) && hasToken(report, step[1]) && (step.length == 2
                    || report.path("progress").asDouble() == Double.parseDouble(step[2])
                    && report.path("message").asText().equals(textOf(step, 3))));
                break;
            case "outcome":
                check(step, next(report -> !isRunning(report)));
                break;
            case "reported":
                check(step, next(report -> !isRunning(report) && hasToken(report, step[1])));
                break;
            case "silent":
                assertEquals(0, reports.size());
                break;
            case "stop":
                stopping = background.submit(callbacks::close);
                break;
            case "stopped":
                stopping.get(15, TimeUnit.SECONDS);
                break;
            default:
                throw new IllegalArgumentException("unknown step " + step[0]);
        }
    }

    private static boolean isRunning(JsonNode report) {
        return "running".equals(report.get("status").asText());
    }

    private static boolean hasToken(JsonNode report, String token) {
        return token.equals(report.get("token").asText());
    }

    private static void check(String[] step, JsonNode outcome) {
        String kind = !outcome.has("retry") ? "ok" : outcome.get("retry").asBoolean() ? "retry" : "final";
        assertEquals(
            step[1] + ("ok".equals(step[2]) ? " ok " : " failed ") + step[2],
            outcome.get("token").asText() + " " + outcome.get("status").asText() + " " + kind);
        assertTrue(outcome.toString(), outcome.path("message").asText().contains(textOf(step, 3)));
    }

    private JsonNode next(Predicate<JsonNode> matches) throws InterruptedException {
        JsonNode report = reports.take();
        return matches.test(report) ? report : next(matches);
    }

    private int send(String token, int attempt, String secret) {
        XCronTestCall call =
            XCronTestCall.of(XCronTask.cron("job", "@daily", "/").build()).runId("1-1").attempt(attempt);
        Map<String, String> headers = Nodes.headersWithToken(call, secret, "http://shop/job", token);
        return callbacks.longJob("POST", "/job", headers, call.getBody(), this::settle).getStatus();
    }

    private XCronOutcome settle(XCronRun run) {
        Work own = new Work(run);
        started.add(own);
        String[] step = own.awaitEnd();
        if ("quietly".equals(step[1])) {
            return null;
        }
        if (!step[1].endsWith("anyway")) {
            run.throwIfCancelled();
        }
        switch (step[1]) {
            case "throw":
                throw new IllegalStateException(textOf(step, 2));
            case "give-up":
            case "give-up-anyway":
                return XCronOutcome.giveUp(textOf(step, 2));
            case "later":
                return XCronOutcome.tryAgainAfter(Duration.ofSeconds(1));
            default:
                return XCronOutcome.done(textOf(step, 2));
        }
    }

    private String respond(String node, JsonNode report) throws InterruptedException {
        String how = answers.getOrDefault(report.get("token").asText(), answers.getOrDefault(node, "usual"));
        reports.add(report);
        asked.add(node);
        if ("hang".equals(how)) {
            new CountDownLatch(1).await();
        }
        return "break".equals(how) ? null : "usual".equals(how) ? "{\"code\":0,\"data\":{\"stop\":false}}" : how;
    }

    /** A call of the handler, which goes on until the test ends it. */
    private static final class Work {
        private final XCronRun run;
        private final BlockingQueue<String[]> end = new LinkedBlockingQueue<>();
        private final CountDownLatch interrupted = new CountDownLatch(1);

        Work(XCronRun run) {
            this.run = run;
        }

        String[] awaitEnd() {
            try {
                return end.take();
            } catch (InterruptedException cancelled) {
                interrupted.countDown();
                return awaitEnd();
            }
        }
    }
}
