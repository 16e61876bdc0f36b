package xcron.spring;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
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
        if (!PRESENT || !Present.register((outcome, wasOpen) -> action.accept(outcome != Outcome.ROLLED_BACK))) {
            action.accept(true);
        }
    }

    /** Calls the action at the end of the transaction if that has committed before this call, as in afterCommit(). */
    static void ifAlreadyCommitted(Runnable action) {
        Present.register((outcome, wasOpen) -> {
            if (outcome != Outcome.ROLLED_BACK && !wasOpen) {
                action.run();
            }
        });
    }

    /** Calls the action if the commit fails, or if the transaction has only joined one that Spring cannot follow. */
    static void ifOutcomeUnknown(Runnable action) {
        Present.register((outcome, wasOpen) -> {
            if (outcome == Outcome.UNKNOWN) {
                action.run();
            }
        });
    }

    /** In the order of the STATUS constants of TransactionSynchronization. */
    private enum Outcome { COMMITTED, ROLLED_BACK, UNKNOWN }

    /** Only this class names those of spring-tx. */
    private static final class Present {
        private Present() {
        }

        /**
         * It is a proxy, because the interface has more methods in each version.
         *
         * @param action learns how the transaction has ended, and whether it was still open at this call
         */
        static boolean register(BiConsumer<Outcome, Boolean> action) {
            if (!TransactionSynchronizationManager.isSynchronizationActive()
                || !TransactionSynchronizationManager.isActualTransactionActive()) {
                return false;
            }
            AtomicBoolean wasOpen = new AtomicBoolean();
            TransactionSynchronizationManager.registerSynchronization((TransactionSynchronization) Proxies.implement(
                TransactionSynchronization.class, (proxy, method, arguments) -> {
                    if ("beforeCompletion".equals(method.getName())) {
                        wasOpen.set(true);
                    } else if ("afterCompletion".equals(method.getName())) {
                        action.accept(Outcome.values()[(int) arguments[0]], wasOpen.get());
                    }
                    return "getOrder".equals(method.getName()) ? (Object) Ordered.LOWEST_PRECEDENCE : null;
                }));
            return true;
        }
    }
}
