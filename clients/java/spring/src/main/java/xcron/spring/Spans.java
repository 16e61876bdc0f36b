package xcron.spring;

import java.lang.reflect.Method;
import java.util.Collections;
import java.util.Optional;
import java.util.function.Supplier;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;
import xcron.client.XCronHandler;
import xcron.client.XCronOutcome;
import xcron.client.XCronRun;

/**
 * Makes each attempt an observation of Micrometer, which Spring Boot 3 and 4 turn into a span and a timer. The span
 * continues the trace of its callback. Without an ObservationRegistry, it does nothing.
 */
final class Spans {
    private static final String PACKAGE = "io.micrometer.observation.";

    private final ClassLoader loader;
    private final Object registry;

    Spans(ConfigurableListableBeanFactory beans) {
        loader = beans.getBeanClassLoader();
        registry = findRegistry(beans);
    }

    XCronHandler around(String job, XCronHandler handler) {
        return registry == null ? handler : run -> {
            Object observation = start(job, run);
            AutoCloseable scope = (AutoCloseable) method("openScope").invoke(observation);
            try {
                return watch(observation, handler, run);
            } finally {
                scope.close();
                method("stop").invoke(observation);
            }
        };
    }

    private Object findRegistry(ConfigurableListableBeanFactory beans) {
        try {
            return beans.getBean(type("ObservationRegistry"));
        } catch (ClassNotFoundException | NoSuchBeanDefinitionException absent) {
            return null;
        }
    }

    private Object start(String job, XCronRun run) throws ReflectiveOperationException {
        Class<?> getter = type("transport.Propagator$Getter");
        Class<?> receiver = type("transport.ReceiverContext");
        Object context = receiver.getConstructor(getter).newInstance(
            Proxies.implement(getter, (proxy, method, arguments) -> {
                Optional<String> header = run.getHeader((String) arguments[1]);
                return method.getReturnType() == String.class
                    ? header.orElse(null)
                    : header.map(Collections::singletonList).orElse(Collections.emptyList());
            }));
        receiver.getMethod("setCarrier", Object.class).invoke(context, run);
        Supplier<Object> supplier = () -> context;
        Object observation = method("createNotStarted", String.class, Supplier.class, type("ObservationRegistry"))
            .invoke(null, "xcron.job", supplier, registry);
        method("contextualName", String.class).invoke(observation, job);
        method("lowCardinalityKeyValue", String.class, String.class).invoke(observation, "xcron.job", job);
        Method tag = method("highCardinalityKeyValue", String.class, String.class);
        tag.invoke(observation, "xcron.run.id", run.getId());
        tag.invoke(observation, "xcron.task.name", run.getTaskName());
        return method("start").invoke(observation);
    }

    private XCronOutcome watch(Object observation, XCronHandler handler, XCronRun run) throws Exception {
        try {
            XCronOutcome outcome = handler.handle(run);
            if (!outcome.isOk()) {
                method("error", Throwable.class).invoke(observation, new IllegalStateException(outcome.toString()));
            }
            return outcome;
        } catch (Exception failure) {
            method("error", Throwable.class).invoke(observation, failure);
            throw failure;
        }
    }

    private Class<?> type(String name) throws ClassNotFoundException {
        return ClassUtils.forName(PACKAGE + name, loader);
    }

    private Method method(String name, Class<?>... parameters) throws ReflectiveOperationException {
        return type("Observation").getMethod(name, parameters);
    }
}
