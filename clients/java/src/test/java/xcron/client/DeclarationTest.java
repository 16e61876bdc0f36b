package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertThrows;
import static org.junit.Assert.assertTrue;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.After;
import org.junit.Before;
import org.junit.Test;
import xcron.client.XCronDeclaration.State;

/** The states of a declaration, and instances of different versions that share a set. */
public class DeclarationTest {
    private final FakeXCronClient fake = new FakeXCronClient();
    private final List<XCronDeclaration> started = new ArrayList<>();
    private final List<String> logged = new CopyOnWriteArrayList<>();
    private final AtomicInteger looks = new AtomicInteger();

    // It sees each apply before the fake does, and can refuse it.
    private volatile Consumer<XCronTaskSet> server = set -> { };

    @Before
    public void listen() {
        Servers.LOG.setFilter(line -> !logged.add(line.getLevel() + " " + line.getMessage()));
    }

    @After
    public void stop() {
        started.forEach(XCronDeclaration::close);
        Servers.LOG.setFilter(null);
    }

    @Test
    public void itIsPendingOrRefusedUntilItWorks() throws Exception {
        fake.failWith(new XCronException("no server", 0, null));
        XCronDeclaration declaration = start(setOf("a"));

        for (XCronException failure : Arrays.asList(
            new XCronException("no server", 0, null), new XCronException("no leader", 1050, "not_written"),
            new XCronException("busy", 1051, "overloaded"), new XCronException("race", 1040, "concurrent_change"))) {
            fake.failWith(failure);
            awaitProblem(declaration, failure.getMessage());
            assertEquals(State.PENDING, declaration.getState());
        }
        fake.failWith(new XCronException("wrong key", 1060, "unauthenticated"));
        awaitProblem(declaration, "wrong key");
        assertEquals(State.REFUSED, declaration.getState());
        fake.failWith(null);
        awaitDeclared(declaration);

        assertEquals(Optional.empty(), declaration.getProblem());
        assertEquals(Collections.singleton("a"), fake.getTasks().keySet());
        assertEquals(1, logged.stream().filter(line -> line.contains("are pending")).count());
        assertTrue(logged.contains("SEVERE The tasks of set shop are refused. wrong key"));
    }

    @Test
    public void aMistakeThatTheClientFindsIsARefusal() throws Exception {
        XCronClient client = XCronClient.create(XCronOptions.servers("http://127.0.0.1:" + Nodes.freePort()).build());
        try (XCronDeclaration declaration = XCronDeclaration.start(client, setOf("a").build())) {
            awaitProblem(declaration, "callbackUrl is not set");

            assertEquals(State.REFUSED, declaration.getState());
        }
        assertThrows(IllegalArgumentException.class, () -> start(setOf("a").dryRun(true)));
    }

    @Test
    public void aLeftoverIsNamedUntilSomebodyDeletesIt() throws Exception {
        fake.apply(setOf("old").build());

        XCronDeclaration declaration = awaitDeclared(start(setOf("new")));

        assertEquals(Collections.singletonList("old"), declaration.getLeftovers());
        assertTrue(logged.stream().anyMatch(line -> line.startsWith("WARNING") && line.endsWith("xcron delete old")));
        fake.delete("old");
        Await.until("no leftover", () -> declaration.getLeftovers().isEmpty());
    }

    @Test
    public void anOutageChangesNothingAfterItIsDeclared() throws Exception {
        XCronDeclaration declaration = awaitDeclared(start(setOf("a")));

        fake.failWith(new XCronException("no server", 0, null));
        int calls = fake.getCalls().size();
        Await.until("two looks", () -> fake.getCalls().size() >= calls + 2);

        assertEquals("DECLARED Optional.empty", declaration.getState() + " " + declaration.getProblem());
    }

    @Test
    public void anOldInstanceThatStillRunsNeitherPrunesNorBringsBackItsTask() throws Exception {
        XCronDeclaration old = awaitDeclared(start(setOf("old").prune(true)));

        fake.apply(setOf("new").prune(true).build());
        awaitProblem(old, "changed or deleted: old.");
        awaitTwoLooks();

        assertEquals(Collections.singleton("new"), fake.getTasks().keySet());
        assertEquals("DECLARED [new]", old.getState() + " " + old.getLeftovers());
    }

    @Test
    public void anOldInstanceThatRestartsKeepsTheNewTaskAndItsChangeIsNamed() throws Exception {
        XCronDeclaration next = awaitDeclared(start(setOf("new").task(XCronTask.manual("both", "/a").build())));

        awaitDeclared(start(setOf("both")));

        awaitProblem(next, "changed or deleted: both.");
        assertTrue(fake.getTasks().containsKey("new"));
    }

