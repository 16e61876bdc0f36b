package xcron.spring;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonSerializable;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Optional;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;
import xcron.client.XCronOptions;

/**
 * Writes and reads bodies with the application's mapper, of Jackson 2 or 3. The client calls only these two methods.
 * A body that fits only the client's default mapper is read with that, because it may have written the body.
 */
final class ApplicationMapper extends ObjectMapper {
    private static final long serialVersionUID = 1;

    private final ObjectMapper fallback = XCronOptions.defaultMapper();
    private final transient Object mapper;
    private final Class<?> type;
    private final Class<?> features;

    private ApplicationMapper(Object mapper, Class<?> type) {
        this.mapper = mapper;
        this.type = type;
        features = ClassUtils.resolveClassName(
            ClassUtils.getPackageName(type) + ".DeserializationFeature", type.getClassLoader());
    }

    /** Returns nothing if the application has no mapper, or several without a primary one. */
    static Optional<ObjectMapper> find(ConfigurableListableBeanFactory beans) {
        for (String name : new String[] {"tools.jackson.databind.ObjectMapper", ObjectMapper.class.getName()}) {
            try {
                Class<?> type = ClassUtils.forName(name, beans.getBeanClassLoader());
                return Optional.of(new ApplicationMapper(beans.getBean(type), type));
            } catch (ClassNotFoundException | NoSuchBeanDefinitionException absent) {
                // The application may have the other version.
            }
        }
        return Optional.empty();
    }

    @Override
    public byte[] writeValueAsBytes(Object value) throws JsonProcessingException {
        try {
            // Trees and raw values of Jackson 2 are JSON already.
            return value instanceof JsonSerializable
                ? fallback.writeValueAsBytes(value)
                : (byte[]) call(mapper, type, "writeValueAsBytes", Object.class, value);
        } catch (IOException unknownType) {
            return fallback.writeValueAsBytes(value);
        }
    }

    @Override
    public <T> T readValue(byte[] body, Class<T> target) throws IOException {
        try {
            return read(body, target, "with");
        } catch (IOException unknownField) {
            try {
                return fallback.readerFor(target).with(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                    .readValue(body);
            } catch (IOException alsoUnknown) {
                return read(body, target, "without");
            }
        }
    }

    private static Object call(Object target, Class<?> owner, String name, Class<?> parameter, Object argument)
        throws IOException {
        try {
            Method method = owner.getMethod(name, parameter);
            return method.invoke(target, argument);
        } catch (InvocationTargetException wrapped) {
            throw new IOException(wrapped.getCause().getMessage(), wrapped.getCause());
        } catch (ReflectiveOperationException impossible) {
            throw new IllegalStateException(impossible);
        }
    }

    /** The last argument is the reader's method that switches the refusal of unknown fields on or off. */
    private <T> T read(byte[] body, Class<T> target, String onOrOff) throws IOException {
        Object reader = call(mapper, type, "readerFor", Class.class, target);
        for (Object feature : features.getEnumConstants()) {
            if ("FAIL_ON_UNKNOWN_PROPERTIES".equals(feature.toString())) {
                reader = call(reader, reader.getClass(), onOrOff, features, feature);
            }
        }
        return target.cast(call(reader, reader.getClass(), "readValue", byte[].class, body));
    }
}
