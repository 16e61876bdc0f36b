package xcron.client;

import java.net.HttpURLConnection;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.function.Function;

/**
 * Receives the callbacks of xcron in any web framework: it takes headers and a body, and returns a response. A request
 * without a valid signature, or with one that is older than 5 minutes, gets 401 and does not reach your handler. A test
 * callback gets 200 and does not reach it either, unless it is from {@link XCronHandler#acceptTests}. Make one for the
 * whole application, and close it when the application stops. Thread-safe.
 */
public final class XCronCallbacks implements AutoCloseable {
    static final String TEST_ANSWER = "The signature is valid. The job did not run, because this is a test.";

    private static final int MAX_REMEMBERED = 10_000;

    /** The time for a cancelled handler to end and report. It is at most a third of the shutdownTimeout. */
    private static final Duration MAX_TIME_TO_REPORT = Duration.ofSeconds(5);

    private final XCronOptions options;
    private final Servers servers;
    private final CallbackSignature signature;

    // Null unless the options require it.
    private final FullSignature full;
    private final CountDownLatch stopped = new CountDownLatch(1);

    // Guarded by this. The long jobs of this process, and the latest ones that have ended, oldest first.
    private final Map<String, LongJob> jobs = new LinkedHashMap<>();
    private boolean stopping;

    /** The options must have {@link XCronOptions.Builder#signingSecrets}. */
    public XCronCallbacks(XCronOptions options) {
        if (options.signingSecrets.isEmpty()) {
            throw new IllegalArgumentException(
                "signingSecrets is empty; must have the [callback] signing_secrets of the servers");
        }
        this.options = options;
        servers = new Servers(options);
        signature = new CallbackSignature(options.signingSecrets);
        full = options.requireFullSignature ? new FullSignature(options.callbackUrl) : null;

        // Starts to look for the default name, so that it is known when the first job comes.
        options.worker.get();
    }

    /** Like the other {@code verify}, only if {@link XCronOptions.Builder#requireFullSignature} is false. */
    public Optional<XCronRun> verify(Map<String, ?> headers, byte[] body) {
        return verify(null, null, headers, body);
    }

    /**
     * Returns the run of a callback whose signature is valid. It starts and reports nothing. A test callback is no run,
     * so nothing is returned for it; {@link #handle} answers it.
     */
    public Optional<XCronRun> verify(String method, String target, Map<String, ?> headers, byte[] body) {
        return Optional.of(new XCronRun(headers, body, options.mapper))
            .filter(run -> !findFault(method, target, run).isPresent() && !run.isTest());
    }

    /** Like the other {@code handle}, only if {@link XCronOptions.Builder#requireFullSignature} is false. */
    public XCronResponse handle(Map<String, ?> headers, byte[] body, XCronHandler handler) {
        return handle(null, null, headers, body, handler);
    }

    /**
     * Checks the signature, and calls the handler on this thread. If the task is a long job, a success is also
     * reported, because {@link XCronTask.Builder#mustReport} accepts nothing else.
     *
     * @param method that of the request, such as POST
     * @param target the path and the query of the request, with their escapes
     * @param headers those of the request, in any case. A value is a string or a list of strings
     * @param body the bytes of the request as they came, or null if it has none
     */
    public XCronResponse handle(
        String method, String target, Map<String, ?> headers, byte[] body, XCronHandler handler) {
        return receive(method, target, headers, body, handler, run -> {
            XCronOutcome outcome = run.attempt(handler);
            Optional<JobReports> reports = reportsOf(run);
            if (!outcome.isOk() || !reports.isPresent()) {
                return CallbackCheck.answer(options, run, outcome).orElseGet(() -> XCronResponse.of(outcome));
            }
            LongJob job = new LongJob(run.getId(), servers, stopped);
            job.reportSuccess(run, outcome, reports.get());
            if (job.isIdle()) {
                return new XCronResponse(HttpURLConnection.HTTP_ACCEPTED, "");
            }
            // An application that only receives may never reach xcron. Its response must count, as it always has.
            remember(job);
            return XCronResponse.of(outcome);
        });
    }

    /** Like the other {@code longJob}, only if {@link XCronOptions.Builder#requireFullSignature} is false. */
    public XCronResponse longJob(Map<String, ?> headers, byte[] body, XCronHandler handler) {
        return longJob(null, null, headers, body, handler);
    }

