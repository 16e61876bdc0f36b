package xcron.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CountDownLatch;
import java.util.logging.Level;
import java.util.stream.Collectors;

/**
 * Declares the tasks of an application in the background, until it works. The application starts without xcron.
 * Thread-safe.
 *
 * <p>With a {@link XCronTaskSet.Builder#checkPath}, it changes a set that exists only after a test callback has reached
 * an instance that declares the same. It also undoes the changes of another version when that version is gone.
 *
 * <p>It compares the set every 20 seconds, and warns about leftovers and about tasks that somebody has changed or
 * deleted. It does not undo what people have done, and it {@link XCronTaskSet.Builder#prune prunes} only when it
 * declares the set.
 */
public final class XCronDeclaration implements AutoCloseable {
    private static final int MAX_NAMED_TASKS = 20;

    /** The waits, as multiples of the first one, which is a second. */
    private static final int MAX_PENDING_WAIT = 30;
    private static final int REFUSED_WAIT = 60;
    private static final int DECLARED_WAIT = 20;

    /** While all is well, only so many comparisons are followed by a test callback. */
    private static final int LOOKS_FOR_ONE_TEST = 15;

    private final XCronClient client;
    private final XCronTaskSet set;
    private final Duration firstWait;
    private final CallbackCheck check;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Thread thread;

    // Only the thread writes it. Health checks read it.
    private volatile Status status = new Status(State.PENDING, Health.UP, null, Collections.emptyList());

    // Only the thread uses these.
    private boolean isDeclared;
    private boolean owesPrune;
    private ServingVersion version;
    private int calmLooks;

    /** How far the declaration is. */
    public enum State {
        /** No server has taken the tasks yet. Those of an earlier start go on. */
        PENDING,
        /** The servers have taken the tasks. */
        DECLARED,
        /** A task or a setting is wrong, so nothing was changed. It is tried again each minute. */
        REFUSED
    }

    /** Whether the jobs of this application can run. Do not make its readiness depend on it. */
    public enum Health {
        /** Nothing is known to be wrong. An outage of xcron leaves it so. */
        UP,
        /**
         * A test callback has not arrived, as is usual while a new instance starts behind a load balancer. Or xcron
         * cannot tell whether a task is renamed, and the tasks of an earlier start go on until a person decides.
         */
        UNKNOWN,
        /** The set or a test callback was refused, or the tasks call another address. */
        DOWN
    }

    private XCronDeclaration(XCronClient client, XCronTaskSet set, Duration firstWait) {
        this.client = Objects.requireNonNull(client, "client");
        this.set = Objects.requireNonNull(set, "set");
        this.firstWait = firstWait;
        if (set.dryRun) {
            throw new IllegalArgumentException("set " + set.name + " is a dry run; give it to XCronClient.apply");
        }
        check = client instanceof HttpXCronClient ? ((HttpXCronClient) client).checkOf(set) : null;
        thread = Threads.daemon("xcron-declaration-" + set.name, this::runLoop);
    }

    /** Returns at once. The set must not be a dry run. */
    public static XCronDeclaration start(XCronClient client, XCronTaskSet set) {
        return start(client, set, Duration.ofSeconds(1));
    }

    /** Like the other method, but it stays pending until the stage completes, such as when the web server listens. */
    public static XCronDeclaration start(XCronClient client, XCronTaskSet set, CompletionStage<?> listening) {
        XCronDeclaration declaration = new XCronDeclaration(client, set, Duration.ofSeconds(1));
        listening.thenRun(declaration.thread::start);
        return declaration;
    }

    static XCronDeclaration start(XCronClient client, XCronTaskSet set, Duration firstWait) {
        XCronDeclaration declaration = new XCronDeclaration(client, set, firstWait);
        declaration.thread.start();
        return declaration;
    }

    /** Once it is {@link State#DECLARED}, it stays so. */
    public State getState() {
        return status.state;
    }

