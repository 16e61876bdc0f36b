using System.Collections.Immutable;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Converts a <see cref="Ledger"/> to and from the message in records, snapshots and backups. A debt takes about seven
/// bytes, because it is stored as three numbers that are usually small.
/// <para>
/// The first number is its time, minus the time of the debt before. The second is its span (from its time to its
/// deadline), minus the span of the debt before, or minus done_within for the first debt. The third has two bits for
/// the state, two bits for the status, and then the work. A debt never has the status Ok, so 0 means no status.
/// </para>
/// </summary>
internal static class LedgerFormat
{
    private const int NumbersPerDebt = 3;
    private const int StatusShift = 2;
    private const int WorkShift = 4;
    private const int TwoBits = 0b11;

    private static readonly StrictParser<LedgerMessage> Parser = new(LedgerMessage.Parser);

    public static LedgerMessage MessageOf(Ledger ledger)
    {
        var message = new LedgerMessage
        {
            WithinMs = ledger.Terms.WithinMs,
            OnlyLatest = ledger.Terms.OnlyLatest,
            FreeUntilMs = ledger.FreeUntilMs,
            DismissedUntilMs = ledger.DismissedUntilMs,
            NextOwedMs = ledger.NextOwedMs,
            ChangedMs = ledger.ChangedMs,
            OlderCount = ledger.OlderCount,
            OlderUntilMs = ledger.OlderUntilMs,
            LaterCount = ledger.LaterCount,
            SkipUntilMs = ledger.SkipUntilMs,
        };
        SetDebts(message, ledger.Debts.AsSpan());
        return message;
    }

    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static Ledger Read(ReadOnlySpan<byte> encoded)
    {
        var message = Parser.Parse(encoded);
        return new Ledger
        {
            Terms = new WatchTerms(message.WithinMs, message.OnlyLatest),
            FreeUntilMs = message.FreeUntilMs,
            DismissedUntilMs = message.DismissedUntilMs,
            NextOwedMs = message.NextOwedMs,
            ChangedMs = message.ChangedMs,
            OlderCount = message.OlderCount,
            OlderUntilMs = message.OlderUntilMs,
            LaterCount = message.LaterCount,
            SkipUntilMs = message.SkipUntilMs,
            Debts = DebtsOf(message),
        };
    }

    public static void SetDebts(LedgerMessage message, ReadOnlySpan<Debt> debts)
    {
        var timeMs = 0L;
        var spanMs = message.WithinMs;
        foreach (var debt in debts)
        {
            message.Debts.Add(debt.ScheduledMs - timeMs);
            message.Debts.Add(debt.DeadlineMs - debt.ScheduledMs - spanMs);
            message.Debts.Add(
                (int)debt.State | ((int)(debt.Status ?? 0) << StatusShift) | ((int)debt.Work << WorkShift));
            timeMs = debt.ScheduledMs;
            spanMs = debt.DeadlineMs - debt.ScheduledMs;
        }
    }

    /// <exception cref="InvalidDataException">The numbers are invalid.</exception>
    public static ImmutableArray<Debt> DebtsOf(LedgerMessage message)
    {
        var numbers = message.Debts;
        if (numbers.Count % NumbersPerDebt != 0)
            throw new InvalidDataException($"The debts of a task have {numbers.Count} numbers.");

        var debts = ImmutableArray.CreateBuilder<Debt>(numbers.Count / NumbersPerDebt);
        var timeMs = 0L;
        var spanMs = message.WithinMs;
        for (var index = 0; index < numbers.Count; index += NumbersPerDebt)
        {
            timeMs += numbers[index];
            spanMs += numbers[index + 1];
            var bits = numbers[index + 2];
            var state = (DebtState)(bits & TwoBits);
            var status = (RunStatus)((bits >> StatusShift) & TwoBits);
            if (state > DebtState.Dismissed)
                throw new InvalidDataException($"This version does not know the state {bits & TwoBits} of a debt.");
            debts.Add(new Debt(timeMs, timeMs + spanMs)
            {
                State = state,
                Status = status == RunStatus.Ok ? null : status,
                Work = WorkWords.Read(bits >> WorkShift),
            });
        }

        return debts.MoveToImmutable();
    }
}
