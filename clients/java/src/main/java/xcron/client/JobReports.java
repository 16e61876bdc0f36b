package xcron.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;

/** The token of an attempt, and the reports that are made with it. Immutable. */
final class JobReports {
    static final int MAX_MESSAGE_BYTES = 1024;

    private static final int MAX_WORKER_BYTES = 128;

    /** A cancelled job learns of it within this time. */
    private static final long MAX_INTERVAL_MILLIS = 10_000;

    /** So that a report can be lost or late. */
    private static final int REPORTS_PER_HEARTBEAT = 3;

    private static final long SECOND_MILLIS = 1000;

    final String token;
    final int attempt;

    /** The longest time between two reports. */
    final Duration interval;

    /** The time until new progress is sent, or a report that did not arrive is sent again. */
    final Duration pause;

    /** How long a server has to respond. One that hangs must leave time for the next one. */
    final Duration attemptLimit;

    private final String worker;

    JobReports(String token, XCronRun run, String worker) {
        this.token = token;
        this.worker = ApiValues.cut(worker, MAX_WORKER_BYTES);
        attempt = run.getAttempt();
        long heartbeat = run.number("X-Xcron-Heartbeat").movePointRight(3).longValue();
        long millis = heartbeat < SECOND_MILLIS
            ? MAX_INTERVAL_MILLIS
            : Math.min(heartbeat / REPORTS_PER_HEARTBEAT, MAX_INTERVAL_MILLIS);
        interval = Duration.ofMillis(millis);
        pause = Duration.ofMillis(Math.min(millis, SECOND_MILLIS));
        attemptLimit = Duration.ofMillis(Math.max(SECOND_MILLIS, Math.min(millis, Servers.ATTEMPT_LIMIT.toMillis())));
    }

    ObjectNode of(ObjectNode progress) {
        return begin("running").setAll(progress);
    }

    ObjectNode of(XCronOutcome outcome, String log) {
        ObjectNode report = begin(outcome.isOk() ? "ok" : "failed")
            .put("message", ApiValues.cut(outcome.getMessage(), MAX_MESSAGE_BYTES));
        return ApiValues.with(outcome.isOk() ? report : report.put("retry", outcome.mayRetry()), "log", log);
    }

    private ObjectNode begin(String status) {
        return ApiValues.object().put("token", token).put("status", status).put("worker", worker);
    }
}
