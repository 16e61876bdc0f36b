package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.net.HttpURLConnection;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** Has xcron send a signed callback that runs no job, to learn whether real ones would arrive. Thread-safe. */
final class CallbackCheck {
    private static final int TIMEOUT_SECONDS = 4;

    private final Servers servers;
    private final String callbackUrl;
    private final XCronTaskSet set;
    private final List<XCronTask> own;

    CallbackCheck(Servers servers, String callbackUrl, XCronTaskSet set) {
        this.servers = servers;
        this.callbackUrl = callbackUrl;
        this.set = set;
        own = set.tasks.stream().filter(task -> task.getPath().startsWith("/")).collect(Collectors.toList());
    }

    /** Says which of the stored tasks should call this application, and call another origin. */
    Optional<String> findElsewhere(List<XCronStoredTask> stored) {
        List<XCronStoredTask> found = stored.stream()
            .filter(task -> own.stream().anyMatch(declared -> declared.getName().equals(task.getName())))
            .filter(task -> !originOf(task.getUrl()).equalsIgnoreCase(originOf(callbackUrl)))
            .collect(Collectors.toList());
        return found.stream().findFirst().map(first -> "The task " + first.getName() + " calls "
            + originOf(first.getUrl()) + ", and not this application."
            + (found.size() > 1 ? " Tasks that call another address: " + found.size() + "." : ""));
    }

    /** Returns nothing if callbacks arrive, or if the set has no path to test. */
    Optional<Fault> findFault() {
        if (set.checkPath == null || own.isEmpty()) {
            return Optional.empty();
        }
        JsonNode test = send();
        int status = test.path("http_status").asInt();
        String answer = test.path("answer").asText();
        if (status == HttpURLConnection.HTTP_OK && answer.equals(set.name)) {
            return Optional.empty();
        }

        // A load balancer sends nothing to a new instance before it is ready, and then still to the older ones.
        boolean mayPass = status == 0 || status > HttpURLConnection.HTTP_INTERNAL_ERROR || isOlderInstance(answer);
        String cause = causeOf(status, answer, test.path("error").asText());
        return Optional.of(new Fault("A test callback to " + callbackUrl + set.checkPath + " " + cause, mayPass));
    }

    private static String originOf(String url) {
        return url.replaceFirst("^(\\w+://)(?:[^/?#]*@)?([^/?#]*).*", "$1$2");
    }

    private static boolean isOlderInstance(String answer) {
        return answer.startsWith("this instance has no @XCronJob");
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
        if (status == HttpURLConnection.HTTP_NOT_FOUND || status == HttpURLConnection.HTTP_BAD_METHOD) {
            return "was not found. The callback URL must end with the application's context path.";
        }
        return status >= HttpURLConnection.HTTP_INTERNAL_ERROR
            ? "got HTTP " + status + ". Check the proxy in front of this application."
            : "was answered by something else (HTTP " + status + "), such as a login, a CSRF filter, a redirect or"
                + " another application. Let the paths of jobs pass your filters, and check the callback URL.";
    }

    /** With the name and the headers of a task, it has that task's credentials. */
    private JsonNode send() {
        ObjectNode request = ApiValues.object().put("name", own.get(0).getName());
        request.putObject("callback").put("url", callbackUrl + set.checkPath).put("timeout", TIMEOUT_SECONDS)
            .set("headers", own.get(0).getOptions().path("callback").get("headers"));
        try {
            return servers.call("testCallback", request, true);
        } catch (XCronException refusal) {
            if (refusal.getCode() != XCronException.BAD_REQUEST) {
                throw refusal;
            }
            // Older servers take no name.
            return servers.call("testCallback", request.without("name"), true);
        }
    }

    /** Why callbacks do not arrive, and what to do. */
    static final class Fault {
        final String text;

        /** Whether a deployment in progress can be the cause. */
        final boolean mayPass;

        Fault(String text, boolean mayPass) {
            this.text = text;
            this.mayPass = mayPass;
        }
    }
}
