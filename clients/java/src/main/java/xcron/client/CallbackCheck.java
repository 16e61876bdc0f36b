package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Has xcron send a signed callback that runs no job, to learn whether real ones would arrive, and at which version of
 * the application. Thread-safe.
 *
 * <p>The body has the fingerprint of the sender's declaration. The answer is the name of the set, and "same" or
 * "other". Older libraries send no fingerprint, and their answer is only the name.
 */
final class CallbackCheck {
    private static final int TIMEOUT_SECONDS = 4;
    private static final int MAX_OTHER_ADDRESSES = 3;
    private static final int MAX_QUESTION_BYTES = 100;
    private static final String QUESTION = "xcron_declaration";
    private static final Pattern ASKED = Pattern.compile("\\{\"" + QUESTION + "\":\"([\\w-]+)\"}");

    /** The declarations of this process. An application answers with its own code, which does not know them. */
    private static final Set<CallbackCheck> OPEN = ConcurrentHashMap.newKeySet();

    private final Servers servers;
    private final XCronOptions options;
    private final XCronTaskSet set;
    private final List<XCronTask> own;

    // Null until the declaration's thread has needed it. Requests read it.
    private volatile String fingerprint;

    CallbackCheck(Servers servers, XCronOptions options, XCronTaskSet set) {
        this.servers = servers;
        this.options = options;
        this.set = set;
        own = set.tasks.stream().filter(task -> task.getPath().startsWith("/")).collect(Collectors.toList());
    }

    /** Whether a declaration asks at the path that the application has named for that. The target can be null. */
    static boolean isCheck(String target, XCronRun run) {
        return questionOf(run).matches() && OPEN.stream().anyMatch(check -> target == null || check.isAt(target));
    }

    /** Completes the application's answer to a test callback. Returns nothing for any other callback. */
    static Optional<XCronResponse> answer(XCronOptions receiver, XCronRun run, XCronOutcome outcome) {
        Matcher asked = questionOf(run);
        if (!outcome.isOk() || !asked.matches()) {
            return Optional.empty();
        }

        // Several applications in one process differ in their options.
        boolean sharesOptions = OPEN.stream().anyMatch(check -> check.options == receiver);
        boolean isSame = OPEN.stream().filter(check -> !sharesOptions || check.options == receiver)
            .anyMatch(check -> asked.group(1).equals(check.fingerprint));

        // On a kept connection, each test would reach the same instance behind a load balancer.
        String text = outcome.getMessage() + (isSame ? " same" : " other");
        return Optional.of(new XCronResponse(HttpURLConnection.HTTP_OK, text).with("Connection", "close"));
    }

    /** Returns null if the set has no path to test. Otherwise this process answers for the set until the close. */
    ServingVersion open() {
        if (!isPossible()) {
            return null;
        }
        OPEN.add(this);
        return new ServingVersion(servers, this, set.name);
    }

    void close() {
        OPEN.remove(this);
    }

    /** It is the same for instances that declare the same. */
    String fingerprint() {
        if (fingerprint == null) {
            List<XCronTask> sorted =
                set.tasks.stream().sorted(Comparator.comparing(XCronTask::getName)).collect(Collectors.toList());
            byte[] declaration = sortKeys(ApiValues.bytesOf(ApiValues.JSON, set.with(sorted).build().toJson(options)));
            fingerprint = Long.toHexString(UUID.nameUUIDFromBytes(declaration).getLeastSignificantBits());
        }
        return fingerprint;
    }

    /** Says which of the stored tasks should call this application, and call another origin. */
    Optional<String> findElsewhere(List<XCronStoredTask> stored) {
        List<XCronStoredTask> found = elsewhere(stored);
        return found.stream().findFirst().map(first -> "The task " + first.getName() + " calls "
            + originOf(first.getUrl()) + ", and not this application."
            + (found.size() > 1 ? " Tasks that call another address: " + found.size() + "." : ""));
    }

    /** Returns nothing if callbacks arrive at any version, or if the set has no path to test. */
    Optional<Answer> findFault() {
        return isPossible() ? Optional.of(send()).filter(answer -> !answer.isOfSet) : Optional.empty();
    }

    /** Sends one test callback to this application's address. */
    Answer send() {
        return sendTo(options.callbackUrl + set.checkPath);
    }

    /** Whether the stored tasks call another address, at which another version may still live. */
    boolean isServedElsewhere(List<XCronStoredTask> stored) {
        Map<String, Boolean> bases = new LinkedHashMap<>();
        stored.stream().filter(task -> isIn(own, task) || !isIn(set.tasks, task)).forEach(task -> addBase(task, bases));
        bases.remove(options.callbackUrl);
        return bases.entrySet().stream().limit(MAX_OTHER_ADDRESSES).anyMatch(base -> {
            Answer answer = sendTo(base.getKey() + set.checkPath);
            boolean isGone = answer.isNobody || base.getValue() && answer.isNotFound;
            return !answer.isOwn && !isGone && !answer.isMisaddressed;
        });
    }

    private static Matcher questionOf(XCronRun run) {
        byte[] body = run.getBody();
        return ASKED.matcher(body.length > MAX_QUESTION_BYTES ? "" : new String(body, StandardCharsets.UTF_8));
    }

    /** A proxy may have removed the path of the callback URL. */
    private boolean isAt(String target) {
        return target.equals(set.checkPath) || options.callbackUrl != null
            && (options.callbackUrl + set.checkPath).equals(originOf(options.callbackUrl) + target);
    }

    private static boolean isIn(List<XCronTask> tasks, XCronStoredTask stored) {
        return tasks.stream().anyMatch(task -> task.getName().equals(stored.getName()));
    }

