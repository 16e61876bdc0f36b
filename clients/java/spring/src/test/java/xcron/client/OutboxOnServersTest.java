package xcron.client;

import static org.junit.Assume.assumeTrue;

import java.io.File;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.SQLException;
import java.util.Arrays;
import java.util.List;
import javax.sql.DataSource;
import org.junit.After;
import org.junit.runner.RunWith;
import org.junit.runners.Parameterized;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;
import org.springframework.util.FileSystemUtils;

/** The same tests on Debian's database servers, with its drivers. .ci/database names their packages. */
@RunWith(Parameterized.class)
public class OutboxOnServersTest extends OutboxTest {
    private static final List<String> KINDS = Arrays.asList("postgresql", "mariadb");

    private final String kind;
    private Process server;
    private Path data;

    /** Takes one of the kinds. */
    public OutboxOnServersTest(String kind) {
        this.kind = kind;
    }

    /** In the order of their tables in the guide. */
    @Parameterized.Parameters(name = "{0}")
    public static List<String> kinds() {
        return KINDS;
    }

    @After
    @Override
    public void stop() throws Exception {
        super.stop();
        if (server != null) {
            server.destroy();
            server.waitFor();
            FileSystemUtils.deleteRecursively(data.toFile());
        }
    }

    @Override
    DataSource startDatabase() throws Exception {
        boolean isPostgres = tableInGuide() == 1;
        File jar = new File("/usr/share/java", isPostgres ? "postgresql.jar" : "mariadb-java-client.jar");
        assumeTrue(jar + " is missing", jar.exists());
        Driver driver = (Driver) new URLClassLoader(new URL[] {jar.toURI().toURL()})
            .loadClass(isPostgres ? "org.postgresql.Driver" : "org.mariadb.jdbc.Driver").getConstructor().newInstance();
        String port = Integer.toString(Nodes.freePort());
        data = Files.createTempDirectory("xcron-outbox-");
        server = new ProcessBuilder("bash", "../../../.ci/database", kind, data.toString(), port).start();
        DataSource source = new SimpleDriverDataSource(
            driver, "jdbc:" + kind + "://127.0.0.1:" + port + (isPostgres ? "/postgres" : "/test") + "?user=root");
        Await.until(kind, () -> {
            try (Connection connection = source.getConnection()) {
                return connection.isValid(0);
            } catch (SQLException starting) {
                return false;
            }
        });
        return source;
    }

    @Override
    int tableInGuide() {
        return KINDS.indexOf(kind) + 1;
    }
}
