package xcron.client;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Collections;
import java.util.Iterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** The items of a list, fetched a page at a time. */
final class Pages extends Spliterators.AbstractSpliterator<JsonNode> {
    private static final int PAGE_SIZE = 500;

    private final Function<String, JsonNode> fetch;
    private final String field;
    private Iterator<JsonNode> items = Collections.emptyIterator();
    private String cursor;
    private boolean more = true;

    private Pages(Function<String, JsonNode> fetch, String field) {
        super(Long.MAX_VALUE, ORDERED | NONNULL);
        this.fetch = fetch;
        this.field = field;
    }

    /** With an advice, a page that is not complete is an error. */
    static Stream<JsonNode> stream(Servers servers, String call, String field, ObjectNode filter, String advice) {
        Function<String, JsonNode> fetch = next -> {
            JsonNode page = servers.get(call, ApiValues.with(filter.put("limit", PAGE_SIZE), "cursor", next));
            if (advice != null && !page.path("complete").asBoolean()) {
                throw new XCronException(
                    "xcron may have forgotten runs that match. " + advice,
                    XCronException.NOT_FOUND,
                    "runs_forgotten");
            }
            return page;
        };
        return StreamSupport.stream(new Pages(fetch, field), false);
    }

    @Override
    public boolean tryAdvance(Consumer<? super JsonNode> action) {
        // A page can be empty although more pages follow.
        while (!items.hasNext() && more) {
            JsonNode page = fetch.apply(cursor);
            items = page.path(field).elements();
            cursor = page.path("next_cursor").textValue();
            more = cursor != null;
        }
        if (!items.hasNext()) {
            return false;
        }
        action.accept(items.next());
        return true;
    }
}
