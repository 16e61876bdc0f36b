package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.After;
import org.junit.Before;
import org.junit.Rule;
import org.junit.Test;
import org.junit.rules.TemporaryFolder;

/** Versions of an application that share one address, as behind a load balancer. */
public class DeploymentTest {
    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    private final List<Version> started = new ArrayList<>();
    private final AtomicInteger requests = new AtomicInteger();
    private Nodes nodes;
    private XCronClient xcron;
    private HttpServer balancer;
    private volatile List<Version> serving;

    @Before
    public void start() throws Exception {
        nodes = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1);
        xcron = XCronClient.create(nodes.options().build());
        balancer = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        balancer.createContext("/", this::pass);
        balancer.start();
    }

    @After
    public void stop() {
        started.forEach(version -> version.declaration.close());
        if (nodes != null) {
            balancer.stop(0);
            nodes.close();
        }
    }

    @Test
    public void onlyAVersionThatServesDeclaresTheyDoNotFightAndARollbackIsRepaired() throws Exception {
        Version first = new Version("/a");
        serving = Arrays.asList(first);
        first.start().await("DECLARED Optional.empty");
        Version second = new Version("/b").start();
        second.await("has reached another version");
        assertEquals("/a", path());

        serving = Arrays.asList(first, first, first, second, first);
        second.await("DECLARED Optional.empty");
        first.await("changed or deleted: job");
        awaitRequests(120);
        assertEquals("/b", path());

        serving = Arrays.asList(first);
        first.await("DECLARED Optional.empty");
        second.await("changed or deleted: job");
        awaitRequests(10);
        assertEquals("/a", path());
    }

    @Test
    public void aRollbackIsRepairedIfTheOtherAddressNowReachesThisVersion() throws Exception {
        Version first = new Version("/a");
        serving = Arrays.asList(first);
        first.start().await("DECLARED Optional.empty");
        Version second = new Version("/b", url().replace("127.0.0.1", "localhost")).start();
        second.await("was refused: X-Xcron-Signature does not match");
        serving = Arrays.asList(second);
        second.await("DECLARED Optional.empty");
        second.declaration.close();

        serving = Arrays.asList(first);

        Await.until("the repair", () -> xcron.query("job").get().getUrl().equals(url() + "/a"));
    }

    @Test
    public void whatAPersonHasChangedStays() throws Exception {
        Version only = new Version("/a");
        serving = Arrays.asList(only);
        only.start().await("DECLARED Optional.empty");

        xcron.schedule(XCronTask.cron("job", "0 0 1 1 *", url() + "/by-hand").build());
        only.await("changed or deleted: job");

        // Each look sends one test. A repair would come after 80.
        awaitRequests(85);
        assertEquals("/by-hand", path());
    }

    @Test
    public void aClientDoesNotFailOverToAnotherCluster() throws Exception {
        XCronClient client;
        try (Nodes own = new Nodes("XCRON_TEST_SERVER", folder.newFolder(), 1)) {
            client = XCronClient.create(
                XCronOptions.servers(own.urls.get(0), nodes.urls.get(0)).timeout(Duration.ofSeconds(3)).build());
            client.listQueues();
            own.kill(0);
        }

        assertThrows(XCronException.class, () -> client.schedule(XCronTask.manual("astray", url()).build()));
        assertEquals(Optional.empty(), xcron.query("astray"));
    }

    private String url() {
        return "http://127.0.0.1:" + balancer.getAddress().getPort();
    }

    private String path() {
        return xcron.query("job").get().getUrl().substring(url().length());
    }

    private void awaitRequests(int more) throws Exception {
        int until = requests.get() + more;
        Await.until("test callbacks", () -> requests.get() >= until);
    }

    private void pass(HttpExchange call) throws IOException {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        InputStream in = call.getRequestBody();
        for (int next = in.read(); next >= 0; next = in.read()) {
            body.write(next);
        }
        List<Version> now = serving;
        XCronResponse response = now.get(requests.incrementAndGet() % now.size()).callbacks.handle(
            "POST", call.getRequestURI().toString(), call.getRequestHeaders(), body.toByteArray(),
            run -> XCronOutcome.done("shop"));
        response.getHeaders().forEach(call.getResponseHeaders()::set);
        call.sendResponseHeaders(response.getStatus(), 0);
        call.getResponseBody().write(response.getBody());
        call.close();
    }

    /** It has one job. */
    private final class Version {
        private final XCronOptions options;
        private final XCronCallbacks callbacks;
        private final XCronTaskSet set;
        private XCronDeclaration declaration;

        Version(String path) {
            this(path, url());
        }

        Version(String path, String callbackUrl) {
            options = nodes.options().callbackUrl(callbackUrl).build();
            callbacks = new XCronCallbacks(options);
            set = XCronTaskSet.named("shop").checkPath("/check").task(XCronTask.cron("job", "0 0 1 1 *", path).build())
                .build();
        }

        Version start() {
            declaration = XCronDeclaration.start(XCronClient.create(options), set, Duration.ofMillis(2));
            started.add(this);
            return this;
        }

        void await(String text) throws Exception {
            Await.until(text, () -> (declaration.getState() + " " + declaration.getProblem()).contains(text));
        }
    }
}
