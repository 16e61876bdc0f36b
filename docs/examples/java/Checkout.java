import java.time.Instant;
import java.time.temporal.ChronoUnit;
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
        var expires = Instant.now().plusSeconds(paySeconds).truncatedTo(ChronoUnit.SECONDS);
        db.update("INSERT INTO orders VALUES (?, 'unpaid', ?)", id, expires.getEpochSecond());
        var task = jobs.at("order/" + id + "/cancel", expires, "order/cancel")
            .body(Map.of("id", id, "expires", expires.getEpochSecond()));
        jobs.scheduleInTransaction(task.build());
        return id;
    }

    /** The payment comes too late if the order is cancelled. */
    @PostMapping("/orders/{id}/paid")
    public String pay(@PathVariable("id") String id) {
        int changed = db.update("UPDATE orders SET status = 'paid' WHERE id = ? AND status <> 'cancelled'", id);
        return changed == 1 ? "paid" : "refund";
    }
}
