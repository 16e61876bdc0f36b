using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Writes a <see cref="Ledger"/> as a LedgerMessage and reads it back, in the order of the fields. The debts stay
/// encoded, see <see cref="DebtList"/>.
/// </summary>
internal static class LedgerFormat
{
    public static void Write(ref FieldWriter fields, int field, Ledger ledger)
    {
        var start = fields.Begin(field);
        WriteFields(ref fields, ledger);
        fields.End(start);
    }

    /// <summary>The length of the message.</summary>
    public static int SizeOf(Ledger ledger)
    {
        var fields = new FieldWriter([]);
        WriteFields(ref fields, ledger);
        return fields.Length;
    }

    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static Ledger Read(ReadOnlySpan<byte> encoded)
    {
        var fields = new FieldReader(encoded);
        var withinMs = fields.Number(LedgerMessage.WithinMsFieldNumber);
        var ledger = new Ledger
        {
            Spec = new WatchSpec(withinMs, fields.Flag(LedgerMessage.OnlyLatestFieldNumber)),
            FreeUntilMs = fields.Number(LedgerMessage.FreeUntilMsFieldNumber),
            DismissedUntilMs = fields.Number(LedgerMessage.DismissedUntilMsFieldNumber),
            NextOwedMs = fields.Number(LedgerMessage.NextOwedMsFieldNumber),
            ChangedMs = fields.Number(LedgerMessage.ChangedMsFieldNumber),
            OlderCount = fields.Number(LedgerMessage.OlderCountFieldNumber),
            OlderUntilMs = fields.Number(LedgerMessage.OlderUntilMsFieldNumber),
            Listed = DebtList.Read(fields.Bytes(LedgerMessage.DebtsFieldNumber), withinMs),
            LaterCount = fields.Number(LedgerMessage.LaterCountFieldNumber),
            SkipUntilMs = fields.Number(LedgerMessage.SkipUntilMsFieldNumber),
        };
        fields.RequireEnd("a ledger");
        return ledger;
    }

    private static void WriteFields(ref FieldWriter fields, Ledger ledger)
    {
        fields.Number(LedgerMessage.WithinMsFieldNumber, ledger.Spec.WithinMs);
        fields.Flag(LedgerMessage.OnlyLatestFieldNumber, ledger.Spec.OnlyLatest);
        fields.Number(LedgerMessage.FreeUntilMsFieldNumber, ledger.FreeUntilMs);
        fields.Number(LedgerMessage.DismissedUntilMsFieldNumber, ledger.DismissedUntilMs);
        fields.Number(LedgerMessage.NextOwedMsFieldNumber, ledger.NextOwedMs);
        fields.Number(LedgerMessage.ChangedMsFieldNumber, ledger.ChangedMs);
        fields.Number(LedgerMessage.OlderCountFieldNumber, ledger.OlderCount);
        fields.Number(LedgerMessage.OlderUntilMsFieldNumber, ledger.OlderUntilMs);
        fields.Bytes(LedgerMessage.DebtsFieldNumber, ledger.Listed.Encode(ledger.Spec.WithinMs));
        fields.Number(LedgerMessage.LaterCountFieldNumber, ledger.LaterCount);
        fields.Number(LedgerMessage.SkipUntilMsFieldNumber, ledger.SkipUntilMs);
    }
}
