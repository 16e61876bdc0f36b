package xcron.spring;

import java.util.Collection;
import java.util.Optional;
import java.util.function.Supplier;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.NoSuchBeanDefinitionException;
import xcron.client.XCronOutbox;

/**
 * The outbox of {@code xcron.outbox=true} in an application that has outboxes of its own. It is not a bean of their
 * type, because that would make their injection ambiguous.
 */
final class MainOutbox implements DisposableBean {
    final Optional<XCronOutbox> outbox;

    MainOutbox(ListableBeanFactory beans, Supplier<XCronOutbox> create) {
        outbox = isNeeded(beans) ? Optional.of(create.get()) : Optional.empty();
    }

    @Override
    public void destroy() {
        outbox.ifPresent(XCronOutbox::close);
    }

    /** Whether there is a main database, and it has no outbox. The targets of a router have their own. */
    private static boolean isNeeded(ListableBeanFactory beans) {
        Collection<XCronOutbox> own = BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, XCronOutbox.class).values();
        try {
            DataSource main = beans.getBean(DataSource.class);
            return own.stream().noneMatch(one -> one.getDatabase() == main) && !JoinedOutbox.isRouter(main);
        } catch (NoSuchBeanDefinitionException noneOrSeveral) {
            return false;
        }
    }
}
