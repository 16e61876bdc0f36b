import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.Locale;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

final class Receiver {
    static final byte[] SECRET =
        Base64.getDecoder().decode(System.getenv("WEBHOOK_SECRET").substring("whsec_".length()));

    private Receiver() {
    }

    public static void main(String[] args) throws Exception {
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 9002), 0);
        server.createContext("/settle", exchange -> {
            var body = exchange.getRequestBody().readAllBytes();
            var genuine = isGenuine(exchange, body);
            if (genuine && !"true".equals(exchange.getRequestHeaders().getFirst("X-Xcron-Test"))) {
                System.out.println("settle " + new String(body));
            }
            exchange.sendResponseHeaders(genuine ? 200 : 401, -1);
            exchange.close();
        });
        server.start();
    }

    static boolean isGenuine(HttpExchange request, byte[] body) {
        try {
            var headers = request.getRequestHeaders();
            var id = headers.getFirst("webhook-id");
            var sent = headers.getFirst("webhook-timestamp");
            if (Math.abs(System.currentTimeMillis() / 1000 - Long.parseLong(sent)) > 300) {
                return false;
            }

            // Behind a proxy, put the host and the path of the task's URL here.
            var head = new StringBuilder(String.join("\n", "xcron-v1", request.getRequestMethod(),
                headers.getFirst("Host"), request.getRequestURI().toString(), id, sent, ""));
            headers.keySet().stream().map(name -> name.toLowerCase(Locale.ROOT)).sorted()
                .filter(name -> name.startsWith("x-xcron-") && !"x-xcron-signature".equals(name))
                .forEach(name -> head.append(name + ":" + headers.getFirst(name) + "\n"));
            var mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(SECRET, "HmacSHA256"));
            mac.update((head + "\n").getBytes(StandardCharsets.UTF_8));
            var signature = ("v1," + Base64.getEncoder().encodeToString(mac.doFinal(body))).getBytes();
            return Arrays.stream(headers.getFirst("X-Xcron-Signature").split(" "))
                .anyMatch(given -> MessageDigest.isEqual(given.getBytes(), signature));
        } catch (java.security.GeneralSecurityException | NumberFormatException | NullPointerException e) {
            return false; // a header is missing or malformed
        }
    }
}
