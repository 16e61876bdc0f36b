package xcron.client;

import java.util.ArrayList;
import java.util.List;

/** An exception and its causes, as a person wants to read them: the root cause first. Immutable. */
final class Causes {
    /** A getCause can make a new exception each time. */
    private static final int MAX_DEPTH = 100;

    private static final int MAX_ROOT_FRAMES = 15;
    private static final int MAX_WRAPPER_FRAMES = 3;

    /** The rest of the log stays for the lines of the handler. */
    private static final int MAX_TRACE_BYTES = RunLog.MAX_BYTES * 5 / 8;

    private final List<Throwable> rootFirst = new ArrayList<>();

    Causes(Throwable failure) {
        for (Throwable next = failure; next != null && isNew(next); next = next.getCause()) {
            rootFirst.add(0, next);
        }
    }

    boolean has(Class<? extends Throwable> type) {
        return rootFirst.stream().anyMatch(type::isInstance);
    }

    /** The root cause, such as {@code SQLException: deadlock}. */
    String summary() {
        Class<?> type = rootFirst.get(0).getClass();
        return describe(type.isAnonymousClass() ? type.getName() : type.getSimpleName(), rootFirst.get(0));
    }

    /** The root cause and the exceptions around it, each with its top frames. */
    List<String> trace() {
        List<String> lines = new ArrayList<>();
        for (Throwable cause : rootFirst) {
            boolean root = lines.isEmpty();
            lines.add((root ? "" : "Wrapped by: ") + describe(cause.getClass().getName(), cause));
            StackTraceElement[] frames = cause.getStackTrace();
            int shown = Math.min(frames.length, root ? MAX_ROOT_FRAMES : MAX_WRAPPER_FRAMES);
            for (int index = 0; index < shown; index++) {
                lines.add("    at " + frames[index]);
            }
        }
        int bytes = 0;
        for (int index = 0; index < lines.size(); index++) {
            bytes += RunLog.bytesOf(ApiValues.cut(lines.get(index), RunLog.MAX_LINE_BYTES));
            if (bytes > MAX_TRACE_BYTES) {
                return lines.subList(0, index);
            }
        }
        return lines;
    }

    private static String describe(String type, Throwable cause) {
        try {
            String message = cause.getMessage();
            return message == null ? type : type + ": " + message;
        } catch (RuntimeException broken) {
            return type;
        }
    }

    private boolean isNew(Throwable cause) {
        return rootFirst.size() < MAX_DEPTH && rootFirst.stream().noneMatch(known -> known == cause);
    }
}
