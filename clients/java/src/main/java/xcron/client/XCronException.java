package xcron.client;

/**
 * A server rejected the call, or no server responded in time. With code 0 or 1050, the call may still have
 * succeeded, and you can repeat it with the same name.
 */
public final class XCronException extends RuntimeException {
    static final int BAD_REQUEST = 1000;
    static final int NOT_FOUND = 1030;
    static final int CONFLICT = 1040;
    static final int BAD_EXPRESSION = 1010;
    static final int TOO_LARGE = 1041;
    static final int UNAVAILABLE = 1050;
    static final int INTERNAL = 1099;

    private static final long serialVersionUID = 1L;

    private final int code;
    private final String reason;
    private final Retry retry;

    /** Whether another server, or the same one a little later, may give a different result. */
    enum Retry { USELESS, MAY_REPEAT_EFFECT, SAFE }

    /** For tests of your error handling. Code 0 means that no server responded. */
    public XCronException(String message, int code, String reason) {
        this(message, code, reason, Retry.USELESS, null);
    }

    XCronException(String message, int code, String reason, Retry retry, Throwable cause) {
        super(message, cause);
        this.code = code;
        this.reason = reason;
        this.retry = retry;
    }

    /** The error code of the server, such as 1040 if a different task has the name. 0 if no server responded. */
    public int getCode() {
        return code;
    }

    /**
     * The error as a stable word, such as {@code name_taken}; docs/reference/errors.md lists them. Null if no server
     * responded.
     */
    public String getReason() {
        return reason;
    }

    Retry retry() {
        return retry;
    }
}
