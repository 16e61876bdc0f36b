using System.Runtime.InteropServices;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Store;

/// <summary>
/// Writes a record as a TaskRecordMessage and reads it back. It does not use the generated classes, because every run
/// does this several times on every node, and their objects cost more than the rules of the run. Fields are written
/// and read in the order of their numbers. Each read moves the reader on, so the order of the lines matters, also in an
/// object initializer. Reading throws <see cref="InvalidDataException"/> for unknown fields and values.
/// </summary>
internal static class RecordCodec
{
    /// <summary>Writes the <see cref="TaskFrame"/> of a record if it fits. Returns its length in any case.</summary>
    public static int WriteFrame(TaskRecord record, Span<byte> destination)
    {
        var fields = new FieldWriter(destination);
        var start = fields.Begin();
        fields.Number(TaskRecordMessage.TaskIdFieldNumber, record.Id.Value);
        fields.Number(TaskRecordMessage.CreateTimeMsFieldNumber, record.CreateTimeMs);
        fields.Bytes(TaskRecordMessage.DefinitionFieldNumber, record.DefinitionBytes);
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
            FinishedRunCodec.Write(ref fields, TaskRecordMessage.LastRunFieldNumber, last);
        fields.Number(TaskRecordMessage.NextDelayMsFieldNumber, record.NextDelayMs);
        foreach (var run in record.Runs.Others)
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
            FinishedRunCodec.Write(ref fields, TaskRecordMessage.OpenFailureFieldNumber, failure);
        fields.Flag(TaskRecordMessage.HasForgottenFieldNumber, record.HasForgotten);
        if (record.Ledger is { } ledger)
            LedgerFormat.Write(ref fields, TaskRecordMessage.LedgerFieldNumber, ledger);
        if (record.Pause is { } pause)
            fields.PresentBytes(TaskRecordMessage.PauseFieldNumber, pause.ToByteArray());
        fields.Number(TaskRecordMessage.ForgottenMsFieldNumber, record.ForgottenMs);
        if (record.Taken is { } taken)
        {
            for (var index = 0; index < taken.Ranges.Count; index++)
                fields.PresentBytes(TaskRecordMessage.TakenTimesFieldNumber, taken.Ranges[index].ToByteArray());
        }

        foreach (var own in record.OwnBodies is null ? [] : record.OwnBodies.All.AsSpan())
            Write(ref fields, TaskRecordMessage.OwnBodiesFieldNumber, own);
        if (record.Backfill is { } backfill)
            fields.PresentBytes(TaskRecordMessage.BackfillFieldNumber, backfill.ToMessage().ToByteArray());
        fields.Number(TaskRecordMessage.KeptUntilMsFieldNumber, record.KeptUntilMs);
        if (record.Settled is { } settled)
            fields.PresentBytes(TaskRecordMessage.SettledTimesFieldNumber, settled.Bytes);
        fields.Text(TaskRecordMessage.FormerNameFieldNumber, record.FormerName);
        if (record.Unresolved is { } unresolved)
            fields.PresentBytes(TaskRecordMessage.UnresolvedTimesFieldNumber, unresolved.Encode());
        fields.Number(TaskRecordMessage.BusyUntilMsFieldNumber, record.BusyUntilMs);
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

    /// <summary>
    /// Reads the fields after the definition. The caller passes the first three fields, because a
    /// <see cref="PackedFrame"/> stores them in its own way.
    /// </summary>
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
        var firstRun = ReadOpenRun(ref fields, TaskRecordMessage.OpenRunFieldNumber);
        var lastRun = FinishedRunCodec.Read(ref fields, TaskRecordMessage.LastRunFieldNumber);
        var record = new TaskRecord
        {
            Id = id,
            CreateTimeMs = createTimeMs,
            DefinitionBytes = definition,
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
            KeptFailure = FinishedRunCodec.Read(ref fields, TaskRecordMessage.OpenFailureFieldNumber),
            HasForgotten = fields.Flag(TaskRecordMessage.HasForgottenFieldNumber),
            Ledger = fields.Has(TaskRecordMessage.LedgerFieldNumber)
                ? LedgerFormat.Read(fields.Bytes(TaskRecordMessage.LedgerFieldNumber))
                : null,
            Pause = fields.Has(TaskRecordMessage.PauseFieldNumber)
                ? PauseMessage.Parser.ParseFrom(fields.Bytes(TaskRecordMessage.PauseFieldNumber))
                : null,
            ForgottenMs = fields.Number(TaskRecordMessage.ForgottenMsFieldNumber),
            Taken = ReadTaken(ref fields),
            OwnBodies = ReadOwnBodies(ref fields),
            Backfill = fields.Has(TaskRecordMessage.BackfillFieldNumber)
                ? BackfillState.Of(
                    BackfillStateMessage.Parser.ParseFrom(fields.Bytes(TaskRecordMessage.BackfillFieldNumber)))
                : null,
            KeptUntilMs = fields.Number(TaskRecordMessage.KeptUntilMsFieldNumber),
            Settled = fields.Has(TaskRecordMessage.SettledTimesFieldNumber)
                ? new SettledTimes(fields.Bytes(TaskRecordMessage.SettledTimesFieldNumber).ToArray())
                : null,
            FormerName = fields.Text(TaskRecordMessage.FormerNameFieldNumber),
            Unresolved = fields.Has(TaskRecordMessage.UnresolvedTimesFieldNumber)
                ? UnresolvedTimes.Read(fields.Bytes(TaskRecordMessage.UnresolvedTimesFieldNumber))
                : null,
            BusyUntilMs = fields.Number(TaskRecordMessage.BusyUntilMsFieldNumber),
        };
        fields.RequireEnd("a task");
        return record;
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
            FinishedRunCodec.Write(ref fields, OpenRunMessage.LastAttemptFieldNumber, lastAttempt);
        fields.Number(OpenRunMessage.DelayMsFieldNumber, run.DelayMs);
        fields.Flag(OpenRunMessage.ByHandFieldNumber, run.IsByHand);
        if (run.Body is { } body)
            fields.PresentBytes(OpenRunMessage.BodyFieldNumber, body);
        fields.Flag(OpenRunMessage.UnsentFieldNumber, run.IsUnsent);
        if (LongJobFormat.MessageOf(run) is { } job)
            fields.PresentBytes(OpenRunMessage.JobFieldNumber, job.ToByteArray());
        fields.Text(OpenRunMessage.AfterRunFieldNumber, run.AfterRun);
        fields.Flag(OpenRunMessage.OvertakenFieldNumber, run.IsOvertaken);
        fields.Number(OpenRunMessage.WorkFieldNumber, (int)run.Work);
        if (run.DecidingAttempt is { } deciding)
            FinishedRunCodec.Write(ref fields, OpenRunMessage.DecidingAttemptFieldNumber, deciding);
        fields.Flag(OpenRunMessage.ReturnedFieldNumber, run.IsReturned);
        fields.Flag(OpenRunMessage.ReopenedFieldNumber, run.IsReopened);
        fields.Flag(OpenRunMessage.UrlChangedFieldNumber, run.IsUrlChanged);
        fields.Flag(OpenRunMessage.HeldFieldNumber, run.IsHeld);
        fields.Number(OpenRunMessage.MarksFieldNumber, (int)run.Flags);
        fields.Number(OpenRunMessage.FailingSinceMsFieldNumber, run.FailingSinceMs);
        fields.Number(OpenRunMessage.RetrySinceMsFieldNumber, run.RetrySinceMs);
        fields.Number(OpenRunMessage.UnreportedFieldNumber, run.UnknownAttempts);
        fields.Number(OpenRunMessage.EarliestRetryMsFieldNumber, run.EarliestRetryMs);
        fields.Flag(OpenRunMessage.LostContactFieldNumber, run.HasLostContact);
        fields.Flag(OpenRunMessage.LastTryFieldNumber, run.IsLastTry);
        fields.End(start);
    }

