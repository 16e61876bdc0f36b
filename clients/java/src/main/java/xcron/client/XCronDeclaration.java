package xcron.client;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.logging.Level;
import java.util.stream.Collectors;

/**
 * Declares the tasks of an application in the background, until it works. The application starts without xcron.
 * Thread-safe.
 *
 * <p>After that it looks at the set every 5 minutes, and warns about leftovers and about tasks that somebody has
 * changed or deleted. It does not undo such changes, and it {@link XCronTaskSet.Builder#prune prunes} only once.
 * Otherwise the old and the new instances of a rolling deployment would keep overwriting each other's tasks.
 *
 * <p>Servers before 0.5 get the tasks without {@link XCronTask.Builder#mustReport}, and no manual tasks, until they are
 * upgraded.
 */
public final class XCronDeclaration implements AutoCloseable {
    private static final int MAX_NAMED_TASKS = 20;

    /** The waits, as multiples of the first one, which is a second. */
    private static final int MAX_PENDING_WAIT = 30;
    private static final int REFUSED_WAIT = 60;
    private static final int DECLARED_WAIT = 300;

    private final XCronClient client;
    private final XCronTaskSet set;
    private final Duration firstWait;
    private final CountDownLatch closed = new CountDownLatch(1);
    private final Thread thread;

    // Only the thread writes it. Health checks read it.
    private volatile Status status = new Status(State.PENDING, null, Collections.emptyList());

    // Only the thread uses these. The tasks are those that xcron has accepted, or null before that.
    private List<XCronTask> declared;
    private boolean owesPrune;

    /** How far the declaration is. Only {@link #REFUSED} should make an application unhealthy. */
    public enum State {
        /** No server has taken the tasks yet. Those of an earlier start go on. */
        PENDING,
        /** The servers have taken the tasks. */
        DECLARED,
        /** A task or a setting is wrong, so nothing was changed. It is tried again each minute. */
        REFUSED
    }

    private XCronDeclaration(XCronClient client, XCronTaskSet set, Duration firstWait) {
        this.client = Objects.requireNonNull(client, "client");
        this.set = Objects.requireNonNull(set, "set");
        this.firstWait = firstWait;
        if (set.dryRun) {
            throw new IllegalArgumentException("set " + set.name + " is a dry run; give it to XCronClient.apply");
        }
        owesPrune = set.prune;
        thread = Threads.daemon("xcron-declaration-" + set.name, this::runLoop);
    }

