package xcron.client;

import java.net.IDN;
import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/** What X-Xcron-Signature covers before the body. docs/guides/callbacks.md has the format. Immutable. */
final class FullSignature {
    static final String HEADER = "X-Xcron-Signature";

    /** These mean the same in a path with and without their escape. */
    private static final String UNESCAPED = "@:+,=&;$!*'()[]";

    private static final int MAX_UNESCAPED = 6;

    // Null if the Host header counts.
    private final String host;
    private final String prefix;

    /** Takes the URL to which xcron sends its callbacks, or null. */
    FullSignature(String callbackUrl) {
        URI url = callbackUrl == null ? null : URI.create(URI.create(callbackUrl).toASCIIString());
        host = url == null ? null : hostOf(url);
        prefix = url == null ? "" : url.getRawPath().replaceAll("/+$", "");
    }

    /** URI.getHost knows no names with an underscore, which containers often have. */
    static String hostOf(URI url) {
        String authority = url.getAuthority().replaceFirst(".*@", "");
        String name = authority.replaceFirst(":\\d*$", "");
        return (IDN.toASCII(name, IDN.ALLOW_UNASSIGNED) + authority.substring(name.length())).toLowerCase(Locale.ROOT)
            .replaceAll("https".equals(url.getScheme()) ? ":443$" : ":80$", "").replaceAll("\\.(?=:\\d+$|$)", "");
    }

    static String headOf(String method, String host, String target, Map<String, String> headers) {
        Map<String, String> byName = new TreeMap<>();
        headers.forEach((name, value) -> byName.put(name.toLowerCase(Locale.ROOT), value));
        StringBuilder head = new StringBuilder(String.join(
            "\n", "xcron-v1", method, host, target, byName.get("webhook-id"), byName.get("webhook-timestamp"), ""));
        byName.forEach((name, value) -> {
            if (name.startsWith("x-xcron-") && !HEADER.equalsIgnoreCase(name)) {
                head.append(name).append(':').append(value).append('\n');
            }
        });
        return head.append('\n').toString();
    }

    /** The refusal of a request whose signature is that of none of its heads. */
    String mismatch() {
        return HEADER + " does not match: the request was changed, or " + (host == null
            ? "a proxy has changed its host or path. Behind a proxy, set callbackUrl to the URL that xcron calls"
            : "the URL of its task does not begin with callbackUrl or xcron.callback-url (" + host + prefix
                + "). A proxy may change only that part of the URL");
    }

    /** The heads that xcron may have signed. A proxy may have removed the path of the callback URL. */
    List<String> headsOf(String method, String target, XCronRun run) {
        String sentTo = host == null ? run.getHeader("Host").orElse("") : host;
        List<String> heads = new ArrayList<>();
        for (String sent : spellingsOf(target)) {
            heads.add(headOf(method, sentTo, prefix + sent, run.headers()));
            if (!prefix.isEmpty() && sent.startsWith(prefix + "/")) {
                heads.add(headOf(method, sentTo, sent, run.headers()));
            }
        }
        return heads;
    }

    /** The target, and what it may have been before a proxy has removed escapes from its path. */
    private static List<String> spellingsOf(String target) {
        String path = target.replaceFirst("(?s)\\?.*", "");
        List<String> paths = new ArrayList<>(Collections.singletonList(path));
        UNESCAPED.chars().filter(sign -> path.indexOf(sign) >= 0).limit(MAX_UNESCAPED).forEach(sign -> {
            for (String known : new ArrayList<>(paths)) {
                paths.add(known.replace(String.valueOf((char) sign), String.format("%%%02X", sign)));
            }
        });
        paths.replaceAll(spelling -> spelling + target.substring(path.length()));
        return paths;
    }
}
