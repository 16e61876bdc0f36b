package xcron.client;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** Puts the run into the MDC of SLF4J and of Log4j 2, if the application has them. */
final class LogContext {
    private static final String RUN_ID = "xcron_run_id";
    private static final String TASK = "xcron_task";

    private static final List<LogContext> ALL = find("org.slf4j.MDC", "org.apache.logging.log4j.ThreadContext");

    private final Method put;
    private final Method remove;

    private LogContext(Class<?> type) throws NoSuchMethodException {
        put = type.getMethod("put", String.class, String.class);
        remove = type.getMethod("remove", String.class);
    }

    /** Returns what removes the run again, on the same thread. */
    static Runnable begin(XCronRun run) {
        for (LogContext context : ALL) {
            call(context.put, RUN_ID, run.getId());
            call(context.put, TASK, run.getTaskName());
        }
        return () -> ALL.forEach(context -> Arrays.asList(RUN_ID, TASK).forEach(key -> call(context.remove, key)));
    }

    private static List<LogContext> find(String... names) {
        List<LogContext> found = new ArrayList<>();
        for (String name : names) {
            try {
                found.add(new LogContext(Class.forName(name)));
            } catch (ReflectiveOperationException | LinkageError absent) {
                // The application does not use this library.
            }
        }
        return found;
    }

    private static void call(Method method, Object... arguments) {
        try {
            method.invoke(null, arguments);
        } catch (ReflectiveOperationException broken) {
            // A job must not fail because of its log.
        }
    }
}
