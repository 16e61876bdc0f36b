package xcron.client;

import java.util.Arrays;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the commonest mistakes in a cron line for the fake: a wrong number of fields, a number or a step that its field
 * cannot have, and a weekday that Quartz counts differently. It refuses nothing that a server accepts for a new task.
 * Macros and other dialects pass unchecked.
 */
final class CronRanges {
    private static final String[] NAMES = {"second", "minute", "hour", "day of month", "month", "day of week", "year"};
    private static final int[] MIN = {0, 0, 0, 1, 1, 0, 1970};
    private static final int[] MAX = {59, 59, 23, 31, 12, 7, 2199};

    /** A value or an end of a range, but not a step or the distance after an L. */
    private static final Pattern NUMBER = Pattern.compile("(?<=^|,|\\d-)\\d{1,9}(?!\\d)");

    private static final Pattern STEP = Pattern.compile("(?<=/)\\d{1,9}");
    private static final int DAY_OF_MONTH = 3;

    private CronRanges() {
    }

    static Optional<String> findFault(String schedule) {
        return schedule.contains("@") || schedule.contains("(")
            ? Optional.empty()
            : Arrays.stream(schedule.replaceFirst("(?i)^\\s*(CRON_)?TZ=\\S+", "").split(";")).map(CronRanges::faultOf)
                .filter(Optional::isPresent).map(Optional::get).findFirst();
    }

    /** Quartz counts from 1, which is Sunday. So it has no 0, and 1-7 is every day in both. */
    private static boolean differsInQuartz(String weekday) {
        return !"1-7".equals(weekday) && NUMBER.matcher(weekday).find() && !weekday.matches("(.*,|.*\\d-)?0.*");
    }

    private static Optional<String> faultOf(String line) {
        String[] texts = line.trim().split("(?U)\\s+");
        if (texts.length < 5 || texts.length > NAMES.length) {
            return Optional.of("format has " + texts.length + " fields; must have 5, 6 or 7");
        }
        if (texts.length == 6 && "?".equals(texts[DAY_OF_MONTH]) && differsInQuartz(texts[5])) {
            return Optional.of(
                "format has ? and a weekday by number; name the weekday, or write quartz(...) or spring(...)");
        }
        int field = texts.length == 5 ? 1 : 0;
        for (String text : texts) {
            for (Matcher number = NUMBER.matcher(text); number.find();) {
                int value = Integer.parseInt(number.group());
                if (value < MIN[field] || value > MAX[field]) {
                    return Optional.of("format: " + NAMES[field] + " field has '" + value + "'; must be " + MIN[field]
                        + " to " + MAX[field]);
                }
            }
            int size = MAX[field] - MIN[field] + 1;
            Matcher step = STEP.matcher(text);
            if (field <= DAY_OF_MONTH && step.find() && Integer.parseInt(step.group()) > size) {
                return Optional.of(
                    "format: " + NAMES[field] + " field has the step " + step.group() + "; must be at most " + size);
            }
            field++;
        }
        return Optional.empty();
    }
}