    private static OpenRun? ReadOpenRun(ref FieldReader outer, int field)
    {
        if (!outer.Has(field))
            return null;

        var fields = new FieldReader(outer.Bytes(field));
        var sequence = fields.Number(OpenRunMessage.SequenceFieldNumber);
        var scheduledMs = fields.Number(OpenRunMessage.ScheduledMsFieldNumber);
        var attempt = (int)fields.Number(OpenRunMessage.AttemptFieldNumber);
        var failures = (int)fields.Number(OpenRunMessage.FailuresFieldNumber);
        var session = ReadSession(fields.Bytes(OpenRunMessage.ClaimedByFieldNumber));
        var retryAtMs = fields.Number(OpenRunMessage.RetryAtMsFieldNumber);
        var claimedMs = fields.Number(OpenRunMessage.ClaimedMsFieldNumber);
        var lastAttempt = FinishedRunCodec.Read(ref fields, OpenRunMessage.LastAttemptFieldNumber);
        var delayMs = fields.Number(OpenRunMessage.DelayMsFieldNumber);
        var isByHand = fields.Flag(OpenRunMessage.ByHandFieldNumber);
        var body = fields.Has(OpenRunMessage.BodyFieldNumber)
            ? fields.Bytes(OpenRunMessage.BodyFieldNumber).ToArray()
            : null;
        var isUnsent = fields.Flag(OpenRunMessage.UnsentFieldNumber);
        var hasJob = fields.Has(OpenRunMessage.JobFieldNumber);
        var job = fields.Bytes(OpenRunMessage.JobFieldNumber);
        var afterRun = fields.Text(OpenRunMessage.AfterRunFieldNumber);
        var isOvertaken = fields.Flag(OpenRunMessage.OvertakenFieldNumber);
        var work = WorkWords.Read(fields.Number(OpenRunMessage.WorkFieldNumber));
        var deciding = FinishedRunCodec.Read(ref fields, OpenRunMessage.DecidingAttemptFieldNumber);
        var isReturned = fields.Flag(OpenRunMessage.ReturnedFieldNumber);
        var isReopened = fields.Flag(OpenRunMessage.ReopenedFieldNumber);

        // A reopened run keeps its former count of attempts, so that count does not show whether it has begun again. A
        // claim or a failure since the reopening does.
        var hasBegun = isReopened ? (claimedMs != 0 || failures != 0) : attempt != 0;
        var run = new OpenRun
        {
            Sequence = sequence,
            ScheduledMs = scheduledMs,
            Attempt = attempt,
            Failures = failures,
            ClaimedBy = StoredRunState.ClaimerOf(session),
            RetryAtMs = retryAtMs,
            ClaimedMs = claimedMs,
            LastAttempt = lastAttempt,
            DelayMs = delayMs,
            IsByHand = isByHand,
            Body = body,
            IsUnsent = isUnsent,
            AfterRun = afterRun,
            IsOvertaken = isOvertaken,
            Work = work,
            DecidingAttempt = deciding,
            IsReturned = isReturned,
            IsReopened = isReopened,
            IsUrlChanged = fields.Flag(OpenRunMessage.UrlChangedFieldNumber),
            IsHeld = fields.Flag(OpenRunMessage.HeldFieldNumber),
            Flags = StoredFlags.Read(fields.Number(OpenRunMessage.MarksFieldNumber)),
            FailingSinceMs = fields.Number(OpenRunMessage.FailingSinceMsFieldNumber),
            RetrySinceMs = fields.Number(OpenRunMessage.RetrySinceMsFieldNumber),
            UnknownAttempts = (int)fields.Number(OpenRunMessage.UnreportedFieldNumber),
            EarliestRetryMs = fields.Number(OpenRunMessage.EarliestRetryMsFieldNumber),
            HasLostContact = fields.Flag(OpenRunMessage.LostContactFieldNumber),
            IsLastTry = fields.Flag(OpenRunMessage.LastTryFieldNumber),
            State = StoredRunState.StateOf(session, hasBegun),
        };
        fields.RequireEnd("an open run");
        return hasJob ? LongJobFormat.Read(run, job) : run;
    }