    /**
     * Like {@link #handle}, but responds with 202 at once, and calls the handler on a thread of its own. xcron gets
     * heartbeats, and then the handler's outcome. The handler first waits up to 2 seconds to hear whether the run has
     * ended elsewhere. A run that arrives again does not start twice in this process. The task needs a {@link
     * XCronTask.Builder#jobTimeout}. Otherwise the handler runs within the request. For many short jobs, also call
     * {@link XCronResponse#holdForJob}.
     */
    public XCronResponse longJob(
        String method, String target, Map<String, ?> headers, byte[] body, XCronHandler handler) {
        return receive(method, target, headers, body, handler, run -> {
            Optional<JobReports> reports = reportsOf(run);
            if (!reports.isPresent()) {
                // A test callback has no task, and so never has a token.
                if (!run.isTest()) {
                    Servers.LOG.warning("Run " + run.getId()
                        + " is for a long job, but its task has no jobTimeout (async), so it runs within the request.");
                }
                return XCronResponse.of(run.attempt(handler));
            }
            return offer(run, handler, reports.get())
                .map(job -> new XCronResponse(HttpURLConnection.HTTP_ACCEPTED, "", job))
                .orElseGet(() -> new XCronResponse(HttpURLConnection.HTTP_UNAVAILABLE, LongJob.APPLICATION_STOPS));
        });
    }

    /**
     * Refuses new long jobs with 503, and waits until the others have ended and reported, for at most the
     * {@link XCronOptions.Builder#shutdownTimeout}. Shortly before that, it cancels those that still work. A cancelled
     * handler is a failed attempt, so xcron retries the run.
     */
    @Override
    public void close() {
        List<LongJob> known;
        synchronized (this) {
            stopping = true;
            known = stopped.getCount() == 0 ? Collections.emptyList() : new ArrayList<>(jobs.values());
        }
        known.forEach(LongJob::drain);
        long working = known.stream().filter(job -> !job.isIdle()).count();
        if (working > 0) {
            Servers.LOG.info("The application stops when its jobs have ended. At work: " + working + ".");
        }
        long limitNanos = options.shutdownTimeout.toNanos();
        long untilNanos = System.nanoTime() + limitNanos;
        awaitIdle(known, untilNanos - Math.min(limitNanos / 3, MAX_TIME_TO_REPORT.toNanos()));
        known.forEach(LongJob::cancel);
        awaitIdle(known, untilNanos);
        known.stream().filter(job -> !job.isIdle()).forEach(job -> Servers.LOG.severe(
            "The application stops before the outcome of run " + job.runId
                + " was reported. xcron will treat its worker as silent."));
        stopped.countDown();
    }

    private static void awaitIdle(List<LongJob> known, long untilNanos) {
        try {
            for (LongJob job : known) {
                job.awaitIdle(untilNanos);
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    private XCronResponse receive(
        String method, String target, Map<String, ?> headers, byte[] body, XCronHandler handler,
        Function<XCronRun, XCronResponse> respond) {
        XCronRun run = new XCronRun(headers, body, options.mapper);
        Optional<String> fault = findFault(method, target, run);
        if (fault.isPresent()) {
            return new XCronResponse(HttpURLConnection.HTTP_UNAUTHORIZED, fault.get());
        }
        if (run.isTest() && !(handler instanceof AcceptingTests) && !CallbackCheck.isCheck(target, run)) {
            return new XCronResponse(HttpURLConnection.HTTP_OK, TEST_ANSWER).with(XCronRun.TEST_HEADER, "skipped");
        }
        return respond.apply(run);
    }

    private Optional<String> findFault(String method, String target, XCronRun run) {
        if (full != null && (method == null || target == null)) {
            // Some web servers, such as that of the JDK, drop an exception without a word.
            String problem = "requireFullSignature is true, so pass the method and the target of the request too";
            Servers.LOG.severe(problem);
            throw new IllegalStateException(problem);
        }
        Optional<String> fault = signature.findFault(run, Instant.now());
        return full == null || fault.isPresent() ? fault : signature.findFullFault(run, full, method, target);
    }

    private Optional<JobReports> reportsOf(XCronRun run) {
        return run.getHeader("X-Xcron-Report-Token").filter(token -> !token.isEmpty() && !run.isTest())
            .map(token -> new JobReports(token, run, options.worker.get()));
    }

    /** Returns nothing if the application is stopping. */
    private synchronized Optional<LongJob> offer(XCronRun run, XCronHandler handler, JobReports reports) {
        LongJob job = jobs.get(run.getId());
        if (stopped.getCount() == 0 || stopping && job == null) {
            return Optional.empty();
        }
        if (job == null) {
            job = new LongJob(run.getId(), servers, stopped);
            remember(job);
        }
        job.offer(run, handler, reports);
        return Optional.of(job);
    }

    /** Looks at the two oldest jobs for each new one, so the number falls again after many were at work. */
    private synchronized void remember(LongJob job) {
        for (int count = 0; count < 2 && jobs.size() >= MAX_REMEMBERED; count++) {
            LongJob oldest = jobs.remove(jobs.keySet().iterator().next());
            if (!oldest.isIdle()) {
                jobs.put(oldest.runId, oldest);
            }
        }
        jobs.put(job.runId, job);
    }
}
