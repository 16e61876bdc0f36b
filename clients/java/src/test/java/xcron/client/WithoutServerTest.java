package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertSame;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.math.BigDecimal;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.Test;

/** Signatures, responses, lost requests, and the tools for users' tests. */
public class WithoutServerTest {
    private static final Duration HOUR = Duration.ofHours(1);
    private static final XCronTask TASK = XCronTask.after("order/1", HOUR, "http://shop.test/")
        .body(Collections.singletonMap("amount", new BigDecimal("12.50"))).build();

    private final XCronCallbacks callbacks = new XCronCallbacks(
        XCronOptions.servers("http://xcron.invalid").signingSecrets(Nodes.SECRET).requireFullSignature(false).build());

    @Test
    public void aChangedBodyOrAnOldSignatureIsRefused() {
        XCronTestCall call = XCronTestCall.of(TASK);
        Map<String, String> headers = call.getHeaders(Nodes.SECRET);
        XCronRun run = new XCronRun(headers, call.getBody(), ApiValues.JSON);
        CallbackSignature signature = new CallbackSignature(Collections.singletonList(Nodes.SECRET));

        assertEquals(200, callbacks.handle(headers, call.getBody(), same -> null).getStatus());
        assertEquals(401, callbacks.handle(headers, new byte[] {'{', '}'}, same -> null).getStatus());
        assertEquals(401, callbacks.handle(Collections.emptyMap(), null, same -> null).getStatus());
        assertTrue(signature.findFault(run, Instant.now().plusSeconds(400)).isPresent());
    }

    @Test
    public void headersCanBeListsInAnyCase() {
        XCronTestCall call = XCronTestCall.of(TASK).attempt(3).scheduledTime(Instant.ofEpochMilli(1500));
        Map<String, List<String>> headers = new HashMap<>();
        call.getHeaders(Nodes.SECRET)
            .forEach((name, value) -> headers.put(name.toUpperCase(Locale.ROOT), Collections.singletonList(value)));

        XCronResponse response = callbacks.handle(headers, call.getBody(), run -> XCronOutcome.done(
            run.getAttempt() + " " + run.getScheduledTime() + " " + run.getBody(Map.class)));

        String body = new String(response.getBody(), StandardCharsets.UTF_8);
        assertEquals("3 1970-01-01T00:00:01.500Z {amount=12.50}", body);
    }

    @Test
    public void anOutcomeBecomesTheResponseThatXcronUnderstands() {
        assertEquals("503 90 null", respond(run -> XCronOutcome.tryAgainAfter(Duration.ofMillis(89_001))));
        assertEquals("422 null true", respond(run -> XCronOutcome.giveUp("closed")));
        assertEquals("500 null null", respond(run -> XCronOutcome.done(run.getBody(String.class))));
    }

    @Test
    public void aClosedReceiverTakesNoLongJob() {
        XCronTestCall call = XCronTestCall.of(TASK);
        Map<String, String> headers = call.getHeaders(Nodes.SECRET);
        headers.put("X-Xcron-Report-Token", "A");

        callbacks.close();

        assertEquals(503, callbacks.longJob(headers, call.getBody(), run -> null).getStatus());
    }

