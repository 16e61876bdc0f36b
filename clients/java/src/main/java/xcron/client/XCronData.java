package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;

/** Something that a server has returned. Immutable. */
public abstract class XCronData {
    final JsonNode json;

    XCronData(JsonNode json) {
        this.json = json;
    }

    /** A copy of all its fields, as docs/reference/api.md describes them. */
    public final JsonNode getJson() {
        return json.deepCopy();
    }

    @Override
    public final boolean equals(Object other) {
        return other != null && other.getClass() == getClass() && json.equals(((XCronData) other).json);
    }

    @Override
    public final int hashCode() {
        return json.hashCode();
    }

    /** Leaves out the callback, because its headers can be secrets. */
    @Override
    public final String toString() {
        return json.<ObjectNode>deepCopy().without("callback").toString();
    }
}
