package xcron.spring;

import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.UndeclaredThrowableException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.Scheduled;
import xcron.client.XCronHandler;
import xcron.client.XCronOutcome;
import xcron.client.XCronRun;

/** A method with {@link XCronJob}: which ones can be jobs, and how they are called. Immutable. */
final class JobMethod {
    final String beanName;

    private final Class<?> beanClass;
    private final Method method;

    JobMethod(String beanName, Class<?> beanClass, Method method) {
        this.beanName = beanName;
        this.beanClass = beanClass;
        this.method = method;
        int modifiers = method.getModifiers();
        require(Modifier.isPublic(modifiers) && !Modifier.isStatic(modifiers) && !Modifier.isFinal(modifiers),
            "must be public, and not static or final, so that a proxy can call it");
        require(Arrays.asList(void.class, String.class, XCronOutcome.class).contains(method.getReturnType()),
            "returns " + method.getReturnType().getSimpleName() + "; must return void, String or XCronOutcome");
        long runs = Arrays.stream(method.getParameterTypes()).filter(XCronRun.class::equals).count();
        require(runs <= 1 && method.getParameterCount() - runs <= 1, "must take at most an XCronRun and one body");
        for (Type type : method.getGenericParameterTypes()) {
            require(isReadable(type), "takes " + type.getTypeName()
                + "; the body must be a class of your own, an array, a Map<String, Object> or a String");
        }
        require(AnnotationUtils.findAnnotation(method, Async.class) == null
            && AnnotationUtils.findAnnotation(beanClass, Async.class) == null,
            "must not be @Async, or its run would succeed before the work is done");
        require(AnnotationUtils.findAnnotation(method, Scheduled.class) == null,
            "must not be @Scheduled too, or two schedulers would run it");
    }

    /** The bean can be a proxy, and the calls go through it. */
    XCronHandler handlerOn(Object bean) {
        Method invocable;
        try {
            invocable = AopUtils.selectInvocableMethod(method, bean.getClass());
        } catch (IllegalStateException hidden) {
            throw refusal("is in no interface of the bean's proxy; add it to one, or set proxyTargetClass", hidden);
        }
        invocable.setAccessible(true);
        CancelledCalls.addTo(bean);
        return run -> call(bean, invocable, run);
    }

    IllegalStateException refusal(String problem, Exception cause) {
        return new IllegalStateException("@XCronJob " + this + " " + problem, cause);
    }

    @Override
    public String toString() {
        return beanClass.getName() + "." + method.getName() + " of bean '" + beanName + "'";
    }

    /** A body is an object or an array, and is read without type arguments. */
    private static boolean isReadable(Type type) {
        if (type instanceof ParameterizedType) {
            return type.getTypeName().matches("java\\.util\\.Map<java\\.lang\\.String, (java\\.lang\\.Object|\\?)>");
        }
        return type instanceof Class && !((Class<?>) type).isPrimitive()
            && !Number.class.isAssignableFrom((Class<?>) type);
    }

    private static Object argumentOf(Class<?> type, XCronRun run) {
        if (type == XCronRun.class) {
            return run;
        }
        if (type == byte[].class) {
            return run.getBody();
        }
        return type == String.class ? new String(run.getBody(), StandardCharsets.UTF_8) : run.getBody(type);
    }

    private XCronOutcome call(Object bean, Method invocable, XCronRun run) throws Exception {
        Object[] arguments;
        try {
            arguments = Arrays.stream(method.getParameterTypes()).map(type -> argumentOf(type, run)).toArray();
        } catch (UncheckedIOException wrong) {
            return XCronOutcome.giveUp("the body does not fit " + this + ": " + wrong.getCause().getMessage());
        }
        try {
            Object result = CancelledCalls.call(run, invocable, bean, arguments);
            return result instanceof XCronOutcome ? (XCronOutcome) result : XCronOutcome.done((String) result);
        } catch (InvocationTargetException wrapped) {
            Throwable thrown = wrapped.getCause();
            Throwable failure = thrown instanceof UndeclaredThrowableException ? thrown.getCause() : thrown;
            throw failure instanceof Exception ? (Exception) failure : wrapped;
        }
    }

    private void require(boolean holds, String problem) {
        if (!holds) {
            throw refusal(problem, null);
        }
    }
}
