package xcron.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.springframework.util.ClassUtils;
import xcron.client.XCronDeclaration;

/** The health indicator of Spring Boot's Actuator. It does not change the application's readiness. */
final class Health implements InvocationHandler {
    private static final String OF_BOOT_4 = "org.springframework.boot.health.contributor.HealthIndicator";
    private static final String OF_BOOT_2_AND_3 = "org.springframework.boot.actuate.health.HealthIndicator";

    private final Supplier<XCronDeclaration> declaration;

    private Health(Supplier<XCronDeclaration> declaration) {
        this.declaration = declaration;
    }

    /** Returns nothing without the Actuator. */
    static Optional<Object> indicator(ClassLoader loader, Supplier<XCronDeclaration> declaration) {
        return Stream.of(OF_BOOT_4, OF_BOOT_2_AND_3).filter(name -> ClassUtils.isPresent(name, loader)).findFirst()
            .map(name -> Proxies.implement(ClassUtils.resolveClassName(name, loader), new Health(declaration)));
    }

    /** Stands for {@code health()}, and for {@code getHealth} or {@code health} with {@code includeDetails}. */
    @Override
    public Object invoke(Object proxy, Method method, Object[] arguments) throws ReflectiveOperationException {
        XCronDeclaration current = declaration.get();
        Map<String, Object> details = new LinkedHashMap<>();
        if (arguments == null || Boolean.TRUE.equals(arguments[0])) {
            details.put("state", current.getState().name().toLowerCase(Locale.ROOT));
            current.getProblem().ifPresent(problem -> details.put("problem", problem));
            details.put("leftovers", current.getLeftovers());
        }
        String status = current.getHealth().name().toLowerCase(Locale.ROOT);
        Object builder = method.getReturnType().getMethod(status).invoke(null);
        Method withDetail = builder.getClass().getMethod("withDetail", String.class, Object.class);
        for (Map.Entry<String, Object> detail : details.entrySet()) {
            withDetail.invoke(builder, detail.getKey(), detail.getValue());
        }
        return builder.getClass().getMethod("build").invoke(builder);
    }
}
