package xcron.client;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * One run in this process, with all its attempts. A single loop calls the handler and reports its outcome, so the
 * handler never works twice at the same time. While it works, a second thread sends the heartbeats. Thread-safe.
 *
 * <p>A token that comes again starts nothing: xcron has only missed the response. A new token is a retry. A handler
 * that still works goes on, and reports with the new token. The handler starts again if its failure allowed a
 * retry. It also starts again if xcron has recorded that it gave up, because then only a person can have asked for the
 * retry. Any other outcome is reported again.
 */
final class LongJob {
    static final String APPLICATION_STOPS = "the application is stopping";

    /** The longest timeout that a job can have. Its outcome is offered to xcron for this long. */
    private static final Duration MAX_TIMEOUT = Duration.ofDays(7);

    /** A run in order can have any number of attempts. xcron keeps no more tokens either. */
    private static final int MAX_TOKENS = 100;

    /** How long the handler waits for the answer to the first report. */
    private static final Duration MAX_START_DELAY = Duration.ofSeconds(2);

    final String runId;

    private final Servers servers;

    /** Opens when the application no longer waits for reports. */
    private final CountDownLatch stopped;

    // Guarded by this. Invariant: loop is null only if nothing is left to do or to report.
    private final Set<String> tokens = new LinkedHashSet<>();
    private JobReports reports;
    private XCronRun waiting;
    private XCronHandler waitingHandler;
    private XCronRun working;
    private boolean owesOutcome;
    private boolean pausing;
    private boolean stopping;
    private Thread loop;

    // Only the loop uses these, once it has started.
    private XCronOutcome outcome;
    private String log;
    private long endedNanos;
    private boolean mayStart = true;

    // The loop and the heartbeats write it. It only keeps the log short.
    private volatile boolean cutOff;

    LongJob(String runId, Servers servers, CountDownLatch stopped) {
        this.runId = runId;
        this.servers = servers;
        this.stopped = stopped;
    }

    synchronized void offer(XCronRun run, XCronHandler handler, JobReports offered) {
        // The request of an earlier attempt can arrive late. Its token is no longer valid.
        if (tokens.add(offered.token) && !(loop != null && offered.attempt < reports.attempt)) {
            reports = offered;
            waiting = run;
            waitingHandler = handler;
        }
        if (tokens.size() > MAX_TOKENS) {
            tokens.remove(tokens.iterator().next());
        }
        owesOutcome = true;
        if (loop == null) {
            Thread thread = Threads.daemon("xcron-job-" + runId, this::runLoop);
            thread.start();
            loop = thread;
        }
    }

    /** For a new job whose handler has succeeded within the request. Only if xcron is not reached, the loop starts. */
    void reportSuccess(XCronRun run, XCronOutcome success, JobReports offered) {
        outcome = success;
        log = run.logText();
        endedNanos = System.nanoTime();
        mayStart = false;
        if (!tryReport(offered.of(outcome, log), offered).isPresent()) {
            offer(null, null, offered);
        }
    }

    synchronized boolean isIdle() {
        return loop == null;
    }

    /** Lets the handler that works finish. Another instance has more time for a further attempt. */
    synchronized void drain() {
        stopping = true;
        if (pausing) {
            cancel();
        }
    }

    synchronized void cancel() {
        if (working != null) {
            working.cancel(APPLICATION_STOPS);
        }
    }

