package xcron.client;

import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;

/** The last lines of an attempt, as many as xcron keeps. Thread-safe. */
final class RunLog {
    static final int MAX_BYTES = 8192;
    static final int MAX_LINE_BYTES = 1024;

    // Guarded by this. Invariant: bytes counts the lines with a line break each, and is at most MAX_BYTES.
    private final Deque<String> lines = new ArrayDeque<>();
    private int bytes;

    static String format(String format, Object[] values) {
        StringBuilder line = new StringBuilder();
        int from = 0;
        for (Object value : values) {
            int place = format.indexOf("{}", from);
            line.append(format, from, place < 0 ? format.length() : place).append(place < 0 ? " " : "");
            line.append(textOf(value));
            from = place < 0 ? format.length() : place + 2;
        }
        return line.append(format, from, format.length()).toString();
    }

    static int bytesOf(String line) {
        return line.getBytes(StandardCharsets.UTF_8).length + 1;
    }

    synchronized void add(String line) {
        lines.add(ApiValues.cut(line, MAX_LINE_BYTES));
        bytes += bytesOf(lines.getLast());
        while (bytes > MAX_BYTES) {
            bytes -= bytesOf(lines.remove());
        }
    }

    /** Null if there is no line. */
    synchronized String text() {
        return lines.isEmpty() ? null : String.join("\n", lines);
    }

    /** Shows the elements of any array. A line of the log must not fail the job. */
    private static String textOf(Object value) {
        try {
            String inBrackets = Arrays.deepToString(new Object[] {value});
            return inBrackets.substring(1, inBrackets.length() - 1);
        } catch (RuntimeException failure) {
            return "(toString threw " + failure.getClass().getSimpleName() + ")";
        }
    }
}
