package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.MonthDay;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.Map;
import org.junit.Test;

/** The types of java.time in bodies, without Jackson's module. */
public class IsoTimesTest {
    private static final LocalDateTime TIME = LocalDateTime.of(2030, 1, 7, 9, 30);
    private static final ZoneOffset OFFSET = ZoneOffset.ofHours(8);

    private final ObjectMapper mapper = XCronOptions.defaultMapper();

    @Test
    public void eachTypeIsIsoTextAsAValueAndComesBackAsAKeyToo() throws Exception {
        check(TIME.toLocalDate(), "2030-01-07");
        check(TIME, "2030-01-07T09:30:00");
        check(LocalTime.of(9, 30, 0, 5), "09:30:00.000000005");
        check(TIME.toInstant(OFFSET), "2030-01-07T01:30:00Z");
        check(TIME.atOffset(OFFSET), "2030-01-07T09:30:00+08:00");
        check(TIME.atZone(OFFSET), "2030-01-07T09:30:00+08:00");
        check(OffsetTime.of(TIME.toLocalTime(), OFFSET), "09:30+08:00");
        check(Year.of(2030), "2030");
        check(YearMonth.from(TIME), "2030-01");
        check(MonthDay.from(TIME), "--01-07");
        check(Duration.ofMillis(90_500), "PT1M30.5S");
        check(Period.ofDays(3), "P3D");
        check(ZoneId.of("Asia/Shanghai"), "Asia/Shanghai");
        check(OFFSET, "+08:00");
    }

    @Test
    public void aZoneIsWrittenAsItsOffsetLikeJacksonsModuleDoes() throws Exception {
        Object time = TIME.atZone(ZoneId.of("Asia/Shanghai"));

        assertEquals(
            "{\"2030-01-07T09:30:00+08:00\":\"2030-01-07T09:30:00+08:00\"}",
            mapper.writeValueAsString(Collections.singletonMap(time, time)));
    }

    @Test
    public void itReadsWhatOtherProgramsWrite() throws Exception {
        assertEquals(Duration.ofMillis(1500), mapper.readValue("1.500000000", Duration.class));
        assertEquals(Year.of(2030), mapper.readValue("2030", Year.class));
        assertEquals(TIME.toInstant(OFFSET), mapper.readValue("\"2030-01-07T09:30:00+08:00\"", Instant.class));
    }

    @Test
    public void aWrongValueOrAPatternIsNamed() {
        assertTrue(assertThrows(JsonMappingException.class, () -> mapper.readValue("\"7.1.2030\"", LocalDate.class))
            .getMessage().contains("7.1.2030"));
        assertThrows(JsonMappingException.class, () -> mapper.readValue("[2030,1,7]", LocalDate.class));
        assertTrue(assertThrows(JsonMappingException.class, () -> mapper.writeValueAsString(new Patterned()))
            .getMessage().contains("jackson-datatype-jsr310"));
    }

    private void check(Object value, String text) throws Exception {
        Class<?> type = value instanceof ZoneId && value != OFFSET ? ZoneId.class : value.getClass();
        JavaType mapType = mapper.getTypeFactory().constructMapType(Map.class, type, type);
        Map<Object, Object> map = Collections.singletonMap(value, value);

        assertEquals('"' + text + '"', mapper.writeValueAsString(value));
        assertEquals(map, mapper.readValue(mapper.writeValueAsString(map), mapType));
    }

    private static final class Patterned {
        @JsonFormat(pattern = "yyyyMMdd")
        public final LocalDate day = TIME.toLocalDate();
    }
}
