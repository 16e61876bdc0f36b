package xcron.spring;

import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import xcron.client.FakeXCronClient;
import xcron.client.XCronCalendar;
import xcron.client.XCronClient;
import xcron.client.XCronOutbox;
import xcron.client.XCronQueue;
import xcron.client.XCronScheduled;
import xcron.client.XCronTask;
import xcron.client.XCronTaskSet;

/** The bean that knows the {@link XCronJob} methods, and makes tasks for them. Thread-safe. */
public final class XCronJobs {
    private static final Log LOG = LogFactory.getLog("xcron.client");

    final BackgroundCalls background = new BackgroundCalls();

    private final ConfigurableListableBeanFactory beans;
    private final Settings settings;

    // No lock, because a search can wait for Spring's. Two threads that search at once find the same.
    private volatile Map<String, Job> found;
    private volatile boolean setTaken;

    XCronJobs(ConfigurableListableBeanFactory beans, Settings settings) {
        this.beans = beans;
        this.settings = settings;
    }

    /**
     * Begins a one-time task that calls a job's method, with the job's body, queue, time limits and retries.
     *
     * @param name that of the new task, such as {@code order/1001/cancel}
     * @param job the name in the {@link XCronJob}. A program without jobs can name that of another program
     */
    public XCronTask.Builder at(String name, Instant time, String job) {
        return taskOf(job, path -> XCronTask.at(name, time, path));
    }

    /** Like {@link #at}, with a delay. Zero means now. */
    public XCronTask.Builder after(String name, Duration delay, String job) {
        return taskOf(job, path -> XCronTask.after(name, delay, path));
    }

    /**
     * Schedules a task in the current transaction, through the outbox that {@code xcron.outbox=true} switches on. So
     * the task exists if the transaction commits, whatever fails afterwards. See {@link XCronOutbox#schedule}. If there
     * is a {@link FakeXCronClient} bean, that gets the task after the commit, and no table is needed.
     *
     * <p>After the end of the transaction, as in a {@code @TransactionalEventListener}, the row is committed at once.
     */
    public void scheduleInTransaction(XCronTask task) {
        write((outbox, transaction) -> outbox.schedule(transaction, task), fake -> fake.schedule(task));
    }

    /** Deletes a task in the same way as {@link #scheduleInTransaction} schedules one. */
    public void deleteInTransaction(String name) {
        write((outbox, transaction) -> outbox.delete(transaction, name), fake -> fake.delete(name));
    }

    /**
     * Schedules a task in the background when the current transaction has committed, or at once if there is none. The
     * caller never waits for xcron. A failure is logged, and so is a call that finds 10,000 others waiting. The task is
     * lost if the process dies first; {@link #scheduleInTransaction} prevents that.
     *
     * @return the result of the call. After a rollback, it is cancelled
     */
    public CompletableFuture<XCronScheduled> scheduleAfterCommit(XCronTask task) {
        CompletableFuture<XCronScheduled> result = new CompletableFuture<>();
        if (!settings.isEnabled() && beansOf(XCronClient.class).isEmpty()) {
            LOG.error("The task " + task.getName() + " is not scheduled, because xcron.enabled is false.");
            result.completeExceptionally(new IllegalStateException("xcron.enabled is false"));
            return result;
        }
        XCronClient client = beans.getBean(XCronClient.class);
        Transactions.afterEnd(mayHaveCommitted -> {
            if (mayHaveCommitted) {
                background.schedule(client, task, result);
            } else {
                result.cancel(false);
            }
        });
        return result;
    }

    /** The jobs, and all beans that are tasks, queues or calendars. An application's own declaration starts with it. */
    public XCronTaskSet.Builder taskSet() {
        XCronTaskSet.Builder set = XCronTaskSet.named(settings.setName())
            .prune(settings.isOn("xcron.prune", false)).adopt(settings.isOn("xcron.adopt", false))
            .checkPath(all().isEmpty() ? null : Endpoint.PATH + Endpoint.CHECK);
        Set<String> idle = findIdle();
        all().values().forEach(job -> set.task(idle.contains(job.name) ? job.idleTask() : job.task));
        beansOf(XCronTask.class).forEach(set::task);
        beansOf(XCronQueue.class).forEach(set::queue);
        beansOf(XCronCalendar.class).forEach(set::calendar);
        setTaken = true;
        return set;
    }

    Collection<XCronOutbox> outboxes() {
        Collection<XCronOutbox> all = new ArrayList<>(beansOf(XCronOutbox.class));
        beansOf(MainOutbox.class).forEach(main -> main.outbox.ifPresent(all::add));
        return all;
    }

    Optional<FakeXCronClient> fake() {
        return beansOf(FakeXCronClient.class).stream().findFirst();
    }

    boolean hasOtherItems() {
        return Stream.of(XCronTask.class, XCronQueue.class, XCronCalendar.class)
            .anyMatch(type -> !beansOf(type).isEmpty());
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
        JobSearch.createHidden(beans);
        found = search();
        for (Job job : found.values()) {
            if (setTaken && !earlier.containsKey(job.name)) {
                throw job.method.refusal(
                    "was found after the tasks were declared; its @Bean method must return the bean's class", null);
            }
        }
        return found;
    }

    private void write(JoinedOutbox.Insert insert, Consumer<XCronClient> ofFake) {
        Optional<FakeXCronClient> fake = fake();
        if (fake.isPresent()) {
            Transactions.afterEnd(committed -> fake.filter(any -> committed).ifPresent(ofFake));
        } else if (outboxes().isEmpty()) {
            throw new IllegalStateException(
                "there is no outbox; create the table xcron_outbox, and set xcron.outbox to true");
        } else {
            JoinedOutbox.write(outboxes(), insert);
        }
    }

    /** The jobs that are switched off, and all that await them. The servers would refuse their order and needs. */
    private Set<String> findIdle() {
        Set<String> idle = new HashSet<>();
        all().values().stream().filter(Job::isSwitchedOff).forEach(job -> idle.add(job.name));
        for (int known = 0; known < idle.size();) {
            known = idle.size();
            for (Job job : all().values()) {
                if (job.awaited().anyMatch(idle::contains) && idle.add(job.name)) {
                    LOG.warn("The job " + job.name + " has no due times, because a job before it is switched off.");
                }
            }
        }
        return idle;
    }

    private Map<String, Job> search() {
        String[] names = BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, Object.class);
        return JobSearch.find(beans, names, settings);
    }

    private XCronTask.Builder taskOf(String name, Function<String, XCronTask.Builder> withPath) {
        Job job = all().get(name);
        if (job == null && !all().isEmpty()) {
            throw new IllegalArgumentException("job is '" + name + "'; must be one of " + all().keySet()
                + ". For the job of another program, give its name as the path of an XCronTask");
        }
        return job == null ? withPath.apply(name) : job.withRunOptions(withPath.apply(job.path()));
    }

    private <T> Collection<T> beansOf(Class<T> type) {
        return BeanFactoryUtils.beansOfTypeIncludingAncestors(beans, type).values();
    }
}
