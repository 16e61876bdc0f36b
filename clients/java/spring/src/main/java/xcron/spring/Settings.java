package xcron.spring;

import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.Environment;
import org.springframework.core.env.PropertySource;
import org.springframework.util.ClassUtils;
import xcron.client.XCronOptions;

/** The properties of the application, and the placeholders and durations in texts. */
final class Settings {
    private static final String BINDER = "org.springframework.boot.context.properties.bind.Binder";

    private static final Pattern DURATION =
        Pattern.compile("(?:(\\d{1,9})d)?(?:(\\d{1,9})h)?(?:(\\d{1,9})m)?(?:(\\d{1,9})s)?(?:(\\d{1,9})ms)?");
    private static final Duration[] UNITS = {
        Duration.ofDays(1), Duration.ofHours(1), Duration.ofMinutes(1), Duration.ofSeconds(1), Duration.ofMillis(1),
    };

    private final ConfigurableListableBeanFactory beans;
    private final Environment environment;

    Settings(ConfigurableListableBeanFactory beans, Environment environment) {
        this.beans = beans;
        this.environment = environment;
    }

    static Duration durationOf(String option, String text) {
        Matcher parts = DURATION.matcher(text);
        if (parts.matches()) {
            Duration sum = Duration.ZERO;
            for (int unit = 0; unit < UNITS.length; unit++) {
                sum = sum.plus(UNITS[unit].multipliedBy(Long.parseLong(Objects.toString(parts.group(unit + 1), "0"))));
            }
            return sum;
        }
        try {
            return Duration.parse(text);
        } catch (DateTimeParseException wrong) {
            throw new IllegalArgumentException(option + " is '" + text + "'; must be a duration such as 90s or 1h30m");
        }
    }

    /** Fills in the placeholders. Nothing is returned for an empty text. */
    Optional<String> resolve(String text) {
        // Without a placeholder configurer, Spring leaves unknown placeholders in the text.
        return Optional.ofNullable(beans.resolveEmbeddedValue(text)).map(environment::resolveRequiredPlaceholders)
            .map(String::trim).filter(value -> !value.isEmpty());
    }

    /** The files of a placeholder configurer in XML are not in the environment. */
    Optional<String> find(String property) {
        return resolve(environment.getProperty(property, "${" + property + ":}"));
    }

    boolean isOn(String property, boolean byDefault) {
        String value = find(property).orElse(Boolean.toString(byDefault));
        if (!value.matches("(?i)true|on|yes|1|false|off|no|0")) {
            throw new IllegalArgumentException(property + " is '" + value + "'; must be true or false");
        }
        return value.matches("(?i)true|on|yes|1");
    }

    boolean isEnabled() {
        return isOn("xcron.enabled", true);
    }

    String setName() {
        return findSetName().orElseThrow(
            () -> missing("xcron.set", "the name of this application, unless spring.application.name has it"));
    }

    Optional<String> findSetName() {
        Optional<String> own = find("xcron.set");
        return own.isPresent() ? own : find("spring.application.name");
    }

    /** An application without jobs receives nothing, so it needs neither of these. */
    void checkCallbacks() {
        if (listOf("xcron.signing-secrets").length == 0) {
            throw missing("xcron.signing-secrets", "the [callback] signing_secrets of the servers");
        }
        if (!find("xcron.callback-url").isPresent()) {
            throw missing("xcron.callback-url", "the URL at which xcron reaches this application");
        }
    }

    XCronOptions.Builder options() {
        String[] servers = listOf("xcron.servers");
        if (servers.length == 0) {
            throw missing("xcron.servers", "the addresses of xcron's nodes, unless xcron.enabled is false");
        }
        XCronOptions.Builder options = XCronOptions.servers(servers).signingSecrets(listOf("xcron.signing-secrets"));
        options.requireFullSignature(isOn("xcron.require-full-signature", true));
        find("xcron.callback-url").ifPresent(options::callbackUrl);
        find("xcron.api-key").ifPresent(options::apiKey);
        find("xcron.worker").ifPresent(options::worker);
        findDuration("xcron.timeout").ifPresent(options::timeout);
        findDuration("xcron.shutdown-timeout").ifPresent(options::shutdownTimeout);
        return options;
    }

    private static IllegalStateException missing(String property, String meaning) {
        return new IllegalStateException(property + " is not set; must be set to " + meaning);
    }

    /** Spring Boot takes a number as milliseconds, and units in any case. */
    private Optional<Duration> findDuration(String property) {
        return find(property).map(
            text -> durationOf(property, text.matches("\\d+") ? text + "ms" : text.toLowerCase(Locale.ROOT)));
    }

    /** Values with commas or spaces between them, or a list. The first source that has either form decides. */
    private String[] listOf(String property) {
        List<String> texts = ClassUtils.isPresent(BINDER, beans.getBeanClassLoader()) ? bind(property) : walk(property);
        return (texts.isEmpty() ? Collections.singletonList("${" + property + ":}") : texts).stream()
            .map(this::resolve).filter(Optional::isPresent)
            .flatMap(text -> Arrays.stream(text.get().split("[,\\s]+"))).toArray(String[]::new);
    }

    /** Spring Boot also knows the other spellings of a name. An empty list becomes one empty text. */
    private List<String> bind(String property) {
        try {
            Class<?> type = ClassUtils.forName(BINDER, beans.getBeanClassLoader());
            Object binder = type.getMethod("get", Environment.class).invoke(null, environment);
            Object result = type.getMethod("bind", String.class, Class.class).invoke(binder, property, String[].class);
            String[] items =
                (String[]) result.getClass().getMethod("orElse", Object.class).invoke(result, (Object) null);
            return items == null ? Collections.emptyList() : Collections.singletonList(String.join(",", items));
        } catch (ReflectiveOperationException wrong) {
            throw new IllegalArgumentException(property + " cannot be read; must be a text or a list", wrong);
        }
    }

    private List<String> walk(String property) {
        List<String> items = new ArrayList<>();
        for (PropertySource<?> source : ((ConfigurableEnvironment) environment).getPropertySources()) {
            if (source.getProperty(property) != null) {
                return Collections.singletonList(source.getProperty(property).toString());
            }
            while (source.getProperty(property + "[" + items.size() + "]") != null) {
                items.add(source.getProperty(property + "[" + items.size() + "]").toString());
            }
            if (!items.isEmpty()) {
                return items;
            }
        }

        // The files of a placeholder configurer in XML are not in the environment.
        while (find(property + "[" + items.size() + "]").isPresent()) {
            items.add(find(property + "[" + items.size() + "]").get());
        }
        return items;
    }
}
