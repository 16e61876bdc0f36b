import java.time.LocalDate;
import java.time.YearMonth;
import java.time.ZoneId;
import java.util.Map;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Component;
import xcron.client.XCronOutcome;
import xcron.client.XCronRun;
import xcron.spring.XCronJob;

/** Books the payouts of each day, reconciles them, and charges the fees of each month. */
@Component
public class Settlement {
    private static final String ZONE = "Asia/Shanghai";

    @Autowired JdbcTemplate db;

    /** Runs for every night, oldest first. An alert comes after seven failures, or at 06:00. */
    @XCronJob(name = "pay/nightly", cron = "0 1 * * *", zone = ZONE, inOrder = true, doneWithin = "5h",
        attempts = 7, keepRuns = 400)
    public String nightly(XCronRun run) {
        return book(run, "payout", dayOf(run).toString(), "SUM(cents) FROM payments WHERE paid_on = ?");
    }

    /** The next night waits for this step too. */
    @XCronJob(name = "pay/reconcile", cron = "@after pay/nightly", inOrder = true, attempts = 7, keepRuns = 400)
    public XCronOutcome reconcile(XCronRun run) {
        var day = dayOf(run).toString();
        long paid = sum("payments WHERE paid_on = ?", day);
        long booked = sum("ledger WHERE kind = 'payout' AND period = ?", day);
        var text = day + ": " + paid + " cents paid, " + booked + " booked";
        if (paid != booked) {
            return XCronOutcome.giveUp(text);
        }
        if (db.queryForList("SELECT paid_on FROM reconciled WHERE paid_on = ?", day).isEmpty()) {
            db.update("INSERT INTO reconciled VALUES (?)", day);
        }
        return XCronOutcome.done(text);
    }

    /** Charges each merchant 0.6% of the month's payouts. */
    @XCronJob(name = "pay/monthly", cron = "0 3 1 * *", zone = ZONE, inOrder = true, doneWithin = "6h",
        needs = "pay/reconcile", attempts = 7)
    public XCronOutcome monthly(XCronRun run) {
        // A month is complete at 03:00 on the 1st. So a run by hand never books half a month.
        var month = YearMonth.from(run.getScheduledTime().atZone(ZoneId.of(ZONE)).minusHours(3)).minusMonths(1);
        int reconciled = db.queryForObject(
            "SELECT COUNT(*) FROM reconciled WHERE SUBSTR(paid_on, 1, 7) = ?", Integer.class, month.toString());
        if (reconciled < month.lengthOfMonth()) {
            return XCronOutcome.giveUp(
                month + ": only " + reconciled + " of " + month.lengthOfMonth() + " days are reconciled");
        }
        return XCronOutcome.done(book(run, "fee", month.toString(),
            "-SUM(cents) * 6 / 1000 FROM ledger WHERE kind = 'payout' AND SUBSTR(period, 1, 7) = ?"));
    }

    // The day before the scheduled time. Never use the clock: a run can come days late.
    static LocalDate dayOf(XCronRun run) {
        return run.getScheduledTime().atZone(ZoneId.of(ZONE)).toLocalDate().minusDays(1);
    }

    // A retry books what is left. If two workers meet, the primary key stops the second one.
    String book(XCronRun run, String kind, String period, String amount) {
        var batches = db.query("SELECT merchant, " + amount + " AND merchant NOT IN (SELECT merchant FROM ledger"
            + " WHERE kind = ? AND period = ?) GROUP BY merchant",
            (row, number) -> Map.entry(row.getLong(1), row.getLong(2)), period, kind, period);
        run.log("{} merchants to book for {}", batches.size(), period);
        for (var batch : batches) {
            run.throwIfCancelled();
            db.update("INSERT INTO ledger VALUES (?, ?, ?, ?, ?)",
                kind, period, batch.getKey(), batch.getValue(), run.getId());
        }
        return kind + " for " + period + ": " + sum("ledger WHERE kind = ? AND period = ?", kind, period) + " cents";
    }

    long sum(String from, Object... values) {
        return db.queryForObject("SELECT COALESCE(SUM(cents), 0) FROM " + from, Long.class, values);
    }
}
