package xcron.client;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/** Checks the signature of a callback, as defined by Standard Webhooks. Thread-safe. */
final class CallbackSignature {
    private static final String SECRET_PREFIX = "whsec_";
    private static final int MIN_KEY_BYTES = 24;
    private static final int MAX_KEY_BYTES = 64;

    /** Limits the time in which somebody could replay a recorded callback. Each retry has a new signature. */
    private static final long MAX_AGE_SECONDS = 300;

    private final List<byte[]> keys;

    CallbackSignature(List<String> secrets) {
        keys = secrets.stream().map(CallbackSignature::keyOf).collect(Collectors.toList());
    }

    static byte[] keyOf(String secret) {
        byte[] key;
        try {
            key = secret != null && secret.startsWith(SECRET_PREFIX)
                ? Base64.getDecoder().decode(secret.substring(SECRET_PREFIX.length()))
                : new byte[0];
        } catch (IllegalArgumentException notBase64) {
            key = new byte[0];
        }
        if (key.length < MIN_KEY_BYTES || key.length > MAX_KEY_BYTES) {
            throw new IllegalArgumentException(
                "a signing secret is wrong; must be \"whsec_\" and the base64 of 24 to 64 random bytes");
        }
        return key;
    }

    static String sign(byte[] key, String id, String timestamp, byte[] body) {
        return sign(key, id + "." + timestamp + ".", body);
    }

    static String sign(byte[] key, String head, byte[] body) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(key, "HmacSHA256"));
            mac.update(head.getBytes(StandardCharsets.UTF_8));
            return "v1," + Base64.getEncoder().encodeToString(mac.doFinal(body));
        } catch (GeneralSecurityException impossible) {
            throw new IllegalStateException("this JVM has no HmacSHA256", impossible);
        }
    }

    /** Returns why the signature is not valid. The text has nothing that the sender has chosen. */
    Optional<String> findFault(XCronRun run, Instant now) {
        String timestamp = run.getHeader("webhook-timestamp").orElse("");
        if (!timestamp.matches("[0-9]{1,18}")
            || Math.abs(now.getEpochSecond() - Long.parseLong(timestamp)) > MAX_AGE_SECONDS) {
            return Optional.of(
                "webhook-timestamp must be within " + MAX_AGE_SECONDS + " s of now, " + now.getEpochSecond());
        }
        return isSigned(run, "webhook-signature", run.getId() + "." + timestamp + ".")
            ? Optional.empty()
            : Optional.of("webhook-signature does not match any of the signing secrets");
    }

    /** The same for X-Xcron-Signature. */
    Optional<String> findFullFault(XCronRun run, FullSignature full, String method, String target) {
        if (!run.getHeader(FullSignature.HEADER).isPresent()) {
            return Optional.of(FullSignature.HEADER + " is missing, and requireFullSignature or "
                + "xcron.require-full-signature is true. A proxy must pass on all X-Xcron-* headers");
        }
        return full.headsOf(method, target, run).stream().anyMatch(head -> isSigned(run, FullSignature.HEADER, head))
            ? Optional.empty()
            : Optional.of(full.mismatch());
    }

    private boolean isSigned(XCronRun run, String header, String head) {
        for (byte[] key : keys) {
            byte[] expected = sign(key, head, run.getBody()).getBytes(StandardCharsets.UTF_8);
            for (String given : run.getHeader(header).orElse("").split(" ")) {
                if (MessageDigest.isEqual(expected, given.getBytes(StandardCharsets.UTF_8))) {
                    return true;
                }
            }
        }
        return false;
    }
}
