package xcron.client;

/** Does the work of a run. It can get the same run twice, so use {@link XCronRun#getId} as the idempotency key. */
@FunctionalInterface
public interface XCronHandler {
    /**
     * Returns how the attempt has ended. Null means {@link XCronOutcome#done()}, unless the run was cancelled.
     *
     * @throws Exception to fail the attempt. xcron tries again, and shows the message to all its readers
     */
    XCronOutcome handle(XCronRun run) throws Exception;
}