    /** For a health check. {@link #getProblem} has the cause. */
    public Health getHealth() {
        return status.health;
    }

    /**
     * Why the tasks are pending or refused. If they are declared: how the cluster differs from the set, for example
     * because a person has changed a task. Leftovers are not in it.
     */
    public Optional<String> getProblem() {
        return Optional.ofNullable(status.problem);
    }

    /** The sorted names of the tasks that belong to the set, and that this application does not declare. */
    public List<String> getLeftovers() {
        return status.leftovers;
    }

    /** Stops the work in the background, and does not wait for a call in progress. The tasks stay in xcron. */
    @Override
    public void close() {
        closed.countDown();
        thread.interrupt();
    }

    /** Codes from 1050 to 1059 say that the cluster cannot write now. Instances that start together can collide. */
    private static boolean isRefusal(Throwable failure) {
        if (!(failure instanceof XCronException)) {
            // Such as a path without a callbackUrl, or a body that is not JSON.
            return true;
        }
        int code = ((XCronException) failure).getCode();
        return code != 0 && code / 10 != XCronException.UNAVAILABLE / 10 && code != XCronException.INTERNAL
            && !"concurrent_change".equals(((XCronException) failure).getReason());
    }

    /** It depends on the stored tasks, so the same code can be right in one cluster and refused in the next. */
    private static boolean isUnclearRename(Throwable failure) {
        return failure instanceof XCronException && "rename_unclear".equals(((XCronException) failure).getReason());
    }

    private boolean mayBeOfPrune(XCronException refusal) {
        return set.prune && refusal.getCode() == XCronException.CONFLICT && isRefusal(refusal);
    }

    private static String listOf(List<String> items, String separator) {
        return items.stream().limit(MAX_NAMED_TASKS).collect(Collectors.joining(separator))
            + (items.size() > MAX_NAMED_TASKS ? " (and " + (items.size() - MAX_NAMED_TASKS) + " more)" : "");
    }

    private void runLoop() {
        version = check == null ? null : check.open();
        if (version == null && !(client instanceof FakeXCronClient) && (set.prune || !set.tasks.isEmpty())) {
            Servers.LOG.warning("The set " + set.name + " is declared without a test callback. So each start changes"
                + " it, also that in a test or on a laptop. Give it a checkPath, and a task of this application.");
        }
        int backoff = 1;
        while (closed.getCount() > 0) {
            int wait = DECLARED_WAIT;
            try {
                boolean awaitsCallback = look();
                wait = awaitsCallback ? backoff : wait;
                backoff = awaitsCallback ? Math.min(2 * backoff, MAX_PENDING_WAIT) : 1;
            } catch (RuntimeException | Error failure) {
                fail(failure);
                wait = isRefusal(failure) ? REFUSED_WAIT : backoff;
                backoff = Math.min(2 * backoff, MAX_PENDING_WAIT);
            }
            Threads.pause(closed, firstWait.multipliedBy(wait));
        }
        if (check != null) {
            check.close();
        }
    }

    /** Returns whether a test callback has failed. */
    private boolean look() {
        try {
            return !isDeclared && isHeldBack() || compare();
        } catch (XCronException refusal) {
            if (!isDeclared && isUnclearRename(refusal)) {
                addNewItems(client.apply(set.with(Collections.emptyList()).prune(false).plan().build()).getChanges());
            }
            throw refusal;
        }
    }

