package xcron.client;

import static org.junit.Assert.assertEquals;

import java.io.File;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.BeforeClass;
import org.junit.Test;

/**
 * Programs that were written against a release keep working. public-api.txt has what was released. At a release,
 * replace it with target/public-api.txt, which this test writes.
 */
public class PublicApiTest {
    private static final String PACKAGE = "xcron.client.";
    private static final String MUST_IMPLEMENT = "must implement ";
    private static final Set<String> CURRENT = new TreeSet<>();
    private static final Set<String> RELEASED = new TreeSet<>();

    @BeforeClass
    public static void read() throws Exception {
        // Each artifact has one package.
        File classes = new File("target/classes/xcron").listFiles()[0];
        for (String file : classes.list((folder, name) -> name.endsWith(".class"))) {
            String name = file.replace(".class", "");
            Class<?> type = Class.forName("xcron." + classes.getName() + "." + name);
            if (isVisible(type.getModifiers())) {
                factsOf(type).forEach(fact -> CURRENT.add(name + ": " + shorten(fact)));
            }
        }
        Files.write(Paths.get("target/public-api.txt"), CURRENT);
        RELEASED.addAll(Files.readAllLines(Paths.get("public-api.txt")));
    }

    @Test
    public void noReleasedMemberIsRemovedOrChanged() {
        assertNone(RELEASED.stream().filter(line -> !line.contains(MUST_IMPLEMENT) && !CURRENT.contains(line)));
    }

    @Test
    public void noReleasedTypeGetsAnAbstractMethod() {
        Set<String> types = RELEASED.stream().map(PublicApiTest::typeOf).collect(Collectors.toSet());

        assertNone(CURRENT.stream()
            .filter(line -> line.contains(MUST_IMPLEMENT) && types.contains(typeOf(line)) && !RELEASED.contains(line)));
    }

    private static void assertNone(Stream<String> lines) {
        assertEquals("", lines.collect(Collectors.joining("\n")));
    }

    private static String typeOf(String line) {
        return line.substring(0, line.indexOf(':'));
    }

    private static boolean isVisible(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }

    /** Leaves out what callers cannot notice, such as the class that declares a member. */
    private static String shorten(String fact) {
        return fact.replaceAll("[\\w.$]+\\.(?=[\\w$]+\\()", "").replace(PACKAGE, "")
            .replaceAll("\\b(java\\.lang\\.|synchronized |default |transient )", "");
    }

    private static List<String> factsOf(Class<?> type) throws IllegalAccessException {
        List<String> facts = new ArrayList<>();
        facts.add(type.toGenericString());
        addMembers(type, facts);
        for (Method method : type.getMethods()) {
            if (Modifier.isAbstract(method.getModifiers()) && method.getDefaultValue() == null) {
                facts.add(MUST_IMPLEMENT + method.toGenericString().replace("public abstract ", ""));
            }
        }
        for (Constructor<?> constructor : type.getDeclaredConstructors()) {
            if (isVisible(constructor.getModifiers())) {
                facts.add(constructor.toGenericString());
            }
        }
        return facts;
    }

    /** Includes what the type inherits from other classes of the library. */
    private static void addMembers(Class<?> type, List<String> facts) throws IllegalAccessException {
        for (Method method : type.getDeclaredMethods()) {
            if (isVisible(method.getModifiers()) && !method.isSynthetic()) {
                facts.add(method.toGenericString().replace("abstract ", ""));
            }
        }
        for (Field field : type.getDeclaredFields()) {
            if (isVisible(field.getModifiers())) {
                // The compiler copies a constant into the programs that use it.
                boolean constant = Modifier.isStatic(field.getModifiers())
                    && (field.getType().isPrimitive() || field.getType() == String.class);
                facts.add(field.toGenericString() + (constant ? " = " + field.get(null) : ""));
            }
        }
        for (Type implemented : type.getGenericInterfaces()) {
            facts.add("implements " + implemented.getTypeName());
        }
        Class<?> parent = type.getSuperclass();
        if (parent != null && parent != Object.class && isVisible(parent.getModifiers())) {
            facts.add("extends " + parent.getName());
        } else if (parent != null && parent.getName().startsWith(PACKAGE)) {
            addMembers(parent, facts);
        }
    }
}
