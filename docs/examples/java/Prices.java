import java.time.Instant;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import xcron.client.XCronOutcome;
import xcron.client.XCronQueue;
import xcron.client.XCronRun;
import xcron.spring.XCronJob;

/** Changes a price when its task calls. */
@Component
public class Prices {
    @Autowired JdbcTemplate db;

    /** This job has no schedule, because the one-time tasks call it. */
    @XCronJob(name = "price/change", queue = "price/changes", timeout = "30s", heartbeat = "5s")
    public XCronOutcome change(XCronRun run, Price price) {
        if (price.until != 0 && price.until <= Instant.now().getEpochSecond()) {
            return XCronOutcome.done("this price has already ended");
        }
        long time = run.getScheduledTime().getEpochSecond();
        db.update("UPDATE items SET cents = ?, price_time = ? WHERE id = ? AND price_time <= ?",
            price.cents, time, price.item, time);
        return db.queryForList("SELECT id FROM items WHERE id = ?", price.item).isEmpty()
            ? XCronOutcome.giveUp("there is no item " + price.item)
            : XCronOutcome.done();
    }

    @Bean
    static XCronQueue priceChanges() {
        return XCronQueue.named("price/changes").maxConcurrent(50).build();
    }

    /** The body of a task. */
    public static class Price {
        public long item;
        public long cents;

        /** The Unix time at which the next price begins, or 0. */
        public long until;
    }
}
