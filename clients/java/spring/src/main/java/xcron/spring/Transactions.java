package xcron.spring;

import java.util.function.Consumer;
import org.springframework.core.Ordered;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Waits for the end of Spring's transactions. An application does not need to have spring-tx. */
final class Transactions {
    private static final boolean PRESENT = ClassUtils.isPresent(
        "org.springframework.transaction.support.TransactionSynchronization", Transactions.class.getClassLoader());

    private Transactions() {
    }

    /** The action learns whether the transaction may have committed. Without one, it is called at once. */
    static void afterEnd(Consumer<Boolean> action) {
        if (!PRESENT || !Present.register(action)) {
            action.accept(true);
        }
    }

    /** Only this class names those of spring-tx. */
    private static final class Present {
        private Present() {
        }

        /** It is a proxy, because the interface has more methods in each version. */
        static boolean register(Consumer<Boolean> action) {
            if (!TransactionSynchronizationManager.isSynchronizationActive()
                || !TransactionSynchronizationManager.isActualTransactionActive()) {
                return false;
            }
            TransactionSynchronizationManager.registerSynchronization((TransactionSynchronization) Proxies.implement(
                TransactionSynchronization.class, (proxy, method, arguments) -> {
                    if ("afterCompletion".equals(method.getName())) {
                        action.accept((int) arguments[0] != TransactionSynchronization.STATUS_ROLLED_BACK);
                    }
                    return "getOrder".equals(method.getName()) ? (Object) Ordered.LOWEST_PRECEDENCE : null;
                }));
            return true;
        }
    }
}
