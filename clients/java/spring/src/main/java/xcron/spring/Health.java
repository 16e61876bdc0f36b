package xcron.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.util.ClassUtils;
import xcron.client.XCronDeclaration;
import xcron.client.XCronOutbox;

/** The health indicator of Spring Boot's Actuator. It does not change the application's readiness. */
final class Health implements InvocationHandler {
    private static final String OF_BOOT_4 = "org.springframework.boot.health.contributor.HealthIndicator";
    private static final String OF_BOOT_2_AND_3 = "org.springframework.boot.actuate.health.HealthIndicator";

    private final ConfigurableListableBeanFactory beans;

    private Health(ConfigurableListableBeanFactory beans) {
        this.beans = beans;
    }

    /** Returns nothing without the Actuator. */
    static Optional<Object> indicator(ConfigurableListableBeanFactory beans) {
        ClassLoader loader = beans.getBeanClassLoader();
        return Stream.of(OF_BOOT_4, OF_BOOT_2_AND_3).filter(name -> ClassUtils.isPresent(name, loader)).findFirst()
            .map(name -> Proxies.implement(ClassUtils.resolveClassName(name, loader), new Health(beans)));
    }

    /** Stands for {@code health()}, and for {@code getHealth} or {@code health} with {@code includeDetails}. */
    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws ReflectiveOperationException {
        XCronDeclaration current = beans.getBean(XCronDeclaration.class);
        Collection<XCronOutbox> outboxes = beans.getBean(XCronJobs.class).outboxes();
        Optional<String> ofOutbox = outboxes.stream().map(XCronOutbox::getProblem).filter(Optional::isPresent)
            .map(Optional::get).reduce((first, next) -> first + " " + next);
        Map<String, Object> details = new LinkedHashMap<>();
        if (arguments == null || Boolean.TRUE.equals(arguments[0])) {
            details.put("state", current.getState().name().toLowerCase(Locale.ROOT));
            current.getProblem().ifPresent(problem -> details.put("problem", problem));
            details.put("leftovers", current.getLeftovers());
            outboxes.stream().map(XCronOutbox::getRows).reduce(Long::sum)
                .ifPresent(rows -> details.put("outboxRows", rows));
            outboxes.stream().map(outbox -> outbox.getOldestAge().getSeconds()).reduce(Math::max)
                .ifPresent(seconds -> details.put("outboxOldestSeconds", seconds));
            ofOutbox.ifPresent(problem -> details.put("outboxProblem", problem));
        }

        // One refused row must not make all instances look dead.
        XCronDeclaration.Health health = current.getHealth();
        String status = health == XCronDeclaration.Health.UP && ofOutbox.isPresent()
            ? "unknown"
            : health.name().toLowerCase(Locale.ROOT);
        Object builder = method.getReturnType().getMethod(status).invoke(null);
        Method withDetail = builder.getClass().getMethod("withDetail", String.class, Object.class);
        for (Map.Entry<String, Object> detail : details.entrySet()) {
            withDetail.invoke(builder, detail.getKey(), detail.getValue());
        }
        return builder.getClass().getMethod("build").invoke(builder);
    }
}
