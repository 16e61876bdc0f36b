import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import xcron.client.XCronCallbacks;
import xcron.client.XCronOptions;
import xcron.client.XCronOutcome;
import xcron.client.XCronResponse;
import xcron.client.XCronRun;

/** A worker for a long job, without a framework. */
public final class Worker {
    private Worker() {
    }

    static XCronOutcome settle(XCronRun run, int batches) throws Exception {
        for (int batch = 1; batch <= batches; batch++) {
            run.throwIfCancelled();
            System.out.println(run.getId() + " batch " + batch);
            Thread.sleep(1000);
            run.reportProgress((double) batch / batches, null);
        }
        return XCronOutcome.done("settled");
    }

    /** Listens on port 9003. */
    public static void main(String[] args) throws Exception {
        XCronCallbacks xcron = new XCronCallbacks(XCronOptions.servers(System.getenv("XCRON_NODES").split(" "))
            .signingSecrets(System.getenv("WEBHOOK_SECRET"))
            .requireFullSignature(!"false".equals(System.getenv("REQUIRE_FULL_SIGNATURE"))).build());
        Runtime.getRuntime().addShutdownHook(new Thread(xcron::close));
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 9003), 0);
        server.createContext("/settle", exchange -> {
            String query = exchange.getRequestURI().getQuery();
            XCronResponse response = xcron.longJob(exchange.getRequestMethod(), exchange.getRequestURI().toString(),
                exchange.getRequestHeaders(), exchange.getRequestBody().readAllBytes(),
                run -> settle(run, Integer.parseInt(query.split("=")[1])));
            response.getHeaders().forEach(exchange.getResponseHeaders()::set);
            exchange.sendResponseHeaders(response.getStatus(), 0);
            exchange.getResponseBody().write(response.getBody());
            exchange.close();
        });
        server.start();
    }
}
