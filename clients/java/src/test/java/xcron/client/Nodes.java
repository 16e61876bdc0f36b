package xcron.client;

import static org.junit.Assume.assumeTrue;

import java.io.File;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Real servers on loopback. The variable XCRON_TEST_SERVER names their binary. */
final class Nodes implements AutoCloseable {
    static final String SECRET = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYo=";

    private static final Set<Integer> TAKEN = ConcurrentHashMap.newKeySet();

    final List<String> urls = new ArrayList<>();

    /** What starts a server or a command. */
    final List<String> program;

    private final List<Process> processes = new ArrayList<>();

    Nodes(String variable, File folder, int count, String... settings) throws Exception {
        String binary = System.getenv(variable);
        assumeTrue(variable + " is not set", binary != null && !binary.isEmpty());
        program = binary.endsWith(".dll") ? Arrays.asList("dotnet", binary) : Arrays.asList(binary);
        List<String> peers = Stream.generate(() -> "127.0.0.1:" + freePort()).limit(count).collect(Collectors.toList());
        List<String> monitors = new ArrayList<>();
        for (String peer : peers) {
            String http = Integer.toString(freePort());
            String monitor = Integer.toString(freePort());
            List<String> command = new ArrayList<>(program);
            command.addAll(Arrays.asList(
                "--bind", "127.0.0.1", "--http_port", http, "--monitor_port", monitor,
                "--peer_port", peer.split(":")[1], "--raft_dir", new File(folder, http).getPath(),
                "--callback.signing_secrets", SECRET));
            if (count > 1) {
                command.addAll(Arrays.asList("--peer.peer_hosts", String.join(",", peers), "--peer.self", peer));
            }
            command.addAll(Arrays.asList(settings));
            ProcessBuilder start = new ProcessBuilder(command).directory(folder).redirectErrorStream(true)
                .redirectOutput(new File(folder, http + ".log"));
            start.environment().keySet().removeIf(name -> name.startsWith("XCRON_"));
            processes.add(start.start());
            urls.add("http://127.0.0.1:" + http);
            monitors.add("http://127.0.0.1:" + monitor + "/readyz");
        }
        try {
            Await.until("the nodes", () -> monitors.stream().allMatch(url -> statusOf("GET", url) == 200));
        } catch (AssertionError failure) {
            close();
            throw failure;
        }
    }

    /** A port below those of outgoing connections. */
    static int freePort() {
        while (true) {
            int port = 10_000 + (int) (Math.random() * 20_000);
            try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
                if (TAKEN.add(port)) {
                    return socket.getLocalPort();
                }
            } catch (IOException inUse) {
                TAKEN.add(port);
            }
        }
    }

    /** 0 if nobody answers. */
    static int statusOf(String method, String url) {
        try {
            HttpURLConnection connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
            connection.setRequestMethod(method);
            return connection.getResponseCode();
        } catch (IOException failure) {
            return 0;
        }
    }

    /** The headers of a long job's callback to this URL. The token can be null. */
    static Map<String, String> headersWithToken(XCronTestCall call, String secret, String url, String token) {
        Map<String, String> headers = call.getHeaders(secret);
        headers.put("X-Xcron-Heartbeat", "1");
        if (token != null) {
            headers.put("X-Xcron-Report-Token", token);
        }
        URI to = URI.create(url);
        String head = FullSignature.headOf("POST", to.getAuthority(), to.getRawPath(), headers);
        byte[] key = CallbackSignature.keyOf(secret);
        headers.put(FullSignature.HEADER, CallbackSignature.sign(key, head, call.getBody()));
        return headers;
    }

    XCronOptions.Builder options() {
        return XCronOptions.servers(urls.toArray(new String[0])).signingSecrets(SECRET);
    }

    void kill(int node) throws InterruptedException {
        processes.get(node).destroyForcibly().waitFor();
    }

    @Override
    public void close() {
        processes.forEach(Process::destroyForcibly);
    }
}