    private boolean compare() {
        List<XCronChange> changes = isDeclared ? plan() : Collections.emptyList();
        if (version != null && version.mayRepair(changes, this::listSet)) {
            declareAndPrune();
            Servers.LOG.warning("The set " + set.name + " is declared again, because the version that had changed it"
                + " gets no callbacks any more.");
            changes = Collections.emptyList();
        }
        boolean isCalm = status.state == State.DECLARED && status.problem == null && status.leftovers.isEmpty();
        if (changes.isEmpty() && isCalm && !owesPrune && ++calmLooks % LOOKS_FOR_ONE_TEST != 0) {
            return false;
        }

        List<String> problems = new ArrayList<>();
        if (!changes.isEmpty()) {
            List<String> changed = changes.stream().map(XCronChange::getName).collect(Collectors.toList());
            problems.add("Since this application declared them, these were changed or deleted: " + listOf(changed, ", ")
                + ". If another version did that, this instance undoes it when that version is gone. To undo the change"
                + " of a person, restart an instance.");
        } else if (!isDeclared || owesPrune) {
            declareAndPrune().ifPresent(problems::add);
        }
        List<String> leftovers = status.leftovers;
        Health health = status.state == State.DECLARED ? status.health : Health.UP;
        try {
            List<XCronStoredTask> stored = listSet();
            leftovers = leftoversIn(stored);
            Optional<String> elsewhere = check == null ? Optional.empty() : check.findElsewhere(stored);
            Optional<CallbackCheck.Answer> fault = check == null ? Optional.empty() : check.findFault();
            elsewhere.ifPresent(problems::add);
            fault.ifPresent(found -> problems.add("Its jobs cannot run. " + found.text));
            health = elsewhere.isPresent() ? Health.DOWN : healthOf(fault);
            return fault.isPresent();
        } finally {
            String problem = problems.isEmpty() ? null : String.join(" ", problems);
            publish(new Status(State.DECLARED, health, problem, leftovers));
        }
    }

    /** A new set harms nothing, and xcron alerts about its jobs if their callbacks never arrive. */
    private boolean isHeldBack() {
        List<XCronStoredTask> stored = version == null ? Collections.emptyList() : findStored();
        Optional<CallbackCheck.Answer> obstacle = stored.isEmpty() ? Optional.empty() : version.findObstacle();
        if (obstacle.isPresent()) {
            // A wrong set must show before the instance gets any traffic.
            addNewItems(plan());
            String why = check.findElsewhere(stored).map(moved -> moved + " ").orElse("")
                + "This instance changes the set only when callbacks reach it. " + obstacle.get().text;
            publish(new Status(State.PENDING, healthOf(obstacle), why, status.leftovers));
        }
        return obstacle.isPresent();
    }

    /** The first request may schedule a task that needs a new queue. Such items belong to no set. */
    private void addNewItems(List<XCronChange> plan) {
        Set<String> missing = plan.stream().filter(change -> "create".equals(change.getAction()))
            .map(change -> change.getKind() + " " + change.getName()).collect(Collectors.toSet());
        set.queues.stream().filter(queue -> missing.contains("queue " + queue.getName())).forEach(client::setQueue);
        set.calendars.stream().filter(calendar -> missing.contains("calendar " + calendar.getName()))
            .forEach(client::setCalendar);
    }

    private static Health healthOf(Optional<CallbackCheck.Answer> fault) {
        return fault.map(found -> found.mayPass ? Health.UNKNOWN : Health.DOWN).orElse(Health.UP);
    }

    private List<XCronStoredTask> listSet() {
        return client.list(XCronTaskFilter.builder().set(set.name).build()).collect(Collectors.toList());
    }

    /** The stored tasks that a declaration would change. With adopt, they can belong to no set. */
    private List<XCronStoredTask> findStored() {
        List<XCronStoredTask> stored = listSet();
        for (XCronTask task : set.adopt ? set.tasks : Collections.<XCronTask>emptyList()) {
            Optional<XCronStoredTask> own = client.query(task.getName());
            (own.isPresent() ? own : ApiValues.text(task.getOptions(), "renamed_from").flatMap(client::query))
                .filter(found -> !found.getJson().hasNonNull("set")).ifPresent(stored::add);
        }
        return stored;
    }