    @Test
    public void aLeftoverThatCannotBePrunedYetHoldsBackNoTask() throws Exception {
        fake.apply(setOf("old").build());
        server = set -> {
            if (set.prune) {
                throw new XCronException("a worker has old", 1040, "run_in_progress");
            }
        };

        XCronDeclaration declaration = awaitDeclared(start(setOf("new").prune(true)));
        assertTrue(declaration.getProblem().get().contains("a worker has old"));
        server = set -> { };
        Await.until("the prune", () -> declaration.getLeftovers().isEmpty());

        assertEquals(Collections.singleton("new"), fake.getTasks().keySet());
    }

    @Test
    public void anUnclearRenameIsNotDownAndEndsWhenAPersonDecides() throws Exception {
        fake.apply(XCronTaskSet.named("shop").task(XCronTask.cron("old", "@hourly", "/new").build()).build());

        XCronDeclaration declaration = start(setOf("new"));
        awaitProblem(declaration, "needs renamedFrom");
        assertEquals(XCronDeclaration.Health.UNKNOWN, declaration.getHealth());
        assertEquals(Collections.singleton("old"), fake.getTasks().keySet());
        fake.delete("old");

        assertEquals(XCronDeclaration.Health.UP, awaitDeclared(declaration).getHealth());
        assertEquals(Collections.singleton("new"), fake.getTasks().keySet());
    }

    @Test
    public void anApplicationWithoutTasksPrunesNothing() throws Exception {
        fake.apply(setOf("old").build());

        awaitProblem(start(XCronTaskSet.named("shop").prune(true)), "would delete every task");

        assertEquals(Collections.singleton("old"), fake.getTasks().keySet());
    }

    @Test
    public void mustReportWithOkStatusStaysRefused() throws Exception {
        server = refusingMustReport(new XCronException("not with ok_status", 1000, "invalid_request"));

        XCronDeclaration declaration =
            start(setOf("a").task(XCronTask.manual("b", "/b").asJob().mustReport(true).okStatus(302).build()));

        awaitProblem(declaration, "not with ok_status");
        assertEquals(0, fake.getTasks().size());
    }

    @Test
    public void theFakeRefusesTheSchedulesThatTheServerRefuses() throws Exception {
        List<String> lines = Files.readAllLines(Paths.get("../../XCron.Client.Tests/cron-lines.txt"));
        for (String line : lines.subList(1, lines.size())) {
            XCronTask task = XCronTask.cron("a", line.substring(3), "/a").build();
            boolean isRefused = fake.scheduleMany(Collections.singleton(task)).get(0).getError().isPresent();
            assertEquals(line, line.startsWith("no"), isRefused);
        }
    }

    @Test
    public void closeEndsItsThread() throws Exception {
        XCronDeclaration.start(fake, XCronTaskSet.named("closed").build()).close();

        Await.until("the end of the thread", () -> Thread.getAllStackTraces().keySet().stream()
            .noneMatch(thread -> "xcron-declaration-closed".equals(thread.getName())));
    }

    private static XCronTaskSet.Builder setOf(String task) {
        return XCronTaskSet.named("shop").task(XCronTask.cron(task, "@daily", "/" + task).asJob().build());
    }

    private static boolean mustReport(XCronTask task) {
        return task.getOptions().path("async").has("must_report");
    }

    private static Consumer<XCronTaskSet> refusingMustReport(XCronException refusal) {
        return set -> {
            if (set.tasks.stream().anyMatch(DeclarationTest::mustReport)) {
                throw refusal;
            }
        };
    }

    private static XCronDeclaration awaitDeclared(XCronDeclaration declaration) throws Exception {
        Await.until("the declaration", () -> declaration.getState() == State.DECLARED);
        return declaration;
    }

    private static void awaitProblem(XCronDeclaration declaration, String part) throws Exception {
        Await.until(part, () -> declaration.getProblem().orElse("").contains(part));
    }

    private void awaitTwoLooks() throws Exception {
        int before = looks.get();
        Await.until("two looks", () -> looks.get() >= before + 2);
    }

    private XCronDeclaration start(XCronTaskSet.Builder set) {
        Object client = Proxy.newProxyInstance(
            getClass().getClassLoader(), new Class<?>[] {XCronClient.class}, (proxy, method, arguments) -> {
                if ("apply".equals(method.getName())) {
                    server.accept((XCronTaskSet) arguments[0]);
                } else {
                    looks.incrementAndGet();
                }
                try {
                    return method.invoke(fake, arguments);
                } catch (InvocationTargetException failure) {
                    throw failure.getCause();
                }
            });
        started.add(XCronDeclaration.start((XCronClient) client, set.build(), Duration.ofMillis(1)));
        return started.get(started.size() - 1);
    }
}
