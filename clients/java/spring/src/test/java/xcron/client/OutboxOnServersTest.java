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
import org.junit.Test;
import org.junit.runner.RunWith;
import org.junit.runners.Parameterized;
import org.springframework.jdbc.datasource.SimpleDriverDataSource;
import org.springframework.util.FileSystemUtils;

/** The same tests on database servers, with Debian's drivers. .ci/database names their packages. */
@RunWith(Parameterized.class)
public class OutboxOnServersTest extends OutboxTest {
    private static final List<String> KINDS = Arrays.asList("postgresql", "mariadb", "mysql");

    private final String kind;
    private Process server;
    private Path data;

    /** Takes one of the kinds. */
    public OutboxOnServersTest(String kind) {
        this.kind = kind;
    }

    /** Debian has no driver of Oracle, so that of MariaDB serves MySQL too. */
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

    @Test
    public void theTableOfATenantIsReportedUntilItHasAnOutbox() throws Exception {
        checkTenants("postgresql".equals(kind));
    }

    @Override
    DataSource startDatabase() throws Exception {
        boolean isPostgres = tableInGuide() == 0;
        File jar = new File("/usr/share/java", isPostgres ? "postgresql.jar" : "mariadb-java-client.jar");
        assumeTrue(jar + " is missing", jar.exists());
        Driver driver = (Driver) new URLClassLoader(new URL[] {jar.toURI().toURL()})
            .loadClass(isPostgres ? "org.postgresql.Driver" : "org.mariadb.jdbc.Driver").getConstructor().newInstance();
        String port = Integer.toString(Nodes.freePort());
        data = Files.createTempDirectory("xcron-outbox-");
        server = new ProcessBuilder("bash", "../../../.ci/database", kind, data.toString(), port).start();
        String url = isPostgres ? "jdbc:postgresql://127.0.0.1:%s/postgres" : "jdbc:mariadb://127.0.0.1:%s/test";
        DataSource source = new SimpleDriverDataSource(driver, String.format(url, port) + "?user=root");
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
        return "postgresql".equals(kind) ? 0 : 1;
    }
}
