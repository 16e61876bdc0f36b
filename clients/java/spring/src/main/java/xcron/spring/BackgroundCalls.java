package xcron.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import xcron.client.FakeXCronClient;
import xcron.client.XCronClient;
import xcron.client.XCronScheduled;
import xcron.client.XCronTask;

/** Schedules tasks on threads of its own, so that no customer waits for xcron. Thread-safe. */
final class BackgroundCalls {
    private static final int THREADS = 8;
    private static final int MAX_WAITING = 10_000;
    private static final int MAX_CLOSE_SECONDS = 3;

    /** Spring's own log, which still works while the application stops. */
    private static final Log LOG = LogFactory.getLog("xcron.client");

    private final ThreadPoolExecutor threads =
        new ThreadPoolExecutor(THREADS, THREADS, 1, TimeUnit.MINUTES, new LinkedBlockingQueue<>(MAX_WAITING), work -> {
            Thread thread = new Thread(work, "xcron-schedule");
            thread.setDaemon(true);
            return thread;
        });

    BackgroundCalls() {
        threads.allowCoreThreadTimeOut(true);
    }

    /** A fake gets its task at once, so that a test need not wait. */
    void schedule(XCronClient client, XCronTask task, CompletableFuture<XCronScheduled> result) {
        Call call = new Call(client, task, result);
        try {
            if (client instanceof FakeXCronClient) {
                call.run();
            } else {
                threads.execute(call);
            }
        } catch (RejectedExecutionException full) {
            call.fail(threads.isShutdown() ? stopping() : new IllegalStateException("too many calls are waiting"));
        }
    }

    /** Gives the waiting calls a moment, and logs those that are left. */
    void close() {
        threads.shutdown();
        try {
            threads.awaitTermination(MAX_CLOSE_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
        threads.shutdownNow().forEach(call -> ((Call) call).fail(stopping()));
    }

    private static IllegalStateException stopping() {
        return new IllegalStateException("the application is stopping");
    }

    private static final class Call implements Runnable {
        private final XCronClient client;
        private final XCronTask task;
        private final CompletableFuture<XCronScheduled> result;

        Call(XCronClient client, XCronTask task, CompletableFuture<XCronScheduled> result) {
            this.client = client;
            this.task = task;
            this.result = result;
        }

        @Override
        public void run() {
            try {
                result.complete(client.schedule(task));
            } catch (RuntimeException failure) {
                fail(failure);
            }
        }

        void fail(RuntimeException failure) {
            LOG.error("The task " + task.getName() + " may not be scheduled: " + failure.getMessage());
            result.completeExceptionally(failure);
        }
    }
}