    @Test
    public void callsThatMustNotBeRepeatedAreSentOnceAndTheOthersAgain() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        XCronTask replacing = XCronTask.after("cart", HOUR, "http://shop.test/").replace(true).build();
        try (PlayedServer server = new PlayedServer(
            request -> requests.incrementAndGet() <= 6 ? null : "{\"code\":0,\"data\":{\"task_id\":\"7\"}}")) {
            XCronClient client =
                XCronClient.create(XCronOptions.servers("http://127.0.0.1:" + Nodes.freePort(), server.url()).build());

            assertEquals(0, assertThrows(XCronException.class, () -> client.cancelRun("1-1")).getCode());
            assertThrows(XCronException.class, () -> client.schedule(replacing));
            assertThrows(XCronException.class, () -> client.scheduleMany(Collections.singleton(replacing)));
            assertThrows(XCronException.class, () -> client.run("a"));
            assertThrows(XCronException.class, () -> client.retryRun("1-1"));
            assertEquals(5, requests.get());
            assertEquals("7", client.schedule(TASK).getTaskId());
        }
    }

    @Test
    public void aKeptConnectionToAStoppedNodeLeadsToTheNextServer() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        PlayedServer.Responder node =
            request -> "{\"code\":0,\"data\":{\"run_id\":\"7-" + requests.incrementAndGet() + "\"}}";
        try (PlayedServer second = new PlayedServer(node)) {
            XCronClient client;
            try (PlayedServer first = new PlayedServer(node)) {
                client = XCronClient.create(XCronOptions.servers(first.url(), second.url()).build());
                client.run("a");
            }

            client.run("a");

            assertEquals(2, requests.get());
        }
    }

    @Test
    public void onlyTheLastServerGetsMoreThanASecondToAcceptTheConnection() throws Exception {
        StringBuilder limits = new StringBuilder();
        try (PlayedServer node = new PlayedServer(request -> "{\"code\":0,\"data\":{\"run_id\":\"7-1\"}}")) {
            XCronClient client = XCronClient.create(
                XCronOptions.servers("http://127.0.0.1:" + Nodes.freePort(), node.url())
                    .connectionCustomizer(connection -> limits.append(connection.getConnectTimeout()).append(' '))
                    .build());

            client.run("a");

            assertEquals("1000 5000 ", limits.toString());
        }
    }

    @Test
    public void aPageOfAProxyLeadsToTheNextServer() throws Exception {
        try (PlayedServer proxy = new PlayedServer(request -> "{\"code\":0,\"message\":\"ok\"}");
            PlayedServer node = new PlayedServer(request -> "{\"code\":0,\"data\":{\"task_id\":\"7\"}}")) {
            XCronClient client = XCronClient.create(XCronOptions.servers(proxy.url(), node.url()).build());

            assertEquals("7", client.schedule(TASK).getTaskId());
        }
    }

    @Test
    public void anAttemptThatMayHaveHadAnEffectDecidesTheError() throws Exception {
        AtomicInteger requests = new AtomicInteger();
        String refusal = "{\"code\":1050,\"reason\":\"not_written\",\"message\":\"no leader\"}";
        try (PlayedServer node = new PlayedServer(request -> requests.incrementAndGet() == 1 ? null : refusal)) {
            XCronClient client =
                XCronClient.create(XCronOptions.servers(node.url()).timeout(Duration.ofSeconds(3)).build());

            assertEquals(0, assertThrows(XCronException.class, () -> client.schedule(TASK)).getCode());
        }
    }

    @Test(timeout = 60_000)
    public void aServerThatDoesNotReadEndsTheCallAtItsTimeout() throws Exception {
        XCronTask large = XCronTask.after("a", HOUR, "http://shop.test/").text(new String(new char[5_000_000])).build();
        try (ServerSocket deaf = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            XCronClient client = XCronClient.create(
                XCronOptions.servers("http://127.0.0.1:" + deaf.getLocalPort()).timeout(Duration.ofSeconds(1)).build());

            String message = assertThrows(XCronException.class, () -> client.schedule(large)).getMessage();

            assertTrue(message, message.contains("did not respond"));
        }
    }

    @Test
    public void wrongOptionsAreNamed() {
        assertTrue(assertThrows(IllegalArgumentException.class, () -> XCronOptions.servers("127.0.0.1:8000"))
            .getMessage().contains("127.0.0.1:8000"));
        assertThrows(IllegalArgumentException.class, () -> XCronOptions.servers("http://a").signingSecrets("whsec_!"));
        XCronOptions noSecret = XCronOptions.servers("http://a").build();
        assertThrows(IllegalArgumentException.class, () -> new XCronCallbacks(noSecret));
    }

    @Test
    public void theFakeFollowsTheRulesForNames() {
        FakeXCronClient fake = new FakeXCronClient();
        XCronTask other = XCronTask.after("order/1", HOUR, "/other").build();

        fake.schedule(TASK);
        assertTrue(fake.schedule(TASK).isExisting());
        assertEquals("name_taken", assertThrows(XCronException.class, () -> fake.schedule(other)).getReason());
        assertSame(TASK, fake.getTasks().get("order/1"));
        fake.pause("order/1");
        assertEquals(1, fake.list(XCronTaskFilter.builder().state(XCronStoredTask.State.PAUSED).build()).count());
        fake.delete("order/1");

        assertEquals(Arrays.asList("pause order/1", "delete order/1"), fake.getCalls().subList(3, 5));
        assertEquals(Optional.empty(), fake.query("order/1"));
    }

    @Test
    public void theFakePrunesOnlyItsSetAndCanFail() {
        FakeXCronClient fake = new FakeXCronClient();
        fake.schedule(TASK);
        fake.apply(XCronTaskSet.named("set").task(XCronTask.cron("a", "@daily", "/a").build()).build());

        XCronApplied applied =
            fake.apply(XCronTaskSet.named("set").prune(true).task(XCronTask.manual("b", "/b").build()).build());
        fake.failWith(new XCronException("no server", 0, null));

        assertEquals("delete", applied.getChanges().get(1).getAction());
        assertThrows(XCronException.class, () -> fake.delete("order/1"));
        assertEquals("[order/1, b]", fake.getTasks().keySet().toString());
    }

    @Test
    public void theFakeRenamesATaskAndKeepsItsId() {
        FakeXCronClient fake = new FakeXCronClient();
        fake.apply(XCronTaskSet.named("set").task(XCronTask.manual("a", "/a").build()).build());
        String id = fake.query("a").get().getId();

        fake.apply(XCronTaskSet.named("set").task(XCronTask.manual("b", "/a").renamedFrom("a").build()).build());

        assertEquals(Collections.singleton("b"), fake.getTasks().keySet());
        assertEquals(id, fake.query("b").get().getId());
    }

    @Test
    public void aTestCallCanBeCancelledAndLeavesNoInterrupt() {
        XCronOutcome outcome = XCronTestCall.of(TASK).cancelled().call(run -> {
            new CountDownLatch(1).await();
            return null;
        });

        assertEquals("try again xcron told it to stop", outcome.toString());
        assertFalse(Thread.interrupted());
    }

    private String respond(XCronHandler handler) {
        XCronTestCall call = XCronTestCall.of(TASK);
        XCronResponse response = callbacks.handle(call.getHeaders(Nodes.SECRET), call.getBody(), handler);
        Map<String, String> headers = response.getHeaders();
        return response.getStatus() + " " + headers.get("Retry-After") + " " + headers.get("X-Xcron-No-Retry");
    }
}
