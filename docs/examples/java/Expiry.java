import java.time.Instant;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import xcron.spring.XCronJob;

/** Cancels the orders that are not paid in time. */
@Component
public class Expiry {
    @Autowired JdbcTemplate db;
    @Autowired Checkout checkout;

    /** The task of one order calls this. It can come twice, late, or after a payment or extension. */
    @XCronJob(name = "order/cancel")
    public void cancel(Order order) {
        db.update("UPDATE orders SET status = 'cancelled' WHERE id = ? AND expires = ? AND status = 'unpaid'",
            order.id, order.expires);

        // An order that is still unpaid has another time. Make sure that it has a task for that time.
        db.queryForList("SELECT expires FROM orders WHERE id = ? AND status = 'unpaid'", Long.class, order.id)
            .forEach(expires -> checkout.scheduleExpiry(order.id, expires));
    }

    /** It has no schedule. Run it after you have restored a backup of xcron or of the shop. */
    @XCronJob(name = "order/sweep")
    public String sweep() {
        return db.update("UPDATE orders SET status = 'cancelled' WHERE status = 'unpaid' AND expires <= ?",
            Instant.now().getEpochSecond()) + " cancelled";
    }

    /** The body of a task. */
    public static class Order {
        public String id;
        public long expires;
    }
}