    /** Returns at once. The set must not be a dry run. */
    public static XCronDeclaration start(XCronClient client, XCronTaskSet set) {
        return start(client, set, Duration.ofSeconds(1));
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

    /**
     * Why the tasks are pending or refused. If they are declared: how the cluster differs from the set, for example
     * because the servers are too old. Leftovers are not in it.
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

    private static String listOf(List<String> items, String separator) {
        return items.stream().limit(MAX_NAMED_TASKS).collect(Collectors.joining(separator))
            + (items.size() > MAX_NAMED_TASKS ? " (and " + (items.size() - MAX_NAMED_TASKS) + " more)" : "");
    }

    private void runLoop() {
        int backoff = 1;
        while (closed.getCount() > 0) {
            int wait = DECLARED_WAIT;
            try {
                look();
                backoff = 1;
            } catch (RuntimeException | Error failure) {
                fail(failure);
                wait = isRefusal(failure) ? REFUSED_WAIT : backoff;
                backoff = Math.min(2 * backoff, MAX_PENDING_WAIT);
            }
            Threads.pause(closed, firstWait.multipliedBy(wait));
        }
    }

    private void look() {
        List<String> problems = new ArrayList<>();
        List<String> changed = declared == null ? Collections.emptyList() : findChanged();
        if (!changed.isEmpty()) {
            problems.add("Since this application declared them, these were changed or deleted: " + listOf(changed, ", ")
                + ". Another version of it may have started. The next start declares them again.");
        } else if (declared == null || owesPrune || !declared.equals(set.tasks)) {
            declareAndPrune(problems);
        }
        if (!declared.equals(set.tasks)) {
            problems.add("The servers are older than 0.5, so the tasks are declared without must_report: any 2xx"
                + " response counts as a success. Manual tasks are left out.");
        }
        String problem = problems.isEmpty() ? null : String.join(" ", problems);
        List<String> leftovers = status.leftovers;
        try {
            leftovers = findLeftovers();
        } finally {
            publish(new Status(State.DECLARED, problem, leftovers));
        }
    }

    private List<String> findChanged() {
        List<String> changed = changesFor(declared);
        if (!changed.isEmpty() && !declared.equals(set.tasks)) {
            // After an upgrade of the servers, another instance may have been the first to add must_report.
            try {
                changed = changesFor(set.tasks);
                declared = set.tasks;
            } catch (XCronException refusal) {
                if (!refusal.mayBeTooNew()) {
                    throw refusal;
                }
            }
        }
        return changed;
    }

    private List<String> changesFor(List<XCronTask> tasks) {
        return client.apply(set.with(tasks).prune(false).dryRun(true).build()).getChanges().stream()
            .map(XCronChange::getName).collect(Collectors.toList());
    }

    private List<String> findLeftovers() {
        Set<String> names = set.tasks.stream().map(XCronTask::getName).collect(Collectors.toSet());
        return Collections.unmodifiableList(client.list(XCronTaskFilter.builder().set(set.name).build())
            .map(task -> Objects.toString(task.getName(), task.getId())).filter(name -> !names.contains(name))
            .sorted().collect(Collectors.toList()));
    }

    /** A leftover whose job is at work cannot be deleted. That must not keep the other tasks from being declared. */
    private void declareAndPrune(List<String> problems) {
        try {
            declare(owesPrune);
            owesPrune = false;
        } catch (XCronException refusal) {
            if (!owesPrune || refusal.getCode() != XCronException.CONFLICT || !isRefusal(refusal)) {
                throw refusal;
            }
            declare(false);
            problems.add("The leftovers cannot be pruned yet: " + refusal.getMessage());
        }
    }

    private void declare(boolean prune) {
        try {
            apply(set.tasks, prune);
        } catch (XCronException refusal) {
            List<XCronTask> reduced = set.tasks.stream().map(XCronTask::withoutMustReport).collect(Collectors.toList());
            if (!refusal.mayBeTooNew() || reduced.equals(set.tasks)) {
                throw refusal;
            }
            Optional<String> manual = reduced.stream().filter(XCronTask::isManual).map(XCronTask::getName).findFirst();
            if (manual.isPresent() && !takesManualTask(manual.get())) {
                reduced.removeIf(XCronTask::isManual);
            }
            apply(reduced, prune);
        }
    }

    /** A mistake in a manual task must not pass for an older server, so this asks about one that has none. */
    private boolean takesManualTask(String name) {
        XCronTask plain = XCronTask.manual(name, "/").build();
        try {
            client.apply(set.with(Collections.singletonList(plain)).prune(false).dryRun(true).build());
            return true;
        } catch (XCronException refusal) {
            return !refusal.mayBeTooNew();
        }
    }

    private void apply(List<XCronTask> tasks, boolean prune) {
        for (XCronChange change : client.apply(set.with(tasks).prune(prune).build()).getChanges()) {
            Servers.LOG.info("Set " + set.name + ": " + change.getAction() + " " + change.getKind() + " "
                + change.getName() + ".");
        }
        declared = tasks;
    }

    private void fail(Throwable failure) {
        String why = failure instanceof XCronException ? failure.getMessage() : new Causes(failure).summary();
        if (declared != null) {
            // An outage is no news about the tasks.
            String problem = isRefusal(failure) ? "The set cannot be checked: " + why : status.problem;
            publish(new Status(State.DECLARED, problem, status.leftovers));
        } else if (closed.getCount() > 0) {
            publish(new Status(isRefusal(failure) ? State.REFUSED : State.PENDING, why, status.leftovers));
        }
    }

    /** Logs what is new. The cause of an outage changes with each server that is asked, so only the first one is. */
    private void publish(Status next) {
        Status last = status;
        boolean news = next.state != last.state || !Objects.equals(next.problem, last.problem);
        if (news && (next.state != State.PENDING || last.problem == null)) {
            Level trouble = next.state == State.REFUSED ? Level.SEVERE : Level.WARNING;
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
        private final String problem;
        private final List<String> leftovers;

        Status(State state, String problem, List<String> leftovers) {
            this.state = state;
            this.problem = problem;
            this.leftovers = leftovers;
        }
    }
}
