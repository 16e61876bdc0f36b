package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertFalse;
import static org.junit.Assert.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.Test;
import org.springframework.util.StreamUtils;

/** The programs of the README and of the manual, as they stand there, beside a real cluster. */
public class ReadmeTest extends PageFixture {
    /** What the README leaves to the reader. */
    private static final String BANK = String.join(
        "\n",
        "public class Bank {",
        "  String settle(String runId, Instant day) throws Exception {",
        "    System.out.println(\"settling \" + runId);",
        "    while (new java.io.File(\"busy\").exists()) Thread.sleep(20);",
        "    return \"1200 orders\"; }",
        "  void export(String region, int page) throws Exception {",
        "    if (region.equals(\"east\")) Thread.sleep(1000); }",
        "  void cancelIfUnpaid(long order) { System.out.println(\"cancelling \" + order); }",
        "}");

    private static final String SHOP = String.join(
        "\n",
        "@RestController",
        "public class Shop {",
        "  @Autowired Orders orders;",
        "  @PostMapping(\"/orders/{id}\") void create(@PathVariable(\"id\") long id) { orders.created(id); }",
        "}");

    /** Its proxy wraps the checked exception, which the method does not declare. */
    private static final String PAYOUTS = String.join(
        "\n",
        "public class Payouts {",
        "  public static class Scope { public Long merchant; }",
        "  @Transactional(rollbackFor = Exception.class)",
        "  @XCronJob(name = \"shop/payouts\", cron = \"0 1 1 1 *\", attempts = 1)",
        "  public String pay(XCronRun run, Scope scope) {",
        "    run.log(\"paying {}\", scope.merchant);",
        "    if (scope.merchant == null) Payouts.<RuntimeException>sneak(new java.io.IOException(\"bank closed\"));",
        "    return \"paid merchant \" + scope.merchant; }",
        "  static <T extends Exception> void sneak(Exception failure) throws T { throw (T) failure; }",
        "}");

    @Test
    public void theChinesePageHasTheSamePrograms() throws IOException {
        assertEquals(codeOf(README), codeOf("../README_CN.md"));
    }

