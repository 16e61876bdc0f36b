package xcron.client;

import java.util.Objects;

/** Does the work of a run. It can get the same run twice, so use {@link XCronRun#getId} as the idempotency key. */
@FunctionalInterface
public interface XCronHandler {
    /**
     * Returns how the attempt has ended. Null means {@link XCronOutcome#done()}, unless the run was cancelled.
     *
     * @throws Exception to fail the attempt. xcron tries again, and shows the message to all its readers
     */
    XCronOutcome handle(XCronRun run) throws Exception;

    /**
     * Returns a handler that also gets test callbacks, which {@link XCronCallbacks} otherwise answers itself. It must
     * check {@link XCronRun#isTest} to leave out its work. A long job runs a test within the request.
     */
    static XCronHandler acceptTests(XCronHandler handler) {
        return new AcceptingTests(Objects.requireNonNull(handler, "handler"));
    }
}