    /** Adds the callback URL of the version that has declared a task, and whether its check must be at this path. */
    private void addBase(XCronStoredTask task, Map<String, Boolean> bases) {
        String url = task.getUrl();
        String group = set.checkPath.replaceFirst("[^/]*$", "");
        int at = "/".equals(group) ? -1 : url.indexOf(group, url.indexOf("//") + 2);
        if (at >= 0) {
            bases.put(url.substring(0, at), true);
            return;
        }
        Optional<String> base = own.stream().map(XCronTask::getPath).filter(url::endsWith)
            .max(Comparator.comparing(String::length)).map(path -> url.substring(0, url.length() - path.length()));
        if (base.isPresent() || !elsewhere(Collections.singletonList(task)).isEmpty()) {
            bases.put(base.orElse(originOf(url) + options.callbackUrl.replaceFirst("^\\w+://[^/]*", "")), false);
        }
    }

    private boolean isPossible() {
        return set.checkPath != null && !own.isEmpty();
    }

    private List<XCronStoredTask> elsewhere(List<XCronStoredTask> stored) {
        return stored.stream().filter(task -> isIn(own, task))
            .filter(task -> !originOf(task.getUrl()).equalsIgnoreCase(originOf(options.callbackUrl)))
            .collect(Collectors.toList());
    }

    private Answer sendTo(String url) {
        JsonNode test = call(url);
        int status = test.path("http_status").asInt();
        String text = test.path("answer").asText();
        boolean isOfSet = status == HttpURLConnection.HTTP_OK
            && text.matches(Pattern.quote(set.name) + "( same| other)?");
        String cause = isOfSet
            ? "has reached another version of this application. In a deployment, that ends by itself."
            : causeOf(status, text, test.path("error").asText());
        return new Answer(status, text, isOfSet, "A test callback to " + url + " " + cause);
    }

    /** The order of a map can differ between two processes. */
    private static byte[] sortKeys(byte[] json) {
        try {
            return ApiValues.JSON.writer(SerializationFeature.ORDER_MAP_ENTRIES_BY_KEYS)
                .writeValueAsBytes(ApiValues.JSON.readValue(json, Object.class));
        } catch (IOException wrong) {
            throw new IllegalArgumentException("a task of the set has a body that is not JSON", wrong);
        }
    }

    private static String originOf(String url) {
        return url.replaceFirst("^(\\w+://)(?:[^/?#]*@)?([^/?#]*).*", "$1$2");
    }

    private static boolean isOlderInstance(String answer) {
        return answer.startsWith("this instance has no @XCronJob");
    }

    private static boolean isMisaddressed(int status, String answer) {
        return status == HttpURLConnection.HTTP_UNAUTHORIZED && answer.startsWith(FullSignature.HEADER);
    }

    private static String causeOf(int status, String answer, String error) {
        if (status == 0) {
            return "got no response (" + error + "). The servers must be able to reach the callback URL.";
        }
        if (isOlderInstance(answer)) {
            return "has reached an instance with an older library. That ends with the deployment.";
        }
        if (status == HttpURLConnection.HTTP_UNAUTHORIZED && answer.startsWith("webhook-")) {
            return "was refused: " + answer + ". The servers need the same secret in [callback] signing_secrets, and a"
                + " right clock.";
        }
        if (isMisaddressed(status, answer)) {
            return "was refused: " + answer + ".";
        }
        if (XCronCallbacks.TEST_ANSWER.equals(answer)) {
            return "has reached no handler. Give the one for the checkPath to XCronHandler.acceptTests.";
        }
        if (status == HttpURLConnection.HTTP_NOT_FOUND || status == HttpURLConnection.HTTP_BAD_METHOD) {
            return "was not found. The callback URL must end with the application's context path.";
        }
        return status >= HttpURLConnection.HTTP_INTERNAL_ERROR
            ? "got HTTP " + status + ". Check the proxy in front of this application."
            : "was answered by something else (HTTP " + status + "), such as a login, a CSRF filter, a redirect or"
                + " another application. Let the paths of jobs pass your filters, and check the callback URL.";
    }

    /** With the name and the headers of a task, it has that task's credentials. */
    private JsonNode call(String url) {
        ObjectNode request = ApiValues.object().put("name", own.get(0).getName());
        ObjectNode callback = request.putObject("callback").put("url", url).put("timeout", TIMEOUT_SECONDS);
        callback.set("headers", own.get(0).getOptions().path("callback").get("headers"));
        callback.putObject("body").put(QUESTION, fingerprint());
        return servers.call("testCallback", request, true);
    }

    /** Who has answered a test callback. */
    static final class Answer {
        /** Any version of this application. */
        final boolean isOfSet;

        /** This instance, or one with the same declaration. */
        final boolean isOwn;

        /** Nobody, or only a proxy that has no instance. */
        final boolean isNobody;
        final boolean isNotFound;

        /** An instance with another callback URL, which refuses all that is sent here. */
        final boolean isMisaddressed;

        /** Whether a deployment in progress can be the cause. */
        final boolean mayPass;

        /** For people, if it is not the own declaration. */
        final String text;

        Answer(int status, String answer, boolean isOfSet, String text) {
            this.isOfSet = isOfSet;
            this.text = text;
            isOwn = isOfSet && answer.endsWith(" same");
            isNotFound = status == HttpURLConnection.HTTP_NOT_FOUND;
            isMisaddressed = isMisaddressed(status, answer);
            isNobody = status == 0
                || status >= HttpURLConnection.HTTP_BAD_GATEWAY && status <= HttpURLConnection.HTTP_GATEWAY_TIMEOUT;

            // A load balancer sends nothing to a new instance before it is ready, and then still to the older ones.
            mayPass = status == 0 || status > HttpURLConnection.HTTP_INTERNAL_ERROR || isOfSet
                || isOlderInstance(answer);
        }
    }
}