    @Test
    public void theApplicationWorksThroughAKilledNodeAndReportsWhenItStops() throws Exception {
        compilePage();
        assertEquals(0, java(Collections.emptyMap(), "org.junit.runner.JUnitCore", "JobsTest").waitFor());
        createOutbox();

        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 3)) {
            XCronClient xcron = XCronClient.create(nodes.options().build());
            Process application = serve(nodes.urls, "Jobs", "Export", "Orders", "Shop", "Bank");
            awaitTask(xcron, "shop/settle");
            XCronStarted west = xcron.runWithBody("shop/export", Collections.singletonMap("region", "west"));
            assertEquals("ok 100 pages", ended(xcron, "shop/export", west));

            File busy = folder.newFile("busy");
            XCronStarted settlement = xcron.run("shop/settle", Instant.parse("2026-05-31T17:00:00Z"));
            Await.until("the settlement", () -> output().contains("settling"));
            nodes.kill(0);
            assertEquals(200, Nodes.statusOf("POST", service + "/orders/1002"));
            awaitTask(xcron, "order/1002/cancel");
            xcron.runExtra("order/1002/cancel", Instant.now().minusSeconds(1));
            Await.until("the cancellation", () -> output().contains("cancelling 1002"));
            assertTrue(busy.delete());
            assertEquals("ok 1200 orders", ended(xcron, "shop/settle", settlement));
            assertEquals(output(), 2, output().split("settling " + settlement.getRunId()).length);

            await(xcron, "shop/export", run -> !run.hasOwnBody() && run.getLog().orElse("").contains("page 1 of 100"));
            application.destroy();
            await(xcron, "shop/export", run -> run.getJson().toString().contains(LongJob.APPLICATION_STOPS));
        }
    }

    @Test
    public void theApplicationStartsWithoutXCronAndNamesTheTaskThatARenameLeaves() throws Exception {
        compilePage();
        int front = Nodes.freePort();
        Process application = serve(Collections.singletonList("http://127.0.0.1:" + front), "Jobs", "Bank");
        assertEquals(401, Nodes.statusOf("POST", service + "/xcron/jobs/shop/settle"));

        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            XCronClient xcron = XCronClient.create(nodes.options().build());
            HttpServer proxy = forward(front, nodes.urls.get(0));
            try {
                awaitTask(xcron, "shop/settle");
            } finally {
                proxy.stop(0);
            }

            application.destroyForcibly().waitFor();
            compile(Collections.singletonList(classesOf(README).get(0).replace("shop/settle", "shop/nightly")));
            serve(nodes.urls, "Jobs", "Bank");
            Await.until("the warning", () -> output().contains("xcron delete shop/settle"));

            assertTrue(xcron.query("shop/nightly").isPresent());
            xcron.run("shop/settle");
            await(xcron, "shop/settle", run -> run.getJson().toString().contains("404"));
            assertFalse(output(), output().contains("settling"));
        }
    }

    @Test
    public void aLoginPageSettlesNothingAFailureShowsItsCauseAndOneMerchantCanBeRedone() throws Exception {
        compile(Collections.singletonList(PAYOUTS));
        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            XCronClient xcron = XCronClient.create(nodes.options().build());
            serve(nodes.urls, "Payouts");
            awaitTask(xcron, "shop/payouts");

            File login = folder.newFile("login");
            XCronStoredRun filtered = endOf(xcron, xcron.run("shop/payouts"));
            assertEquals(XCronStoredRun.Status.FAILED, filtered.getStatus());
            assertEquals(Optional.of("Please sign in"), filtered.getAnswer());
            assertTrue(login.delete());

            XCronStoredRun failed = endOf(xcron, xcron.run("shop/payouts"));
            assertTrue(failed.toString(), failed.getMessage().get().startsWith("IOException: bank closed"));
            assertTrue(failed.toString(), failed.getLog().get().matches("(?s).*paying null.*Payouts.pay.*"));
            assertTrue(failed.toString(), failed.getWorker().isPresent());

            XCronStarted again = xcron.runWithBody("shop/payouts", Collections.singletonMap("merchant", 7));
            assertEquals("ok paid merchant 7", ended(xcron, "shop/payouts", again));
        }
    }

    @Test
    public void theProgramWithoutSpringDeclaresAndRunsItsJob() throws Exception {
        compile(classesOf(README).stream().filter(code -> code.contains("class Plain"))
            .map(code -> code.replace("8080", port).replace("localhost", "127.0.0.1")).collect(Collectors.toList()));
        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            XCronClient xcron = XCronClient.create(nodes.options().build());
            java(environmentOf(nodes.urls), "Plain");
            awaitTask(xcron, "report");

            assertEquals("ok sent", ended(xcron, "report", xcron.run("report")));

            // A second instance, whose address nobody reaches.
            String other = Integer.toString(Nodes.freePort());
            compile(classesOf(README).stream().filter(code -> code.contains("class Plain"))
                .map(code -> code.replace("localhost:8080", "127.0.0.1:" + Nodes.freePort()).replace("8080", other))
                .collect(Collectors.toList()));
            java(environmentOf(nodes.urls), "Plain");
            Await.until("the warning", () -> output().contains("only when callbacks reach it"));
            assertEquals(service + "/report", xcron.query("report").get().getUrl());
        }
    }

    @Test
    public void theWorkerOfTheManualFinishesAJobAndStopsWhenTold() throws Exception {
        String source = String.join("\n", Files.readAllLines(Paths.get(DOCS + "examples/Worker.java")));
        compile(Collections.singletonList(source.replace("9003", port)));
        try (Nodes nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            XCronClient xcron = XCronClient.create(nodes.options().callbackUrl(service).build());
            java(environmentOf(nodes.urls), "Worker");
            Await.until("the worker", () -> Nodes.statusOf("POST", service + "/settle") == 401);
            Duration hour = Duration.ofHours(1);
            xcron.schedule(XCronTask.after("short", Duration.ZERO, "/settle?batches=1").jobTimeout(hour).build());
            xcron.schedule(XCronTask.after("endless", Duration.ZERO, "/settle?batches=999").jobTimeout(hour).build());

            await(xcron, "endless", run -> run.getProgress().isPresent());
            xcron.cancelRun(xcron.query("endless").get().getCurrentRun().get().getId().get());

            assertEquals("ok settled", await(xcron, "short", run -> run.getEndTime().isPresent()));
            await(xcron, "endless", run -> run.getMessage().equals(Optional.of("xcron told it to stop")));
        }
    }

    /** Makes a node appear at a port that was known before the node started. */
    private static HttpServer forward(int port, String node) throws IOException {
        HttpServer proxy = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
        proxy.createContext("/", call -> {
            HttpURLConnection next =
                (HttpURLConnection) URI.create(node + call.getRequestURI()).toURL().openConnection();
            if ("POST".equals(call.getRequestMethod())) {
                next.setDoOutput(true);
                StreamUtils.copy(call.getRequestBody(), next.getOutputStream());
            }
            call.sendResponseHeaders(next.getResponseCode(), 0);
            StreamUtils.copy(
                next.getResponseCode() == 200 ? next.getInputStream() : next.getErrorStream(), call.getResponseBody());
            call.close();
        });
        proxy.start();
        return proxy;
    }

    private void compilePage() throws IOException {
        List<String> sources = classesOf(README);
        sources.addAll(Arrays.asList(BANK, SHOP));
        compile(sources);
    }

    private XCronStoredRun endOf(XCronClient xcron, XCronStarted started) throws Exception {
        ended(xcron, "shop/payouts", started);
        return xcron.listRuns(XCronRunFilter.builder().taskName("shop/payouts").build())
            .filter(run -> run.getId().equals(Optional.of(started.getRunId()))).findFirst().get();
    }
}