    synchronized void awaitIdle(long untilNanos) throws InterruptedException {
        while (loop != null && untilNanos - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, untilNanos - System.nanoTime());
        }
    }

    private void runLoop() {
        while (true) {
            XCronRun run;
            XCronHandler handler;
            JobReports current;
            synchronized (this) {
                run = mayStart ? waiting : null;
                handler = waitingHandler;
                current = reports;
                waiting = null;
                waitingHandler = null;
                if (!owesOutcome || stopped.getCount() == 0) {
                    loop = null;
                    notifyAll();
                    return;
                }
                owesOutcome = run != null;
                working = run;
                pausing = false;
                if (run != null && stopping && outcome != null) {
                    run.cancel(APPLICATION_STOPS);
                }
            }
            if (run != null) {
                outcome = work(run, handler);
                log = run.logText();
                endedNanos = System.nanoTime();
                mayStart = outcome.mayRetry();
            } else {
                reportOutcome(current);
            }
        }
    }

    private void reportOutcome(JobReports current) {
        Optional<Boolean> ignored = tryReport(current.of(outcome, log), current);
        if (ignored.isPresent()) {
            mayStart |= !outcome.isOk() && !ignored.get();
            // Thousands of ended jobs are remembered. Only an outcome that was ignored must bring its log again.
            log = ignored.get() && !mayStart ? log : null;
        } else if (System.nanoTime() - endedNanos < MAX_TIMEOUT.toNanos()) {
            synchronized (this) {
                owesOutcome = true;
            }
            Threads.pause(stopped, current.pause);
        }
    }

    private XCronOutcome work(XCronRun run, XCronHandler handler) {
        CountDownLatch confirmed = new CountDownLatch(1);
        CountDownLatch ended = new CountDownLatch(1);
        try {
            Threads.daemon("xcron-heartbeat-" + runId, () -> sendHeartbeats(run, confirmed, ended)).start();
            XCronOutcome result = run.call(same -> {
                // A process that was frozen finds old callbacks in its sockets. A cancellation ends the wait.
                confirmed.await(MAX_START_DELAY.toMillis(), TimeUnit.MILLISECONDS);
                same.throwIfCancelled();
                return handler.handle(same);
            });
            result.getRetryAfter().filter(delay -> mayPause())
                .ifPresent(delay -> run.pauseUnlessCancelled(delay.compareTo(MAX_TIMEOUT) < 0 ? delay : MAX_TIMEOUT));
            return result;
        } catch (Error failure) {
            // Otherwise this run could never start again in this process.
            return run.outcomeOf(failure);
        } finally {
            ended.countDown();
        }
    }

    /**
     * The first report is sent at once, because it accepts the run if the 202 is lost. The reports go on after a stop,
     * because they keep the slot of a cancelled run until the handler has ended.
     */
    private void sendHeartbeats(XCronRun run, CountDownLatch confirmed, CountDownLatch ended) {
        JobReports heard = null;
        ObjectNode heardProgress = null;
        long heardNanos = 0;
        while (ended.getCount() > 0 && stopped.getCount() > 0) {
            JobReports current = currentReports();
            ObjectNode progress = run.progress();
            long now = System.nanoTime();
            boolean due = current != heard || !progress.equals(heardProgress)
                || now - heardNanos + current.pause.toNanos() / 2 >= current.interval.toNanos();
            Optional<Boolean> mustStop = due ? tryReport(current.of(progress), current) : Optional.empty();
            if (mustStop.isPresent()) {
                heard = current;
                heardProgress = progress;
                heardNanos = now;
            }
            if (mustStop.orElse(false)) {
                endAttempt(run, current);
            } else if (mustStop.isPresent()) {
                confirmed.countDown();
            }
            Threads.pause(ended, current.pause.minusNanos(System.nanoTime() - now));
        }
    }

    /** The wait before a retry is no work, so it holds up no stop. */
    private synchronized boolean mayPause() {
        pausing = true;
        return !stopping;
    }

    private synchronized JobReports currentReports() {
        return reports;
    }

    /** Does nothing if a retry has come since the report was sent. The stop is not meant for that. */
    private synchronized void endAttempt(XCronRun run, JobReports answered) {
        if (answered == reports && run == working) {
            waiting = null;
            run.cancel("xcron told it to stop");
        }
    }

    /** Returns whether the worker must stop, or nothing if the report may not have arrived. */
    private Optional<Boolean> tryReport(ObjectNode report, JobReports current) {
        try {
            boolean mustStop = servers.report(report, current.attemptLimit);
            cutOff = false;
            return Optional.of(mustStop);
        } catch (RuntimeException failure) {
            // The application's own connectionCustomizer can throw anything.
            if (!cutOff) {
                cutOff = true;
                Servers.LOG.warning(
                    "A report of run " + runId + " did not arrive and will be sent again: " + failure.getMessage());
            }
            return Optional.empty();
        }
    }
}
