package xcron.spring;

import org.springframework.context.ApplicationContext;
import org.springframework.util.ClassUtils;

/** Tells a context in a web server from one in a test, or in a program without a server. */
final class WebServers {
    private static final String WEB_CONTEXT = "org.springframework.web.context.WebApplicationContext";
    private static final String MOCK = "org.springframework.mock.web.MockServletContext";

    private WebServers() {
    }

    static boolean isServed(ApplicationContext context) {
        Object servlets = servletContextOf(context);
        return servlets != null && !is(MOCK, servlets);
    }

    /** As in {@code @SpringBootTest} and {@code @WebMvcTest}. */
    static boolean isMocked(ApplicationContext context) {
        return is(MOCK, servletContextOf(context));
    }

    /** It is from javax or from jakarta. */
    private static Object servletContextOf(ApplicationContext context) {
        try {
            return is(WEB_CONTEXT, context) ? context.getClass().getMethod("getServletContext").invoke(context) : null;
        } catch (ReflectiveOperationException impossible) {
            throw new IllegalStateException(impossible);
        }
    }

    private static boolean is(String type, Object value) {
        ClassLoader loader = value == null ? null : value.getClass().getClassLoader();
        return ClassUtils.isPresent(type, loader) && ClassUtils.resolveClassName(type, loader).isInstance(value);
    }
}
