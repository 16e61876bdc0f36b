package xcron.client;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.util.RawValue;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CodingErrorAction;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;

/** Reads and writes the values of the API. A field that is missing reads like one that is null. */
final class ApiValues {
    /** For the API itself. It keeps the digits of numbers, and the application's settings do not reach it. */
    static final ObjectMapper JSON = new ObjectMapper()
        .setNodeFactory(JsonNodeFactory.withExactBigDecimals(true))
        .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS);

    private ApiValues() {
    }

    static ObjectNode object() {
        return JSON.createObjectNode();
    }

    /** Adds a field only if it has a value. */
    static ObjectNode with(ObjectNode fields, String name, String value) {
        return value == null ? fields : fields.put(name, value);
    }

    static byte[] bytesOf(ObjectMapper mapper, Object value) {
        try {
            return mapper.writeValueAsBytes(value);
        } catch (JsonProcessingException failure) {
            throw new IllegalArgumentException("cannot write a " + value.getClass().getName() + " as JSON", failure);
        }
    }

    /** A tree would change numbers such as 12.50, and xcron sends the bytes that it gets. */
    static ObjectNode putJson(ObjectNode fields, String name, Object value, ObjectMapper mapper) {
        return value == null
            ? fields
            : fields.putRawValue(name, new RawValue(new String(bytesOf(mapper, value), StandardCharsets.UTF_8)));
    }

    /** Returns as many whole characters as fit into so many bytes of UTF-8. */
    static String cut(String text, int maxBytes) {
        ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(maxBytes, 3L * text.length()));
        StandardCharsets.UTF_8.newEncoder().onMalformedInput(CodingErrorAction.REPLACE)
            .encode(CharBuffer.wrap(text), bytes, true);
        return new String(bytes.array(), 0, bytes.position(), StandardCharsets.UTF_8);
    }

    static String textOf(Instant time) {
        return time == null ? null : BigDecimal.valueOf(time.toEpochMilli(), 3).toPlainString();
    }

    static BigDecimal secondsOf(Duration duration) {
        return duration == null ? null : BigDecimal.valueOf(duration.toMillis(), 3);
    }

    /** Rounds up. */
    static long wholeSecondsOf(Duration duration) {
        return duration.getSeconds() + (duration.getNano() > 0 ? 1 : 0);
    }

    static String wordOf(Enum<?> value) {
        return value == null ? null : value.name().toLowerCase(Locale.ROOT);
    }

    static Instant timeOf(String seconds) {
        return Instant.ofEpochMilli(new BigDecimal(seconds).movePointRight(3).longValue());
    }

    static Optional<String> text(JsonNode item, String name) {
        return Optional.ofNullable(item.path(name).textValue());
    }

    static Optional<Instant> time(JsonNode item, String name) {
        return text(item, name).map(ApiValues::timeOf);
    }

    /** A word of a later version gives the first constant. */
    static <T extends Enum<T>> Optional<T> word(JsonNode item, String name, T[] values) {
        return text(item, name).map(
            word -> Arrays.stream(values).filter(value -> wordOf(value).equals(word)).findAny().orElse(values[0]));
    }

    static <T> List<T> list(JsonNode item, String name, Function<JsonNode, T> read) {
        List<T> items = new ArrayList<>();
        item.path(name).forEach(element -> items.add(read.apply(element)));
        return Collections.unmodifiableList(items);
    }

    static List<String> warningsIn(JsonNode data) {
        return list(data, "warnings", JsonNode::asText);
    }

    /** The errors of single items, each with the name of its item. */
    static List<String> errorsIn(JsonNode data) {
        return list(data, "errors", error ->
            text(error, "name").orElse(text(error, "task_id").orElse(error.path("kind").asText()))
                + ": " + error.path("message").asText());
    }

    static Duration notNegative(String name, Duration duration) {
        if (Objects.requireNonNull(duration, name).isNegative()) {
            throw new IllegalArgumentException(name + " is " + duration + "; must not be negative");
        }
        return duration;
    }
}
