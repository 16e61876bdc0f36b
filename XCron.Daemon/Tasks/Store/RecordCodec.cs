using System.Runtime.InteropServices;
using Google.Protobuf;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks.Store;

/// <summary>
/// Writes a record as a TaskRecordMessage and reads it back. It does not use the generated classes, because every run
/// does this several times on every node, and their objects cost more than the rules of the run. Fields are written
/// and read in the order of their numbers. Reading throws <see cref="InvalidDataException"/> for unknown fields and
/// values.
/// </summary>
internal static class RecordCodec
{
    /// <summary>Writes the <see cref="TaskFrame"/> of a record if it fits. Returns its length in any case.</summary>
    public static int WriteFrame(TaskRecord record, Span<byte> room)
    {
        var fields = new FieldWriter(room);
        var start = fields.Begin();
        fields.Number(TaskRecordMessage.TaskIdFieldNumber, record.Id.Value);
        fields.Number(TaskRecordMessage.CreateTimeMsFieldNumber, record.CreateTimeMs);
        fields.Bytes(TaskRecordMessage.DefinitionFieldNumber, record.Definition);
        fields.Number(TaskRecordMessage.RevisionFieldNumber, record.Revision);
        fields.Number(TaskRecordMessage.PhaseFieldNumber, (int)record.Phase);
        fields.Number(TaskRecordMessage.NextDueMsFieldNumber, record.NextDueMs);
        fields.Number(TaskRecordMessage.QueuedDueMsFieldNumber, record.QueuedDueMs);
        fields.Number(TaskRecordMessage.ExpireAtMsFieldNumber, record.ExpireAtMs);
        fields.Number(TaskRecordMessage.RunSequenceFieldNumber, record.RunSequence);
        fields.Number(TaskRecordMessage.RunCountFieldNumber, record.RunCount);
        fields.Number(TaskRecordMessage.FailCountFieldNumber, record.FailCount);
        fields.Number(TaskRecordMessage.MissedCountFieldNumber, record.MissedCount);
        if (record.Run is { } first)
            Write(ref fields, TaskRecordMessage.OpenRunFieldNumber, first);
        if (record.LastRun is { } last)
            Write(ref fields, TaskRecordMessage.LastRunFieldNumber, last);
        fields.Number(TaskRecordMessage.NextDelayMsFieldNumber, record.NextDelayMs);
        foreach (var run in record.Runs is null ? [] : record.Runs.AsSpan()[1..])
            Write(ref fields, TaskRecordMessage.MoreRunsFieldNumber, run);
        if (record.History is { } history)
        {
            fields.Bytes(TaskRecordMessage.EarlierRunsFieldNumber, history.Earlier.Span);
            fields.Number(TaskRecordMessage.RunsByHandFieldNumber, history.ByHand);
        }

        if (record.Links is { } links)
        {
            fields.Number(TaskRecordMessage.PredecessorFieldNumber, links.Predecessor.Value);
            fields.Bytes(TaskRecordMessage.FollowersFieldNumber, MemoryMarshal.AsBytes(links.Followers.AsSpan()));
        }

        if (record.Plan is { } plan)
            fields.PresentBytes(TaskRecordMessage.PlanFieldNumber, plan.ToByteArray());
        if (record.KeptFailure is { } failure)
            Write(ref fields, TaskRecordMessage.OpenFailureFieldNumber, failure);
        fields.Flag(TaskRecordMessage.HasForgottenFieldNumber, record.HasForgotten);
        fields.End(start);
        return fields.Length;
    }

    /// <param name="message">An encoded TaskRecordMessage.</param>
    /// <param name="queue">The queue that the definition names. Callers that only read the runs pass null.</param>
    public static TaskRecord Read(ReadOnlySpan<byte> message, TaskQueue? queue)
    {
        var fields = new FieldReader(message);
        var id = new TaskId(fields.Number(TaskRecordMessage.TaskIdFieldNumber));
        var createTimeMs = fields.Number(TaskRecordMessage.CreateTimeMsFieldNumber);
        var definition = fields.Bytes(TaskRecordMessage.DefinitionFieldNumber).ToArray();
        return Read(id, createTimeMs, definition, queue, fields);
    }

