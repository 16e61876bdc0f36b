using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Writes a finished run as a FinishedRunMessage and reads it back, without the generated classes. Reading throws
/// <see cref="InvalidDataException"/> for unknown fields and values.
/// </summary>
internal static class FinishedRunCodec
{
    public static FinishedRunMessage MessageOf(FinishedRun run) =>
        RunHistoryMessage.Parser.ParseFrom(Prepend(run, [])).Runs[0];

    public static FinishedRun? RunOf(FinishedRunMessage? message) =>
        message is null ? null : Read(message.ToByteArray());

    /// <summary>Returns a copy of an encoded RunHistoryMessage, with this run added at its beginning.</summary>
    public static byte[] Prepend(FinishedRun run, ReadOnlySpan<byte> history)
    {
        // A writer without a buffer only counts the bytes.
        var measured = new FieldWriter([]);
        Write(ref measured, RunHistoryMessage.RunsFieldNumber, run);
        var longer = new byte[measured.Length + history.Length];
        var fields = new FieldWriter(longer);
        Write(ref fields, RunHistoryMessage.RunsFieldNumber, run);
        history.CopyTo(longer.AsSpan(fields.Length));
        return longer;
    }

    /// <summary>Reads a run if the next field has this number. Otherwise returns null.</summary>
    public static FinishedRun? Read(ref FieldReader outer, int field) =>
        outer.Has(field) ? Read(outer.Bytes(field)) : null;

    public static FinishedRun Read(ReadOnlySpan<byte> message)
    {
        // The reader only moves forward, so the fields must be read in the order of their numbers.
        var fields = new FieldReader(message);
        var run = new FinishedRun
        {
            Sequence = fields.Number(FinishedRunMessage.SequenceFieldNumber),
            ScheduledMs = fields.Number(FinishedRunMessage.ScheduledMsFieldNumber),
            Attempt = (int)fields.Number(FinishedRunMessage.AttemptFieldNumber),
            Status = (RunStatus)fields.Number(FinishedRunMessage.StatusFieldNumber),
            HttpStatus = (int)fields.Number(FinishedRunMessage.HttpStatusFieldNumber),
            Error = fields.Text(FinishedRunMessage.ErrorFieldNumber),
            StartMs = fields.Number(FinishedRunMessage.StartMsFieldNumber),
            EndMs = fields.Number(FinishedRunMessage.EndMsFieldNumber),
            NodeId = (ulong)fields.Number(FinishedRunMessage.NodeIdFieldNumber),
            Answer = fields.Text(FinishedRunMessage.AnswerFieldNumber),
            Secrets = fields.Has(FinishedRunMessage.SecretsFieldNumber)
                ? ByteString.CopyFrom(fields.Bytes(FinishedRunMessage.SecretsFieldNumber))
                : ByteString.Empty,
            AfterRun = fields.Text(FinishedRunMessage.AfterRunFieldNumber),
            Message = fields.Text(FinishedRunMessage.MessageFieldNumber),
            HasHungUp = fields.Flag(FinishedRunMessage.HungUpFieldNumber),
            Work = WorkWords.Read(fields.Number(FinishedRunMessage.WorkFieldNumber)),
            ProgressMillionths = (int)fields.Number(FinishedRunMessage.ProgressFieldNumber),
            DecidingAttempt = Read(ref fields, FinishedRunMessage.DecidingAttemptFieldNumber),
            Missed = fields.Number(FinishedRunMessage.MissedFieldNumber),
            MissedUntilMs = fields.Number(FinishedRunMessage.MissedUntilMsFieldNumber),
            IsUrlChanged = fields.Flag(FinishedRunMessage.UrlChangedFieldNumber),
            Flags = StoredFlags.Read(fields.Number(FinishedRunMessage.MarksFieldNumber)),
            Address = fields.Text(FinishedRunMessage.AddressFieldNumber),
            Worker = fields.Text(FinishedRunMessage.WorkerFieldNumber),
            Log = fields.Text(FinishedRunMessage.LogFieldNumber),
            WaitedMs = fields.Number(FinishedRunMessage.WaitedMsFieldNumber),
        };
        fields.RequireEnd("a finished run");
        return run.Status is >= RunStatus.Ok and <= RunStatus.Cancelled
            ? run
            : throw new InvalidDataException($"Run {run.Sequence} has the unknown status {(int)run.Status}.");
    }

    public static void Write(ref FieldWriter fields, int field, FinishedRun run)
    {
        var start = fields.Begin(field);
        fields.Number(FinishedRunMessage.SequenceFieldNumber, run.Sequence);
        fields.Number(FinishedRunMessage.ScheduledMsFieldNumber, run.ScheduledMs);
        fields.Number(FinishedRunMessage.AttemptFieldNumber, run.Attempt);
        fields.Number(FinishedRunMessage.StatusFieldNumber, (int)run.Status);
        fields.Number(FinishedRunMessage.HttpStatusFieldNumber, run.HttpStatus);
        fields.Text(FinishedRunMessage.ErrorFieldNumber, run.Error);
        fields.Number(FinishedRunMessage.StartMsFieldNumber, run.StartMs);
        fields.Number(FinishedRunMessage.EndMsFieldNumber, run.EndMs);
        fields.Number(FinishedRunMessage.NodeIdFieldNumber, (long)run.NodeId);
        fields.Text(FinishedRunMessage.AnswerFieldNumber, run.Answer);
        fields.Bytes(FinishedRunMessage.SecretsFieldNumber, run.Secrets.Span);
        fields.Text(FinishedRunMessage.AfterRunFieldNumber, run.AfterRun);
        fields.Text(FinishedRunMessage.MessageFieldNumber, run.Message);
        fields.Flag(FinishedRunMessage.HungUpFieldNumber, run.HasHungUp);
        fields.Number(FinishedRunMessage.WorkFieldNumber, (int)run.Work);
        fields.Number(FinishedRunMessage.ProgressFieldNumber, run.ProgressMillionths);
        if (run.DecidingAttempt is { } attempt)
            Write(ref fields, FinishedRunMessage.DecidingAttemptFieldNumber, attempt);
        fields.Number(FinishedRunMessage.MissedFieldNumber, run.Missed);
        fields.Number(FinishedRunMessage.MissedUntilMsFieldNumber, run.MissedUntilMs);
        fields.Flag(FinishedRunMessage.UrlChangedFieldNumber, run.IsUrlChanged);
        fields.Number(FinishedRunMessage.MarksFieldNumber, (int)run.Flags);
        fields.Text(FinishedRunMessage.AddressFieldNumber, run.Address);
        fields.Text(FinishedRunMessage.WorkerFieldNumber, run.Worker);
        fields.Text(FinishedRunMessage.LogFieldNumber, run.Log);
        fields.Number(FinishedRunMessage.WaitedMsFieldNumber, run.WaitedMs);
        fields.End(start);
    }
}
