import java.time.Instant;
import java.util.Map;
import java.util.UUID;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;
import xcron.spring.XCronJobs;

/** This stands for your shop's API, which has its own login. */
@RestController
public class Checkout {
    @Autowired JdbcTemplate db;
    @Autowired XCronJobs jobs;
    @Value("${PAY_SECONDS:1800}") long paySeconds;

    /** The order and its task are stored together or not at all, and no customer waits for xcron. */
    @Transactional
    @PostMapping("/orders")
    public String create() {
        var id = UUID.randomUUID().toString();
        long expires = Instant.now().getEpochSecond() + paySeconds;
        db.update("INSERT INTO orders VALUES (?, 'unpaid', ?)", id, expires);
        scheduleExpiry(id, expires);
        return id;
    }

    /** The update locks the order, so the tasks of two extensions reach xcron in the right sequence. */
    @Transactional
    @PostMapping("/orders/{id}/extend")
    public String extend(@PathVariable("id") String id) {
        long expires = Instant.now().getEpochSecond() + paySeconds;
        if (db.update("UPDATE orders SET expires = ? WHERE id = ? AND status = 'unpaid'", expires, id) == 0) {
            return "too late";
        }
        scheduleExpiry(id, expires);
        return "extended";
    }

    /** The payment comes too late if the order is cancelled. */
    @PostMapping("/orders/{id}/paid")
    public String pay(@PathVariable("id") String id) {
        int changed = db.update("UPDATE orders SET status = 'paid' WHERE id = ? AND status <> 'cancelled'", id);
        return changed == 1 ? "paid" : "refund";
    }

    /** Creates the task of an order, or replaces its time and its body. */
    @Transactional
    public void scheduleExpiry(String id, long expires) {
        var task = jobs.at("order/" + id + "/cancel", Instant.ofEpochSecond(expires), "order/cancel")
            .body(Map.of("id", id, "expires", expires))
            .replace(true);
        jobs.scheduleInTransaction(task.build());
    }
}
