package xcron.client;

import java.util.logging.Filter;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/**
 * Writes to a logger of java.util.logging. The JVM and Spring Boot remove its handlers when the application begins to
 * stop, while jobs still work. From then on, the lines go to SLF4J, or else to standard error.
 */
final class Log extends Logger {
    private final Logger target;

    Log(String name) {
        super(name, null);
        target = Logger.getLogger(name);
    }

    @Override
    public boolean isLoggable(Level level) {
        return target.isLoggable(level);
    }

    @Override
    public void setFilter(Filter filter) {
        target.setFilter(filter);
    }

    @Override
    public void log(LogRecord line) {
        // Finds the caller now. Later, it would be this class.
        line.getSourceClassName();
        if (hasHandler()) {
            target.log(line);
        } else if (!logToSlf4j(line) && isJvmStopping()) {
            System.err.println(line.getLevel() + " " + getName() + ": " + line.getMessage()
                + (line.getThrown() == null ? "" : " " + line.getThrown()));
        }
    }

    private static boolean isJvmStopping() {
        try {
            Runtime.getRuntime().removeShutdownHook(new Thread());
            return false;
        } catch (IllegalStateException stopping) {
            return true;
        }
    }

    private boolean hasHandler() {
        Logger logger = target;
        while (logger != null && logger.getHandlers().length == 0) {
            if (!logger.getUseParentHandlers()) {
                // The application has silenced it.
                return true;
            }
            logger = logger.getParent();
        }
        return logger != null;
    }

    private boolean logToSlf4j(LogRecord line) {
        String level = line.getLevel() == Level.SEVERE ? "error" : line.getLevel() == Level.WARNING ? "warn" : "info";
        try {
            Class<?> factory = Class.forName("org.slf4j.LoggerFactory");
            Object logger = factory.getMethod("getLogger", String.class).invoke(null, getName());

            // These have no output of their own.
            if (logger.getClass().getSimpleName().matches("NOPLogger|JDK14LoggerAdapter")) {
                return false;
            }
            Class.forName("org.slf4j.Logger").getMethod(level, String.class, Throwable.class)
                .invoke(logger, line.getMessage(), line.getThrown());
            return true;
        } catch (ReflectiveOperationException | LinkageError absent) {
            return false;
        }
    }
}
