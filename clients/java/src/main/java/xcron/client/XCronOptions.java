package xcron.client;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializationFeature;
import java.net.HttpURLConnection;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** The options of {@link XCronClient} and {@link XCronCallbacks}. Immutable. */
public final class XCronOptions {
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(30);

    final List<String> servers;
    final String callbackUrl;
    final List<String> signingSecrets;
    final boolean requireFullSignature;
    final String apiKey;
    final Supplier<String> worker;
    final Duration timeout;
    final Duration shutdownTimeout;
    final ObjectMapper mapper;
    final Consumer<HttpURLConnection> customizer;

    /** What all who use these options have learnt about the servers. */
    final KnownCluster cluster = new KnownCluster();

    private XCronOptions(Builder builder) {
        servers = builder.servers;
        callbackUrl = builder.callbackUrl;
        signingSecrets = builder.signingSecrets;
        requireFullSignature = builder.requireFullSignature;
        apiKey = builder.apiKey;
        worker = builder.worker;
        timeout = builder.timeout;
        shutdownTimeout = builder.shutdownTimeout;
        mapper = builder.mapper == null ? defaultMapper() : builder.mapper;
        customizer = builder.customizer;
    }

    /**
     * Begins with the addresses of one or more xcron nodes, such as {@code http://127.0.0.1:8000}. If one does not
     * respond, the client tries the next one.
     */
    public static Builder servers(String... servers) {
        if (servers.length == 0) {
            throw new IllegalArgumentException("servers is empty; must have one, such as http://127.0.0.1:8000");
        }
        return new Builder(Arrays.stream(servers).map(url -> baseOf("servers", url)).collect(Collectors.toList()));
    }

    /** Returns a new mapper like the one that is used without {@link Builder#objectMapper}. */
    public static ObjectMapper defaultMapper() {
        return new ObjectMapper().registerModule(IsoTimes.module()).findAndRegisterModules()
            .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
            .enable(DeserializationFeature.USE_BIG_DECIMAL_FOR_FLOATS)
            .disable(SerializationFeature.WRITE_DATES_AS_TIMESTAMPS);
    }

    private static String baseOf(String option, String url) {
        if (url == null || !url.matches("https?://[^/\\s]\\S*")) {
            throw new IllegalArgumentException(option + " has '" + url + "'; must be a URL such as http://host:8000");
        }
        return url.replaceAll("/+$", "");
    }

    /** Collects the options. A wrong value throws an {@link IllegalArgumentException} at once. */
    public static final class Builder {
        private final List<String> servers;
        private String callbackUrl;
        private List<String> signingSecrets = Collections.emptyList();
        private boolean requireFullSignature = true;
        private String apiKey;
        private Supplier<String> worker = ProcessName::get;
        private Duration timeout = DEFAULT_TIMEOUT;
        private Duration shutdownTimeout = DEFAULT_TIMEOUT;
        private ObjectMapper mapper;
        private Consumer<HttpURLConnection> customizer = connection -> { };

        private Builder(List<String> servers) {
            this.servers = servers;
        }

        /** The URL at which xcron reaches this application, such as {@code http://shop:8080}. */
        public Builder callbackUrl(String url) {
            callbackUrl = baseOf("callbackUrl", url);
            return this;
        }

        /** The same secrets as in {@code [callback] signing_secrets} of the servers. Use two while you replace one. */
        public Builder signingSecrets(String... secrets) {
            Arrays.stream(secrets).forEach(CallbackSignature::keyOf);
            signingSecrets = Arrays.asList(secrets.clone());
            return this;
        }

        /**
         * Checks {@code X-Xcron-Signature}, so that a callback cannot be replayed to another job or with another
         * scheduled time. The task's URL must then begin with the {@link #callbackUrl}, if that is set. Give
         * {@link XCronCallbacks} the method and the target of each request. The default is true.
         */
        public Builder requireFullSignature(boolean isRequired) {
            requireFullSignature = isRequired;
            return this;
        }

        /** An API key with the role {@code write}, if the servers require one. */
        public Builder apiKey(String key) {
            if (key != null && key.chars().anyMatch(Character::isISOControl)) {
                throw new IllegalArgumentException("apiKey has a control character, such as a line break");
            }
            apiKey = key;
            return this;
        }

        /**
         * The name of this instance, which xcron shows at the long jobs that it does. The first 128 bytes are sent. The
         * default, also for null or an empty name, is the host and the process, such as {@code shop-2 (pid 4711)}.
         */
        public Builder worker(String name) {
            worker = name == null || name.trim().isEmpty() ? ProcessName::get : () -> name;
            return this;
        }

        /** How long a call can take, including its retries. The default is 30 seconds. */
        public Builder timeout(Duration limit) {
            if (limit.isNegative() || limit.isZero()) {
                throw new IllegalArgumentException("timeout is " + limit + "; must be more than 0");
            }
            timeout = limit;
            return this;
        }

        /**
         * How long {@link XCronCallbacks#close} waits for long jobs to end and report. The default is 30 seconds. It
         * cancels them 5 seconds before the end, or after two thirds of a time below 15 seconds.
         */
        public Builder shutdownTimeout(Duration limit) {
            shutdownTimeout = ApiValues.notNegative("shutdownTimeout", limit);
            return this;
        }

        /**
         * Writes and reads the bodies of callbacks. The default has Jackson's modules from the class path, and ignores
         * unknown fields. Without Jackson's module for {@code java.time}, it writes and reads those types as ISO text.
         */
        public Builder objectMapper(ObjectMapper objectMapper) {
            mapper = objectMapper;
            return this;
        }

        /** Changes each connection to a server before it opens, for example to set an {@code SSLSocketFactory}. */
        public Builder connectionCustomizer(Consumer<HttpURLConnection> change) {
            customizer = Objects.requireNonNull(change, "change");
            return this;
        }

        /** Returns the options. */
        public XCronOptions build() {
            return new XCronOptions(this);
        }
    }
}
