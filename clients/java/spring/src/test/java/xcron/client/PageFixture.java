package xcron.client;

import static org.junit.Assert.assertEquals;
import static org.junit.Assert.assertTrue;
import static org.junit.Assume.assumeTrue;

import java.io.ByteArrayOutputStream;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.After;
import org.junit.Rule;
import org.junit.rules.TemporaryFolder;

/** Runs the programs that a page shows, as processes in a folder of their own. */
public abstract class PageFixture {
    static final String CLASS_PATH =
        System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));

    static final String README = "../README.md";
    static final String DOCS = "../../../docs/";

    private static final Pattern CLASS =
        Pattern.compile("^public (?:final )?(?:class|interface) (\\w+)", Pattern.MULTILINE);

    /** What an editor adds to the classes of the pages. */
    private static final String IMPORTS = Stream.of(
            "com.sun.net.httpserver", "java.net", "java.nio.charset", "java.time", "java.time.temporal", "java.util",
            "java.util.concurrent", "org.springframework.beans.factory.annotation",
            "org.springframework.context.annotation", "org.springframework.http", "org.springframework.jdbc.core",
            "org.springframework.stereotype", "org.springframework.transaction.annotation",
            "org.springframework.web.bind.annotation", "xcron.client", "xcron.spring")
        .map(name -> "import " + name + ".*;\n").collect(Collectors.joining())
        + "import org.junit.Test;\nimport static org.junit.Assert.*;\n";

    @Rule
    public final TemporaryFolder folder = new TemporaryFolder();

    final String port = Integer.toString(Nodes.freePort());
    final String service = "http://127.0.0.1:" + port;

    private final List<Process> programs = new ArrayList<>();
    private boolean hasOutbox;

    @After
    public void stop() {
        programs.forEach(Process::destroyForcibly);
    }

    /** The language is a regular expression. */
    static List<String> blocksOf(String page, String language) throws IOException {
        List<String> blocks = new ArrayList<>();
        Matcher block = Pattern.compile("^```" + language + "\n(.*?)^```", Pattern.MULTILINE | Pattern.DOTALL)
            .matcher(String.join("\n", Files.readAllLines(Paths.get(page))));
        while (block.find()) {
            blocks.add(block.group(1));
        }
        return blocks;
    }

    /** All blocks of a page, without their comments. */
    static String codeOf(String page) throws IOException {
        return blocksOf(page, "[a-z]+").toString().replaceAll("(?m)(^| +)(//|#) .*", "");
    }

    /** The classes of a page. */
    static List<String> classesOf(String page) throws IOException {
        List<String> sources = blocksOf(page, "java");
        sources.removeIf(code -> code.contains("@XxlJob"));
        return sources;
    }

    static Map<String, String> environmentOf(List<String> nodes) {
        Map<String, String> environment = new HashMap<>();
        environment.put("XCRON_NODES", String.join(" ", nodes));
        environment.put("WEBHOOK_SECRET", Nodes.SECRET);
        return environment;
    }

    /** Returns the status and the message of the first such run. */
    String await(XCronClient xcron, String task, Predicate<XCronStoredRun> matches) throws Exception {
        XCronRunFilter filter = XCronRunFilter.builder().taskName(task).build();
        try {
            XCronStoredRun run = Await.value(task, () -> xcron.listRuns(filter).filter(matches).findFirst());
            return ApiValues.wordOf(run.getStatus()) + " " + run.getMessage().orElse("");
        } catch (AssertionError failure) {
            throw new AssertionError(xcron.listRuns(filter).collect(Collectors.toList()) + output(), failure);
        }
    }

    /** Waits for the end of this run, or of any with null. */
    String ended(XCronClient xcron, String task, XCronStarted started) throws Exception {
        return await(xcron, task, run -> run.getEndTime().isPresent()
            && (started == null || run.getId().equals(Optional.of(started.getRunId()))));
    }

    void compile(List<String> sources) throws IOException {
        assumeTrue("it needs JDK 11", !System.getProperty("java.version").startsWith("1."));
        List<String> arguments = new ArrayList<>(Arrays.asList("-encoding", "UTF-8", "-proc:none", "-cp", classPath()));
        for (String source : sources) {
            Matcher name = CLASS.matcher(source);
            assertTrue(source, name.find());
            arguments.add(write(name.group(1) + ".java", (source.startsWith("import") ? "" : IMPORTS) + source));
        }
        ByteArrayOutputStream errors = new ByteArrayOutputStream();
        int code = ToolProvider.getSystemJavaCompiler().run(null, null, errors, arguments.toArray(new String[0]));
        assertEquals(errors.toString(), 0, code);
    }

    /** Returns the path of the file. */
    String write(String file, String text) throws IOException {
        return Files.write(folder.getRoot().toPath().resolve(file), text.getBytes(StandardCharsets.UTF_8)).toString();
    }

    String databaseUrl() {
        return "jdbc:sqlite:" + folder.getRoot() + "/db?journal_mode=WAL&busy_timeout=60000";
    }

    /** Returns the first value of the result, or null. */
    String query(String sql) throws SQLException {
        try (Connection db = DriverManager.getConnection(databaseUrl());
            Statement statement = db.createStatement()) {
            ResultSet rows = statement.execute(sql) ? statement.getResultSet() : null;
            return rows != null && rows.next() ? rows.getString(1) : null;
        }
    }

    /** Creates the table of the guide, and switches the outbox on for the applications that start afterwards. */
    void createOutbox() throws IOException, SQLException {
        hasOutbox = true;
        for (String statement : blocksOf(DOCS + "guides/outbox.md", "sql").get(2).trim().split(";")) {
            query(statement);
        }
    }

    /** Starts a Spring application of these classes with the properties of the README, and waits until it serves. */
    Process serve(List<String> nodes, String... classes) throws Exception {
        write("shop.properties", blocksOf(README, "properties").get(0)
            .replace("http://localhost:8000", String.join(",", nodes)).replace("http://localhost:8080", service)
            + "xcron.outbox=" + hasOutbox);
        Map<String, String> environment = environmentOf(nodes);
        environment.put("DATABASE_URL", databaseUrl());

        // A stop then cancels a job after 2 seconds.
        environment.put("XCRON_SHUTDOWN_TIMEOUT", "7s");
        Process process = java(environment,
            Stream.concat(Stream.of(Host.class.getName(), port), Stream.of(classes)).toArray(String[]::new));
        Await.until("the application", () -> Nodes.statusOf("GET", service) != 0 || !process.isAlive());
        assertTrue(output(), process.isAlive());
        return process;
    }

    /** Waits until the application has declared this task. */
    void awaitTask(XCronClient xcron, String name) throws Exception {
        Await.until(name, () -> xcron.query(name).isPresent() || output().contains("are refused"));
        assertTrue(output(), xcron.query(name).isPresent());
    }

    /** Runs the command line, which must succeed. */
    void command(Nodes nodes, String... arguments) throws Exception {
        List<String> command = new ArrayList<>(nodes.program);
        command.addAll(Arrays.asList(arguments));
        command.addAll(Arrays.asList("--url", nodes.urls.get(0)));
        int code = start(command, Collections.singletonMap("PAY_URL", service + "/xcron/jobs/pay")).waitFor();
        assertEquals(output(), 0, code);
    }

    /** The pom explains the options. */
    Process java(Map<String, String> environment, String... arguments) throws IOException {
        List<String> command = new ArrayList<>(Arrays.asList(System.getProperty("java.home") + "/bin/java",
            "-XX:TieredStopAtLevel=1", "-Xverify:none",
            "--add-opens", "java.base/java.lang=ALL-UNNAMED", "-cp", classPath()));
        command.addAll(Arrays.asList(arguments));
        return start(command, environment);
    }

    private Process start(List<String> command, Map<String, String> environment) throws IOException {
        ProcessBuilder start = new ProcessBuilder(command).directory(folder.getRoot()).redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(new File(folder.getRoot(), "output")));
        start.environment().keySet().removeIf(name -> name.startsWith("XCRON_"));
        start.environment().putAll(environment);
        programs.add(start.start());
        return programs.get(programs.size() - 1);
    }

    /** What all programs have printed. */
    String output() throws IOException {
        return new String(Files.readAllBytes(folder.getRoot().toPath().resolve("output")), StandardCharsets.UTF_8);
    }

    private String classPath() {
        return folder.getRoot() + File.pathSeparator + CLASS_PATH;
    }
}
