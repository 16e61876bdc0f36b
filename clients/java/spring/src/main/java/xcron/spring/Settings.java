package xcron.spring;

import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.env.Environment;
import xcron.client.XCronOptions;

/** The properties of the application, and the placeholders and durations in texts. */
final class Settings {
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
        if (!value.matches("(?i)true|false")) {
            throw new IllegalArgumentException(property + " is '" + value + "'; must be true or false");
        }
        return Boolean.parseBoolean(value);
    }

    String setName() {
        return find("xcron.set").orElseGet(() -> find("spring.application.name").orElseThrow(
            () -> missing("xcron.set", "the name of this application, unless spring.application.name has it")));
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

    XCronOptions options() {
        String[] servers = listOf("xcron.servers");
        if (servers.length == 0) {
            throw missing("xcron.servers", "the addresses of xcron's nodes, unless xcron.enabled is false");
        }
        XCronOptions.Builder options = XCronOptions.servers(servers).signingSecrets(listOf("xcron.signing-secrets"));
        find("xcron.callback-url").ifPresent(options::callbackUrl);
        find("xcron.api-key").ifPresent(options::apiKey);
        find("xcron.worker").ifPresent(options::worker);
        findDuration("xcron.timeout").ifPresent(options::timeout);
        findDuration("xcron.shutdown-timeout").ifPresent(options::shutdownTimeout);
        return options.build();
    }

    private static IllegalStateException missing(String property, String meaning) {
        return new IllegalStateException(property + " is not set; must be set to " + meaning);
    }

    private Optional<Duration> findDuration(String property) {
        return find(property).map(text -> durationOf(property, text));
    }

    /** Values with commas or spaces between them, or else a list in YAML. */
    private String[] listOf(String property) {
        List<String> items = new ArrayList<>();
        while (find(property + "[" + items.size() + "]").isPresent()) {
            items.add(find(property + "[" + items.size() + "]").get());
        }
        return find(property).map(text -> text.split("[,\\s]+")).orElse(items.toArray(new String[0]));
    }
}
