package xcron.spring;

import java.net.HttpURLConnection;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.event.ApplicationContextEvent;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.ContextRefreshedEvent;
import xcron.client.FakeXCronClient;
import xcron.client.XCronCallbacks;
import xcron.client.XCronDeclaration;
import xcron.client.XCronHandler;
import xcron.client.XCronOutbox;
import xcron.client.XCronOutcome;
import xcron.client.XCronResponse;

/**
 * Runs the jobs from the start of a context to its end. It checks them when all beans exist, declares them when the
 * start has succeeded in a web server, and lets them end before any bean is destroyed. Thread-safe.
 */
final class Worker
    implements SmartInitializingSingleton, ApplicationListener<ApplicationContextEvent>, DisposableBean,
    Endpoint.Receiver {
    static final String BEAN = "xcronWorker";

    private final ApplicationContext context;
    private final ConfigurableListableBeanFactory beans;
    private final Settings settings;
    private final XCronJobs jobs;
    private final CompletableFuture<Void> listening;

    // Requests can come while the context starts, and the handlers are written last.
    private volatile XCronCallbacks callbacks;
    private volatile Map<String, XCronHandler> handlers = new HashMap<>();
    private volatile Collection<XCronOutbox> outboxes = Collections.emptyList();

    Worker(
        ApplicationContext context, ConfigurableListableBeanFactory beans, Settings settings, XCronJobs jobs,
        CompletableFuture<Void> listening) {
        this.context = context;
        this.beans = beans;
        this.settings = settings;
        this.jobs = jobs;
        this.listening = listening;
    }

    @Override
    public void afterSingletonsInstantiated() {
        Map<String, XCronHandler> bound = new HashMap<>();
        Spans spans = new Spans(beans);
        Map<String, Job> all = jobs.complete();
        for (Job job : all.values()) {
            if (!beans.containsBean(Beans.ENDPOINT)) {
                throw job.method.refusal("needs Spring MVC for its callbacks; add spring-webmvc", null);
            }
            XCronHandler handler = spans.around(job.name, job.method.handlerOn(beans.getBean(job.method.beanName)));
            bound.put(job.name, job.acceptsTests() ? XCronHandler.acceptTests(handler) : handler);
            beans.registerDependentBean(job.method.beanName, BEAN);
        }

        // One-time tasks keep the URL that they were scheduled with.
        all.values().forEach(job -> job.formerName().ifPresent(name -> bound.putIfAbsent(name, bound.get(job.name))));

        // A test of a controller needs no secret, unless it sends a callback.
        callbacks = bound.isEmpty() || WebServers.isMocked(context) ? null : beans.getBean(XCronCallbacks.class);
        handlers = bound;
    }

    /** The events of child contexts come here too. */
    @Override
    public void onApplicationEvent(ApplicationContextEvent event) {
        ApplicationContext source = event.getApplicationContext();
        if (event instanceof ContextRefreshedEvent && source == context) {
            declare();
            if (!jobs.fake().isPresent()) {
                outboxes = jobs.outboxes();
                outboxes.forEach(XCronOutbox::start);
            }
        } else if (event instanceof ContextRefreshedEvent) {
            for (Job job : JobSearch.find(source, source.getBeanNamesForType(Object.class), settings).values()) {
                throw job.method.refusal("is in a child of the context that has @EnableXCron; move one of them", null);
            }
        } else if (event instanceof ContextClosedEvent && source == context) {
            endJobs();
        }
        if (event instanceof ContextRefreshedEvent && (WebServers.isServed(source) || needsNoServer())) {
            listening.complete(null);
        }
    }

    /** Events can be asynchronous, and a failed start has none. So this bean also ends before those of the jobs. */
    @Override
    public void destroy() {
        endJobs();
        jobs.background.close();
    }

    @Override
    public void receive(Endpoint.Call call, Endpoint.Reply reply) throws Exception {
        if (handlers.isEmpty() || !Endpoint.CHECK.equals(call.job) && !handlers.containsKey(call.job)) {
            // In a rolling deployment, the retry can reach an instance that has the job.
            reply.send(HttpURLConnection.HTTP_NOT_FOUND, "this instance has no @XCronJob with this name");
            return;
        }
        if (callbacks == null) {
            callbacks = beans.getBean(XCronCallbacks.class);
        }
        XCronResponse response = respond(call, call.target);

        // A proxy may have put the context path in the place of the path of the callback URL.
        if (response.getStatus() == HttpURLConnection.HTTP_UNAUTHORIZED && !call.contextPath.isEmpty()
            && call.target.startsWith(call.contextPath) && settings.find("xcron.callback-url").isPresent()) {
            response = respond(call, call.target.substring(call.contextPath.length()));
        }
        reply.send(response.getStatus(), response.getHeaders(), response.getBody());
        response.holdForJob(reply.out());
    }

    /** Returns what answers in the place of the job, after the signature was checked. */
    private Optional<XCronHandler> findAnswer(Endpoint.Call call, String target) {
        if (Endpoint.CHECK.equals(call.job)) {
            return Optional.of(XCronHandler.acceptTests(run -> XCronOutcome.done(settings.setName())));
        }

        if (outboxes.isEmpty()) {
            return Optional.empty();
        }

        // The task of a job is declared, and not scheduled through the outbox.
        return callbacks.verify(call.method, target, call.headers, call.body)
            .filter(run -> !handlers.containsKey(run.getTaskName()))
            .flatMap(run -> XCronOutbox.findObjection(outboxes, run.getTaskName(), run.getScheduledTime()))
            .map(why -> run -> XCronOutcome.tryAgain(why));
    }

    private XCronResponse respond(Endpoint.Call call, String target) {
        Optional<XCronHandler> answer = findAnswer(call, target);
        return answer.isPresent()
            ? callbacks.handle(call.method, target, call.headers, call.body, answer.get())
            : callbacks.longJob(call.method, target, call.headers, call.body, handlers.get(call.job));
    }

    private void endJobs() {
        if (callbacks != null) {
            callbacks.close();
        }
    }

    /** A program without jobs can declare tasks that call others. If it has none, it has nothing to declare. */
    private boolean needsNoServer() {
        return handlers.isEmpty() && !WebServers.isMocked(context) && jobs.hasOtherItems();
    }

    private void declare() {
        boolean isFaked = beans.getBeanNamesForType(FakeXCronClient.class).length > 0;
        if (WebServers.isMocked(context) && (handlers.isEmpty() || !isFaked)) {
            return;
        }

        // The declaration starts when its bean is first asked for.
        BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, XCronDeclaration.class);
        if (!handlers.isEmpty() && !jobs.isSetTaken()) {
            throw new IllegalStateException("the application's own XCronDeclaration lacks the jobs " + handlers.keySet()
                + "; begin its set with XCronJobs.taskSet()");
        }
    }
}
