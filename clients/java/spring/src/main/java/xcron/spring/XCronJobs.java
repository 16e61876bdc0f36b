package xcron.spring;

import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Map;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.ListableBeanFactory;
import xcron.client.XCronCalendar;
import xcron.client.XCronQueue;
import xcron.client.XCronTask;
import xcron.client.XCronTaskSet;

/** The bean that knows the {@link XCronJob} methods, and makes tasks for them. It calls no server. Thread-safe. */
public final class XCronJobs {
    private final ListableBeanFactory beans;
    private final Settings settings;

    // No lock, because a search can wait for Spring's. Two threads that search at once find the same.
    private volatile Map<String, Job> found;
    private volatile boolean setTaken;

    XCronJobs(ListableBeanFactory beans, Settings settings) {
        this.beans = beans;
        this.settings = settings;
    }

    /**
     * Begins a one-time task that calls a job's method, with the job's body, queue, time limits and retries.
     *
     * @param name that of the new task, such as {@code order/1001/cancel}
     * @param job the name in the {@link XCronJob}
     */
    public XCronTask.Builder at(String name, Instant time, String job) {
        return get(job).withRunOptions(XCronTask.at(name, time, get(job).path()));
    }

    /** Like {@link #at}, with a delay. Zero means now. */
    public XCronTask.Builder after(String name, Duration delay, String job) {
        return get(job).withRunOptions(XCronTask.after(name, delay, get(job).path()));
    }

    /** The jobs, and all beans that are tasks, queues or calendars. An application's own declaration starts with it. */
    public XCronTaskSet.Builder taskSet() {
        XCronTaskSet.Builder set = XCronTaskSet.named(settings.setName())
            .prune(settings.isOn("xcron.prune", false)).adopt(settings.isOn("xcron.adopt", false));
        all().values().forEach(job -> set.task(job.task));
        beansOf(XCronTask.class).forEach(set::task);
        beansOf(XCronQueue.class).forEach(set::queue);
        beansOf(XCronCalendar.class).forEach(set::calendar);
        setTaken = true;
        return set;
    }

    boolean isSetTaken() {
        return setTaken;
    }

    Map<String, Job> all() {
        if (found == null) {
            found = search();
        }
        return found;
    }

    /** Call it when all beans exist. Before that, Spring knows only the declared type of a bean from a method. */
    Map<String, Job> complete() {
        Map<String, Job> earlier = found;
        found = search();
        for (Job job : found.values()) {
            if (setTaken && !earlier.containsKey(job.name)) {
                throw job.method.refusal(
                    "was found after the tasks were declared; its @Bean method must return the bean's class", null);
            }
        }
        return found;
    }

    private Map<String, Job> search() {
        String[] names = BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, Object.class);
        return JobSearch.find(beans, names, settings);
    }

    private Job get(String name) {
        Job job = all().get(name);
        if (job == null) {
            throw new IllegalArgumentException("job is '" + name + "'; must be one of " + all().keySet());
        }
        return job;
    }

    private <T> Collection<T> beansOf(Class<T> type) {
        return BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, type).values();
    }
}