    /// <summary>Reads the fields after the definition. A <see cref="PackedFrame"/> has the others apart.</summary>
    public static TaskRecord Read(TaskId id, long createTimeMs, byte[] definition, TaskQueue? queue, FieldReader fields)
    {
        var revision = fields.Number(TaskRecordMessage.RevisionFieldNumber);
        var phase = fields.Number(TaskRecordMessage.PhaseFieldNumber);
        var nextDueMs = fields.Number(TaskRecordMessage.NextDueMsFieldNumber);
        var queuedDueMs = fields.Number(TaskRecordMessage.QueuedDueMsFieldNumber);
        var expireAtMs = fields.Number(TaskRecordMessage.ExpireAtMsFieldNumber);
        var runSequence = fields.Number(TaskRecordMessage.RunSequenceFieldNumber);
        var runCount = fields.Number(TaskRecordMessage.RunCountFieldNumber);
        var failCount = fields.Number(TaskRecordMessage.FailCountFieldNumber);
        var missedCount = fields.Number(TaskRecordMessage.MissedCountFieldNumber);
        var firstRun = ReadOpen(ref fields, TaskRecordMessage.OpenRunFieldNumber);
        var lastRun = ReadFinished(ref fields, TaskRecordMessage.LastRunFieldNumber);
        var record = new TaskRecord
        {
            Id = id,
            CreateTimeMs = createTimeMs,
            Definition = definition,
            Queue = queue,
            Revision = revision,
            Phase = PhaseOf(id, phase),
            NextDueMs = nextDueMs,
            QueuedDueMs = queuedDueMs,
            ExpireAtMs = expireAtMs,
            RunSequence = runSequence,
            RunCount = runCount,
            FailCount = failCount,
            MissedCount = missedCount,
            NextDelayMs = DelayOf(id, fields.Number(TaskRecordMessage.NextDelayMsFieldNumber)),
            Runs = ReadRuns(ref fields, id, firstRun),
            History = RunHistory.Of(
                lastRun,
                fields.Bytes(TaskRecordMessage.EarlierRunsFieldNumber).ToArray(),
                fields.Number(TaskRecordMessage.RunsByHandFieldNumber)),
            Links = ReadLinks(ref fields),
            Plan = fields.Has(TaskRecordMessage.PlanFieldNumber)
                ? CalendarPlan.Parser.ParseFrom(fields.Bytes(TaskRecordMessage.PlanFieldNumber))
                : null,
            KeptFailure = ReadFinished(ref fields, TaskRecordMessage.OpenFailureFieldNumber),
            HasForgotten = fields.Flag(TaskRecordMessage.HasForgottenFieldNumber),
        };
        fields.RequireEnd("a task");
        return record;
    }

    /// <summary>Returns an encoded RunHistoryMessage that has this run before the runs of another one.</summary>
    public static byte[] Prepend(FinishedRun run, ReadOnlySpan<byte> history)
    {
        var measured = new FieldWriter([]);
        Write(ref measured, RunHistoryMessage.RunsFieldNumber, run);
        var longer = new byte[measured.Length + history.Length];
        var fields = new FieldWriter(longer);
        Write(ref fields, RunHistoryMessage.RunsFieldNumber, run);
        history.CopyTo(longer.AsSpan(fields.Length));
        return longer;
    }

    /// <summary>Reads the next field if it is this one, with a FinishedRunMessage. Otherwise returns null.</summary>
    public static FinishedRun? ReadFinished(ref FieldReader outer, int field) =>
        outer.Has(field) ? ReadFinished(outer.Bytes(field)) : null;

