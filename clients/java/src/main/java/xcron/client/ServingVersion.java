package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Decides whether this instance may change its set. Only a version that serves the callbacks may, so a test or a laptop
 * changes nothing. Not thread-safe.
 *
 * <p>One test callback that reaches the own version allows a start to declare. To undo what another version has
 * declared, all callbacks of two looks in a row must reach the own one. Two versions that share an address cannot both
 * have that, so they do not fight. The journal tells their changes from those of people, which stay.
 */
final class ServingVersion {
    private static final int TRIES_AT_START = 10;

    /** If a tenth of the instances has another version, two looks miss it once in 4,000 times. */
    private static final int TESTS_IN_LOOK = 40;

    private static final int LOOKS_BEFORE_REPAIR = 2;
    private static final int MAX_CHANGES_ASKED = 20;
    private static final int MAX_ENTRIES_READ = 20;

    private final Servers servers;
    private final CallbackCheck check;
    private final String notePrefix;
    private int looksAlone;

    ServingVersion(Servers servers, CallbackCheck check, String set) {
        this.servers = servers;
        this.check = check;
        notePrefix = "declared by " + set + ", version ";
    }

    /** For the journal. */
    String note() {
        return notePrefix + check.fingerprint();
    }

    /** Says why this instance may not declare. Returns nothing if it may. */
    Optional<CallbackCheck.Answer> findObstacle() {
        CallbackCheck.Answer answer = check.send();
        for (int tries = 1; tries < TRIES_AT_START && answer.isOfSet && !answer.isOwn; tries++) {
            answer = check.send();
        }
        return Optional.of(answer).filter(last -> !last.isOwn);
    }

    /** Call it at each look. Returns whether a version that is gone has made these changes. */
    boolean mayRepair(List<XCronChange> changes, Supplier<List<XCronStoredTask>> stored) {
        // A look that fails counts as one that was not alone.
        int before = looksAlone;
        looksAlone = 0;
        if (changes.stream().limit(MAX_CHANGES_ASKED).anyMatch(this::isByOtherVersion) && isAlone(stored.get())) {
            looksAlone = before + 1;
        }
        return looksAlone >= LOOKS_BEFORE_REPAIR;
    }

    private boolean isByOtherVersion(XCronChange change) {
        JsonNode journal =
            servers.get("listChanges", ApiValues.object().put("name", change.getName()).put("limit", MAX_ENTRIES_READ));
        for (JsonNode entry : journal.path("changes")) {
            if (entry.path("action").asText().matches("create|update|delete|apply")
                && change.getKind().equals(entry.path("kind").asText())) {
                String note = entry.path("note").asText();
                return note.startsWith(notePrefix) && !note.equals(note());
            }
        }
        return false;
    }

    private boolean isAlone(List<XCronStoredTask> stored) {
        if (check.isServedElsewhere(stored)) {
            return false;
        }
        for (int tests = 0; tests < TESTS_IN_LOOK; tests++) {
            if (!check.send().isOwn) {
                return false;
            }
        }
        return true;
    }
}
