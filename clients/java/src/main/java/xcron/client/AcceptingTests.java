package xcron.client;

/** Marks a handler that has asked for test callbacks. */
final class AcceptingTests implements XCronHandler {
    private final XCronHandler handler;

    AcceptingTests(XCronHandler handler) {
        this.handler = handler;
    }

    @Override
    public XCronOutcome handle(XCronRun run) throws Exception {
        return handler.handle(run);
    }
}