    public static FinishedRun ReadFinished(ReadOnlySpan<byte> message)
    {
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
        };
        fields.RequireEnd("a finished run");
        return run.Status is >= RunStatus.Ok and <= RunStatus.Cancelled
            ? run
            : throw new InvalidDataException($"Run {run.Sequence} has the unknown status {(int)run.Status}.");
    }

    private static void Write(ref FieldWriter fields, int field, FinishedRun run)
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
        fields.End(start);
    }

    private static void Write(ref FieldWriter fields, int field, OpenRun run)
    {
        var start = fields.Begin(field);
        fields.Number(OpenRunMessage.SequenceFieldNumber, run.Sequence);
        fields.Number(OpenRunMessage.ScheduledMsFieldNumber, run.ScheduledMs);
        fields.Number(OpenRunMessage.AttemptFieldNumber, run.Attempt);
        fields.Number(OpenRunMessage.FailuresFieldNumber, run.Failures);
        if (StoredRunState.SessionOf(run) is { IsNone: false } session)
            Write(ref fields, OpenRunMessage.ClaimedByFieldNumber, session);
        fields.Number(OpenRunMessage.RetryAtMsFieldNumber, run.RetryAtMs);
        fields.Number(OpenRunMessage.ClaimedMsFieldNumber, run.ClaimedMs);
        if (run.LastAttempt is { } lastAttempt)
            Write(ref fields, OpenRunMessage.LastAttemptFieldNumber, lastAttempt);
        fields.Number(OpenRunMessage.DelayMsFieldNumber, run.DelayMs);
        fields.Flag(OpenRunMessage.ByHandFieldNumber, run.IsByHand);
        if (run.Body is { } body)
            fields.PresentBytes(OpenRunMessage.BodyFieldNumber, body);
        fields.Flag(OpenRunMessage.UnsentFieldNumber, run.IsUnsent);
        if (LongJobFormat.MessageOf(run) is { } job)
            fields.PresentBytes(OpenRunMessage.JobFieldNumber, job.ToByteArray());
        fields.Text(OpenRunMessage.AfterRunFieldNumber, run.AfterRun);
        fields.Flag(OpenRunMessage.OvertakenFieldNumber, run.IsOvertaken);
        fields.End(start);
    }

    private static OpenRun? ReadOpen(ref FieldReader outer, int field)
    {
        if (!outer.Has(field))
            return null;

        var fields = new FieldReader(outer.Bytes(field));
        var sequence = fields.Number(OpenRunMessage.SequenceFieldNumber);
        var scheduledMs = fields.Number(OpenRunMessage.ScheduledMsFieldNumber);
        var attempt = (int)fields.Number(OpenRunMessage.AttemptFieldNumber);
        var failures = (int)fields.Number(OpenRunMessage.FailuresFieldNumber);
        var session = ReadSession(fields.Bytes(OpenRunMessage.ClaimedByFieldNumber));
        var run = new OpenRun
        {
            Sequence = sequence,
            ScheduledMs = scheduledMs,
            Attempt = attempt,
            Failures = failures,
            State = StoredRunState.StateOf(session, attempt),
            ClaimedBy = StoredRunState.ClaimerOf(session),
            RetryAtMs = fields.Number(OpenRunMessage.RetryAtMsFieldNumber),
            ClaimedMs = fields.Number(OpenRunMessage.ClaimedMsFieldNumber),
            LastAttempt = ReadFinished(ref fields, OpenRunMessage.LastAttemptFieldNumber),
            DelayMs = fields.Number(OpenRunMessage.DelayMsFieldNumber),
            IsByHand = fields.Flag(OpenRunMessage.ByHandFieldNumber),
            Body = fields.Has(OpenRunMessage.BodyFieldNumber)
                ? fields.Bytes(OpenRunMessage.BodyFieldNumber).ToArray()
                : null,
            IsUnsent = fields.Flag(OpenRunMessage.UnsentFieldNumber),
        };
        if (fields.Has(OpenRunMessage.JobFieldNumber))
            run = LongJobFormat.Read(run, fields.Bytes(OpenRunMessage.JobFieldNumber));
        if (fields.Has(OpenRunMessage.AfterRunFieldNumber))
            run = run with { AfterRun = fields.Text(OpenRunMessage.AfterRunFieldNumber) };
        if (fields.Flag(OpenRunMessage.OvertakenFieldNumber))
            run = run with { IsOvertaken = true };
        fields.RequireEnd("an open run");
        return run;
    }

    /// <summary>The followers are packed in little-endian order, which is also their order in memory.</summary>
    private static ChainLinks? ReadLinks(ref FieldReader fields)
    {
        var predecessor = new TaskId(fields.Number(TaskRecordMessage.PredecessorFieldNumber));
        var followers = MemoryMarshal.Cast<byte, TaskId>(fields.Bytes(TaskRecordMessage.FollowersFieldNumber));
        return predecessor == default && followers.IsEmpty ? null : new ChainLinks(predecessor, [.. followers]);
    }

    private static OpenRuns? ReadRuns(ref FieldReader fields, TaskId id, OpenRun? first)
    {
        if (!fields.Has(TaskRecordMessage.MoreRunsFieldNumber))
            return first is null ? null : OpenRuns.Of([first]);

        List<OpenRun> runs = [first ?? throw new InvalidDataException($"Task {id} has more runs than none.")];
        while (ReadOpen(ref fields, TaskRecordMessage.MoreRunsFieldNumber) is { } run)
            runs.Add(run);
        return OpenRuns.Of([.. runs]);
    }

    private static void Write(ref FieldWriter fields, int field, OwnerSession session)
    {
        var start = fields.Begin(field);
        fields.Number(Session.NodeIdFieldNumber, (long)session.Node.Value);
        fields.Number(Session.IncarnationFieldNumber, (long)session.Incarnation);
        fields.End(start);
    }

    private static OwnerSession ReadSession(ReadOnlySpan<byte> message)
    {
        var fields = new FieldReader(message);
        var node = new NodeId((ulong)fields.Number(Session.NodeIdFieldNumber));
        var session = new OwnerSession(node, (ulong)fields.Number(Session.IncarnationFieldNumber));
        fields.RequireEnd("a session");
        return session;
    }

    private static TaskPhase PhaseOf(TaskId id, long phase) =>
        phase is >= (int)TaskPhase.Scheduled and <= (int)TaskPhase.Expired
            ? (TaskPhase)phase
            : throw new InvalidDataException($"Task {id} is in the unknown phase {phase}.");

    private static int DelayOf(TaskId id, long delayMs) => delayMs is >= 0 and <= int.MaxValue
        ? (int)delayMs
        : throw new InvalidDataException($"Task {id} is delayed by {delayMs} ms.");
}
