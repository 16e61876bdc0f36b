package xcron.client;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.BeanProperty;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.Module;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.deser.ContextualDeserializer;
import com.fasterxml.jackson.databind.deser.std.StdScalarDeserializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.ContextualSerializer;
import com.fasterxml.jackson.databind.ser.std.StdScalarSerializer;
import java.io.IOException;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.function.Function;

/**
 * Writes and reads the types of java.time as ISO text, in forms that Jackson's own module reads. Register it first,
 * because a later module takes precedence.
 */
final class IsoTimes {
    private final SimpleModule module = new SimpleModule(IsoTimes.class.getName());

    private IsoTimes() {
        add(Instant.class, Object::toString, text -> OffsetDateTime.parse(text).toInstant());
        add(LocalDate.class, Object::toString, LocalDate::parse);
        add(LocalTime.class, DateTimeFormatter.ISO_LOCAL_TIME::format, LocalTime::parse);
        add(LocalDateTime.class, DateTimeFormatter.ISO_LOCAL_DATE_TIME::format, LocalDateTime::parse);
        add(OffsetTime.class, Object::toString, OffsetTime::parse);
        add(OffsetDateTime.class, DateTimeFormatter.ISO_OFFSET_DATE_TIME::format, OffsetDateTime::parse);
        add(ZonedDateTime.class, DateTimeFormatter.ISO_OFFSET_DATE_TIME::format, ZonedDateTime::parse);
        add(Year.class, Object::toString, text -> Year.of(Integer.parseInt(text)));
        add(YearMonth.class, Object::toString, YearMonth::parse);
        add(MonthDay.class, Object::toString, MonthDay::parse);
        add(Duration.class, Object::toString, Duration::parse);
        add(Period.class, Object::toString, Period::parse);
        add(ZoneId.class, ZoneId::getId, ZoneId::of);
        add(ZoneOffset.class, ZoneOffset::getId, ZoneOffset::of);

        // Jackson writes other keys with toString. That would add the name of the zone, which its module cannot read.
        module.addKeySerializer(ZonedDateTime.class, new JsonSerializer<ZonedDateTime>() {
            @Override
            public void serialize(ZonedDateTime key, JsonGenerator out, SerializerProvider provider)
                throws IOException {
                out.writeFieldName(DateTimeFormatter.ISO_OFFSET_DATE_TIME.format(key));
            }
        });
    }

    static Module module() {
        return new IsoTimes().module;
    }

    private static <T> T read(Class<T> type, Function<String, T> parse, String text, DeserializationContext context)
        throws JsonMappingException {
        try {
            return parse.apply(text);
        } catch (DateTimeException | NumberFormatException wrong) {
            throw context.weirdStringException(text, type, wrong.getMessage());
        }
    }

    /** If the pattern were ignored, the body would change on the day that the application gets Jackson's module. */
    private static void refusePattern(BeanProperty property) throws JsonMappingException {
        JsonFormat format = property == null ? null : property.getAnnotation(JsonFormat.class);
        if (format != null && !format.pattern().isEmpty()) {
            throw new JsonMappingException(null, "property " + property.getName()
                + " has a @JsonFormat pattern; add jackson-datatype-jsr310, or remove the pattern to use ISO text");
        }
    }

    private <T> void add(Class<T> type, Function<T, String> format, Function<String, T> parse) {
        module.addSerializer(type, new Writer<>(type, format));
        module.addDeserializer(type, new Reader<>(type, parse));
        module.addKeyDeserializer(type, new KeyDeserializer() {
            @Override
            public Object deserializeKey(String key, DeserializationContext context) throws IOException {
                return read(type, parse, key, context);
            }
        });
    }

    private static final class Writer<T> extends StdScalarSerializer<T> implements ContextualSerializer {
        private static final long serialVersionUID = 1L;

        private final transient Function<T, String> format;

        Writer(Class<T> type, Function<T, String> format) {
            super(type);
            this.format = format;
        }

        @Override
        public void serialize(T value, JsonGenerator out, SerializerProvider provider) throws IOException {
            out.writeString(format.apply(value));
        }

        @Override
        public JsonSerializer<?> createContextual(SerializerProvider provider, BeanProperty property)
            throws JsonMappingException {
            refusePattern(property);
            return this;
        }
    }

    private static final class Reader<T> extends StdScalarDeserializer<T> implements ContextualDeserializer {
        private static final long serialVersionUID = 1L;

        private final Class<T> type;
        private final transient Function<String, T> parse;

        Reader(Class<T> type, Function<String, T> parse) {
            super(type);
            this.type = type;
            this.parse = parse;
        }

        @Override
        public T deserialize(JsonParser in, DeserializationContext context) throws IOException {
            // Jackson's module writes a Duration as seconds, and can write a Year as a number.
            if (type == Duration.class && in.getCurrentToken().isNumeric()) {
                return read(type, parse, "PT" + in.getText() + "S", context);
            }
            return in.hasToken(JsonToken.VALUE_STRING) || type == Year.class && in.getCurrentToken().isNumeric()
                ? read(type, parse, in.getText(), context)
                : type.cast(context.handleUnexpectedToken(type, in));
        }

        @Override
        public JsonDeserializer<?> createContextual(DeserializationContext context, BeanProperty property)
            throws JsonMappingException {
            refusePattern(property);
            return this;
        }
    }
}