    /// <summary>The followers are packed in little-endian order, which is also their order in memory.</summary>
    private static ChainLinks? ReadLinks(ref FieldReader fields)
    {
        var predecessor = new TaskId(fields.Number(TaskRecordMessage.PredecessorFieldNumber));
        var followers = MemoryMarshal.Cast<byte, TaskId>(fields.Bytes(TaskRecordMessage.FollowersFieldNumber));
        return predecessor == default && followers.IsEmpty ? null : new ChainLinks(predecessor, [.. followers]);
    }

    private static TakenTimes? ReadTaken(ref FieldReader fields)
    {
        List<TimeRange>? ranges = null;
        while (fields.Has(TaskRecordMessage.TakenTimesFieldNumber))
            (ranges ??= []).Add(TimeRange.Parser.ParseFrom(fields.Bytes(TaskRecordMessage.TakenTimesFieldNumber)));
        return ranges is null ? null : new TakenTimes([.. ranges]);
    }

    private static void Write(ref FieldWriter fields, int field, OwnBody own)
    {
        var start = fields.Begin(field);
        fields.Number(OwnBodyMessage.ScheduledMsFieldNumber, own.ScheduledMs);
        fields.Bytes(OwnBodyMessage.BodyFieldNumber, own.Body.Span);
        if (own.Failure is { } failure)
            FinishedRunCodec.Write(ref fields, OwnBodyMessage.FailureFieldNumber, failure);
        fields.End(start);
    }

    private static OwnBodies? ReadOwnBodies(ref FieldReader outer)
    {
        List<OwnBody>? all = null;
        while (outer.Has(TaskRecordMessage.OwnBodiesFieldNumber))
        {
            var fields = new FieldReader(outer.Bytes(TaskRecordMessage.OwnBodiesFieldNumber));
            (all ??= []).Add(new OwnBody(
                fields.Number(OwnBodyMessage.ScheduledMsFieldNumber),
                ByteString.CopyFrom(fields.Bytes(OwnBodyMessage.BodyFieldNumber)),
                FinishedRunCodec.Read(ref fields, OwnBodyMessage.FailureFieldNumber)));
            fields.RequireEnd("the body of a run");
        }

        return all is null ? null : new OwnBodies([.. all]);
    }

    private static OpenRuns ReadRuns(ref FieldReader fields, TaskId id, OpenRun? first)
    {
        if (!fields.Has(TaskRecordMessage.MoreRunsFieldNumber))
            return first is null ? default : OpenRuns.Of([first]);

        List<OpenRun> runs = [first ?? throw new InvalidDataException($"Task {id} has more runs than none.")];
        while (ReadOpenRun(ref fields, TaskRecordMessage.MoreRunsFieldNumber) is { } run)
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
