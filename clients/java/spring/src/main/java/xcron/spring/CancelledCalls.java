package xcron.spring;

import java.lang.reflect.Method;
import org.aopalliance.intercept.MethodInterceptor;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.aop.framework.Advised;
import xcron.client.XCronOutcome;
import xcron.client.XCronRun;

/**
 * Ends the call of a cancelled job with a CancellationException, inside the proxy of its bean. A transaction around the
 * method then rolls back. It would commit after a return, and by default also after an InterruptedException.
 */
final class CancelledCalls implements MethodInterceptor {
    private static final CancelledCalls INSTANCE = new CancelledCalls();

    /** The run whose method is about to be called on this thread. Calls that the method makes do not see it. */
    private static final ThreadLocal<XCronRun> ENTERING = new ThreadLocal<>();

    private CancelledCalls() {
    }

    static void addTo(Object bean) {
        if (bean instanceof Advised && !((Advised) bean).isFrozen() && ((Advised) bean).indexOf(INSTANCE) < 0) {
            ((Advised) bean).addAdvice(INSTANCE);
        }
    }

    static Object call(XCronRun run, Method method, Object bean, Object[] arguments)
        throws ReflectiveOperationException {
        ENTERING.set(run);
        try {
            Object result = method.invoke(bean, arguments);

            // If the proxy has checked, the transaction has committed, and a later cancellation changes nothing.
            return ENTERING.get() == null ? result : checked(run, result);
        } finally {
            ENTERING.remove();
        }
    }

    @Override
    public Object invoke(MethodInvocation invocation) throws Throwable {
        XCronRun run = ENTERING.get();
        if (run == null) {
            return invocation.proceed();
        }
        ENTERING.remove();
        try {
            return checked(run, invocation.proceed());
        } catch (Exception failure) {
            if (!(failure instanceof RuntimeException)) {
                run.throwIfCancelled();
            }
            throw failure;
        }
    }

    private static Object checked(XCronRun run, Object result) {
        if (!(result instanceof XCronOutcome)) {
            run.throwIfCancelled();
        }
        return result;
    }
}
