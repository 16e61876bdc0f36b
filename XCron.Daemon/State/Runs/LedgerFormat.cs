using System.Collections.Immutable;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// A <see cref="Ledger"/> as it is stored. Each debt is three numbers: its time and the span to its deadline, both as
/// differences to the debt before, and its state, status and work. So a debt takes about seven bytes.
/// </summary>
internal static class LedgerFormat
{
    private const int Numbers = 3;
    private const int StatusShift = 2;
    private const int WorkShift = 4;
    private const int TwoBits = 3;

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
        if (numbers.Count % Numbers != 0)
            throw new InvalidDataException($"The debts of a task have {numbers.Count} numbers.");

        var debts = ImmutableArray.CreateBuilder<Debt>(numbers.Count / Numbers);
        var timeMs = 0L;
        var spanMs = message.WithinMs;
        for (var index = 0; index < numbers.Count; index += Numbers)
        {
            timeMs = timeMs + numbers[index];
            spanMs = spanMs + numbers[index + 1];
            var bits = numbers[index + 2];
            if ((DebtState)(bits & TwoBits) > DebtState.Dismissed)
                throw new InvalidDataException($"This version does not know the state {bits & TwoBits} of a debt.");
            debts.Add(new Debt(timeMs, timeMs + spanMs)
            {
                State = (DebtState)(bits & TwoBits),
                Status = (RunStatus)((bits >> StatusShift) & TwoBits) is not RunStatus.Ok and var ended ? ended : null,
                Work = WorkWords.Read(bits >> WorkShift),
            });
        }

        return debts.MoveToImmutable();
    }
}
