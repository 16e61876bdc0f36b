package xcron.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;

/** Implements interfaces that this jar cannot name, because they differ between the versions of Spring. */
final class Proxies {
    private Proxies() {
    }

    /** The handler gets all methods except those of {@link Object}. */
    static Object implement(Class<?> type, InvocationHandler handler) {
        return Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            if (method.getDeclaringClass() != Object.class) {
                return handler.invoke(proxy, method, arguments);
            }
            return "equals".equals(method.getName()) ? proxy == arguments[0] : method.invoke(handler);
        });
    }
}
