import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;
import xcron.client.XCronClient;
import xcron.client.XCronTask;
import xcron.spring.XCronJobs;

/** Turns a list of prices into one-time tasks. This stands for your shop's admin API, which has its own login. */
@RestController
public class PriceLists {
    @Autowired XCronClient client;
    @Autowired XCronJobs jobs;

    /** It is safe to repeat, also with corrected prices. A wrong line schedules nothing. */
    @PostMapping("/prices")
    public ResponseEntity<String> schedule(@RequestBody byte[] file) {
        var items = new TreeMap<Long, TreeMap<Instant, Long>>();
        var lines = new String(file, StandardCharsets.UTF_8).split("\\R");
        for (int i = 0; i < lines.length; i++) {
            try {
                add(items, lines[i].replaceAll("[\uFEFF\"]", "").strip().split(" *[,;\t] *"));
            } catch (IllegalArgumentException | DateTimeException wrong) {
                return ResponseEntity.status(400).body("line " + (i + 1) + ": " + wrong.getMessage());
            }
        }

        var tasks = new ArrayList<XCronTask>();
        items.forEach((item, prices) ->
            prices.forEach((time, cents) -> tasks.add(taskOf(item, cents, time, prices.higherKey(time)))));
        long refused = client.scheduleMany(tasks).stream().filter(one -> one.getError().isPresent()).count();
        return ResponseEntity.status(refused == 0 ? 200 : 409)
            .body((tasks.size() - refused) + " scheduled, " + refused + " refused");
    }

    static void add(Map<Long, TreeMap<Instant, Long>> items, String[] cells) {
        if (String.join("", cells).isEmpty()) {
            return;
        }
        if (cells.length != 3 || !cells[0].matches("\\p{Nd}+") || !cells[1].matches("\\p{Nd}+")) {
            throw new IllegalArgumentException("expected the number of an item, whole cents and a time");
        }
        var time = OffsetDateTime.parse(cells[2].replace(' ', 'T')).toInstant().truncatedTo(ChronoUnit.SECONDS);
        var prices = items.computeIfAbsent(Long.parseLong(cells[0]), item -> new TreeMap<>());
        if (prices.put(time, Long.parseLong(cells[1])) != null) {
            throw new IllegalArgumentException("an earlier line has this item and time");
        }
    }

    // A price ends where the next one of its item begins. The last one has no end.
    XCronTask taskOf(long item, long cents, Instant time, Instant until) {
        var price = new Prices.Price();
        price.item = item;
        price.cents = cents;
        var task = jobs.at("price/" + item + "/" + time.getEpochSecond(), time, "price/change").replace(true);
        if (until != null) {
            price.until = until.getEpochSecond();
            task.deadline(Duration.between(time, until));
        }
        return task.body(price).build();
    }
}
