import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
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
            var genuine = isGenuine(exchange.getRequestHeaders(), body);
            if (genuine) {
                System.out.println("settle " + new String(body));
            }
            exchange.sendResponseHeaders(genuine ? 200 : 401, -1);
            exchange.close();
        });
        server.start();
    }

    static boolean isGenuine(Headers headers, byte[] body) {
        try {
            var id = headers.getFirst("webhook-id");
            var sent = headers.getFirst("webhook-timestamp");
            if (Math.abs(System.currentTimeMillis() / 1000 - Long.parseLong(sent)) > 300) {
                return false;
            }
            var mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(SECRET, "HmacSHA256"));
            mac.update((id + "." + sent + ".").getBytes());
            var signature = ("v1," + Base64.getEncoder().encodeToString(mac.doFinal(body))).getBytes();
            return Arrays.stream(headers.getFirst("webhook-signature").split(" "))
                .anyMatch(given -> MessageDigest.isEqual(given.getBytes(), signature));
        } catch (java.security.GeneralSecurityException | NumberFormatException | NullPointerException e) {
            return false; // a header is missing or malformed
        }
    }
}
