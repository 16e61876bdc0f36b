package xcron.spring;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ApplicationContextEvent;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.ContextRefreshedEvent;
import xcron.client.XCronCallbacks;
import xcron.client.XCronDeclaration;
import xcron.client.XCronHandler;
import xcron.client.XCronResponse;

/**
 * Runs the jobs from the start of a context to its end. It checks them when all beans exist, declares them when the
 * start has succeeded, and stops them before any bean is destroyed. Thread-safe.
 */
final class Worker implements SmartInitializingSingleton, ApplicationListener<ApplicationContextEvent>, DisposableBean {
    static final String BEAN = "xcronWorker";

    private final ApplicationContext context;
    private final ConfigurableListableBeanFactory beans;
    private final Settings settings;
    private final XCronJobs jobs;

    // Requests can come while the context starts, and the handlers are written last.
    private volatile XCronCallbacks callbacks;
    private volatile Map<String, XCronHandler> handlers = new HashMap<>();

    Worker(ApplicationContext context, ConfigurableListableBeanFactory beans, Settings settings, XCronJobs jobs) {
        this.context = context;
        this.beans = beans;
        this.settings = settings;
        this.jobs = jobs;
    }

    @Override
    public void afterSingletonsInstantiated() {
        Map<String, XCronHandler> bound = new HashMap<>();
        for (Job job : jobs.complete().values()) {
            if (!beans.containsBean(Beans.ENDPOINT)) {
                throw job.method.refusal("needs Spring MVC for its callbacks; add spring-webmvc", null);
            }
            bound.put(job.name, job.method.handlerOn(beans.getBean(job.method.beanName)));
            beans.registerDependentBean(job.method.beanName, BEAN);
        }
        callbacks = bound.isEmpty() ? null : beans.getBean(XCronCallbacks.class);
        handlers = bound;
    }

    /** The events of child contexts come here too. */
    @Override
    public void onApplicationEvent(ApplicationContextEvent event) {
        ApplicationContext source = event.getApplicationContext();
        if (event instanceof ContextRefreshedEvent && source == context) {
            declare();
        } else if (event instanceof ContextRefreshedEvent) {
            for (Job job : JobSearch.find(source, source.getBeanNamesForType(Object.class), settings).values()) {
                throw job.method.refusal("is in a child of the context that has @EnableXCron; move one of them", null);
            }
        } else if (event instanceof ContextClosedEvent && source == context) {
            destroy();
        }
    }

    /** Events can be asynchronous, and a failed start has none. So this bean also ends before those of the jobs. */
    @Override
    public void destroy() {
        if (callbacks != null) {
            callbacks.close();
        }
    }

    /** Returns nothing if this instance has no such job. */
    Optional<XCronResponse> receive(String job, Map<String, ?> headers, byte[] body) {
        return Optional.ofNullable(handlers.get(job)).map(handler -> callbacks.longJob(headers, body, handler));
    }

    private void declare() {
        // The declaration starts when its bean is first asked for.
        BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, XCronDeclaration.class);
        if (!handlers.isEmpty() && !jobs.isSetTaken()) {
            throw new IllegalStateException("the application's own XCronDeclaration lacks the jobs " + handlers.keySet()
                + "; begin its set with XCronJobs.taskSet()");
        }
    }
}
