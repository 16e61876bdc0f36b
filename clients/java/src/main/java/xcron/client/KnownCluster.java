package xcron.client;

import java.net.HttpURLConnection;

/**
 * Keeps a client from failing over to another cluster. A request names the cluster that has answered so far, and a node
 * of another one refuses it. Thread-safe.
 */
final class KnownCluster {
    private static final String HEADER = "X-Xcron-Cluster";

    // Guarded by this. The last server that has named its cluster, and that cluster.
    private int server;
    private String id;

    /** A cluster that is built anew at the same addresses has a new id. The first and the known server may say so. */
    synchronized void expect(int next, HttpURLConnection request) {
        request.setRequestProperty(HEADER, id == null || next == 0 || next == server ? "any" : id);
    }

    void learn(int from, HttpURLConnection response) {
        String named = response.getHeaderField(HEADER);
        synchronized (this) {
            if (named != null) {
                server = from;
                id = named;
            }
        }
    }
}
