package xcron.client;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Paths;

/** The host and the id of this process, such as "shop-2 (pid 4711)". Thread-safe. */
final class ProcessName {
    // A thread of its own may write it once more. The requests of all long jobs read it.
    private static volatile String name = "unknown";

    static {
        try {
            name = Files.readAllLines(Paths.get("/proc/sys/kernel/hostname")).get(0)
                + " (pid " + Files.readSymbolicLink(Paths.get("/proc/self")) + ")";
        } catch (IOException | RuntimeException notLinux) {
            // The JVM asks DNS for its name, which can take seconds. No request must wait for that.
            Threads.daemon("xcron-host-name", ProcessName::askJvm).start();
        }
    }

    private ProcessName() {
    }

    static String get() {
        return name;
    }

    private static void askJvm() {
        name = ManagementFactory.getRuntimeMXBean().getName().replaceFirst("^(\\d+)@(.*)$", "$2 (pid $1)");
    }
}