    /** Returns what an apply would create or update. Leftovers are reported apart. */
    private List<XCronChange> plan() {
        XCronApplied plan;
        try {
            plan = client.apply(set.with(set.tasks).plan().build());
        } catch (XCronException refusal) {
            if (!mayBeOfPrune(refusal)) {
                throw refusal;
            }
            plan = client.apply(set.with(set.tasks).prune(false).plan().build());
        }
        return plan.getChanges().stream().filter(change -> !"delete".equals(change.getAction()))
            .collect(Collectors.toList());
    }

    private List<String> leftoversIn(List<XCronStoredTask> stored) {
        Set<String> names = set.tasks.stream().map(XCronTask::getName).collect(Collectors.toSet());
        return Collections.unmodifiableList(stored.stream()
            .map(task -> Objects.toString(task.getName(), task.getId())).filter(name -> !names.contains(name))
            .sorted().collect(Collectors.toList()));
    }

    /**
     * A leftover whose job is at work cannot be deleted. That must not keep the other tasks from being declared, so it
     * is only returned as a problem.
     */
    private Optional<String> declareAndPrune() {
        try {
            declare(set.prune);
            owesPrune = false;
            return Optional.empty();
        } catch (XCronException refusal) {
            if (!mayBeOfPrune(refusal)) {
                throw refusal;
            }
            declare(false);
            owesPrune = true;
            return Optional.of("The leftovers cannot be pruned yet: " + refusal.getMessage());
        }
    }

    private void declare(boolean prune) {
        XCronClient noting = version == null ? client : client.withNote(version.note());
        for (XCronChange change : noting.apply(set.with(set.tasks).prune(prune).build()).getChanges()) {
            Servers.LOG.info("Set " + set.name + ": " + change.getAction() + " " + change.getKind() + " "
                + change.getName() + ".");
        }
        isDeclared = true;
    }

    private void fail(Throwable failure) {
        String why = failure instanceof XCronException ? failure.getMessage() : new Causes(failure).summary();
        if (isDeclared) {
            // An outage is no news about the tasks.
            String problem = isRefusal(failure) ? "The set cannot be checked: " + why : status.problem;
            publish(new Status(State.DECLARED, status.health, problem, status.leftovers));
        } else if (closed.getCount() > 0) {
            Health ifRefused = isUnclearRename(failure) ? Health.UNKNOWN : Health.DOWN;
            publish(isRefusal(failure)
                ? new Status(State.REFUSED, ifRefused, why, status.leftovers)
                : new Status(State.PENDING, Health.UP, why, status.leftovers));
        }
    }

    /** Logs what is new. The cause of an outage changes with each server that is asked, so only the first one is. */
    private void publish(Status next) {
        Status last = status;
        boolean news = next.state != last.state || !Objects.equals(next.problem, last.problem);
        if (news && (next.state != State.PENDING || next.health != Health.UP || last.problem == null)) {
            Level trouble = next.health == Health.DOWN ? Level.SEVERE : Level.WARNING;
            Level level = next.problem == null ? Level.INFO : trouble;
            Servers.LOG.log(level, "The tasks of set " + set.name + " are " + ApiValues.wordOf(next.state) + "."
                + (next.problem == null ? "" : " " + next.problem));
        }
        if (!next.leftovers.isEmpty() && !next.leftovers.equals(last.leftovers)) {
            List<String> commands =
                next.leftovers.stream().map(name -> "xcron delete " + name).collect(Collectors.toList());
            Servers.LOG.warning("Set " + set.name + " has tasks that this application does not declare. They are still"
                + " scheduled. Unless a newer version declares them, delete them: " + listOf(commands, "; "));
        }
        status = next;
    }

    private static final class Status {
        private final State state;
        private final Health health;
        private final String problem;
        private final List<String> leftovers;

        Status(State state, Health health, String problem, List<String> leftovers) {
            this.state = state;
            this.health = health;
            this.problem = problem;
            this.leftovers = leftovers;
        }
    }
}
