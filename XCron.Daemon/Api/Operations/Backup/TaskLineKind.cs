using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// A task in an export or a backup. <c>task</c> has the fields of createTask, and the other fields have its state. A
/// backup has the whole state. A line of an export may be written by hand, so what it lacks is computed.
/// </summary>
internal sealed class TaskLineKind : ILineKind
{
    /// <summary>A character that JSON escapes, such as \u0001, takes this many bytes.</summary>
    private const int EscapedBytes = 6;

    // Upper bounds for the JSON of a run without its texts, of a debt, and of a range or a row of times.
    private const int RunBytes = 1250;
    private const int DebtBytes = 160;
    private const int RangeBytes = 80;

    /// <summary>
    /// A run with the longest error, response and deciding attempt, if each character is escaped. Four texts have the
    /// limit of an error: the run's error, and the error, response and message of that attempt. Both name a worker.
    /// </summary>
    private const int MaxFinishedRunBytes =
        RunBytes + (EscapedBytes * ((4 * RunEnding.MaxErrorCharacters) + RunEnding.MaxAnswerCharacters))
        + (EscapedBytes * 2 * ReportRules.MaxWorkerBytes);

    /// <summary>
    /// Each open run has up to two logs. The last run, the open failure and one own body have a log each.
    /// </summary>
    private const int MaxLogsBytes = ((2 * OpenRuns.MaxWithBackfill) + 3) * EscapedBytes * ReportRules.MaxLogBytes;

    private const int MaxOwnBodiesBytes =
        OwnBodies.MaxKept * ((EscapedBytes * OwnBodies.MaxBodyBytes) + MaxFinishedRunBytes);

    private const int MaxNameLength = 128;

    private const int MaxSettledRanges =
        SettledTimes.MaxDone + SettledTimes.MaxDismissed + SettledTimes.MaxExtra + SettledTimes.MaxForgotten;

    private const int MaxLedgerBytes =
        (DebtBytes * (Ledger.MaxDebts + UnresolvedTimes.MaxTimes + 10))
        + (RangeBytes * (TakenTimes.MaxRanges + MaxSettledRanges));

    private static readonly LineTable<PauseMessage> Pause = new LineTable<PauseMessage>("pause.")
        .Time("time", one => one.TimeMs, (one, value) => one.TimeMs = value)
        .Time("until", one => one.UntilMs, (one, value) => one.UntilMs = value)
        .Person(one => (one.By, one.User, one.Note), (one, to) => (one.By, one.User, one.Note) = to);

    private static readonly LineTable<TaskLine> Line = new LineTable<TaskLine>("")
        .TaskId("task_id", line => line.Record.TaskId, (line, value) => line.Record.TaskId = value).Required()
        .Time("create_time", line => line.Record.CreateTimeMs, (line, value) => line.Record.CreateTimeMs = value)
            .Doc("By default now.")
        .Text("state", FieldRefusals.AnyOf(Wording.List(TaskWords.States)), line => line.State, TrySetState)
            .Doc("By default scheduled. Paused tasks stay paused. Finished tasks are skipped, except in a backup.")
        .Object("pause", Pause, line => line.Record.Pause, (line, value) => line.Record.Pause = value)
            .Doc("Who has paused the task.")
        .Time("due_time", line => line.Record.NextDueMs, (line, value) => line.Record.NextDueMs = value)
            .Doc("The next due time. By default the next one after now, or none in a backup or if queued_time or "
                + "open_runs is given.")
        .Seconds("delay", int.MaxValue, line => line.Record.NextDelayMs, (line, ms) => line.Record.NextDelayMs = ms)
            .OnlyInBackups().Doc("How long jitter delays the run of due_time.")
        .Time("queued_time", line => line.Record.QueuedDueMs, (line, value) => line.Record.QueuedDueMs = value)
            .Doc("A due time that waits until the open run has ended.")
        .Time("expire_time", line => line.Record.ExpireAtMs, (line, value) => line.Record.ExpireAtMs = value)
            .OnlyInBackups().Doc("When the finished task is removed.")
        .Time("kept_until", line => line.Record.KeptUntilMs, (line, value) => line.Record.KeptUntilMs = value)
            .OnlyInBackups().Doc("When a failed one-time task is removed that has outlasted expire_time.")
        .Time("busy_until", line => line.Record.BusyUntilMs, (line, value) => line.Record.BusyUntilMs = value)
            .OnlyInBackups().Doc("After a lost contact: no run of the task starts before this time.")
        .Count("run_sequence", line => line.Record.RunSequence, (line, value) => line.Record.RunSequence = value)
            .Always().Doc("The highest number in the ids of its runs.")
        .Count("runs_by_hand", line => line.Record.RunsByHand, (line, value) => line.Record.RunsByHand = value)
            .Doc("How many runs were started by runTask. They do not count towards max_runs.")
        .Count("run_count", line => line.Record.RunCount, (line, value) => line.Record.RunCount = value).Always()
        .Count("fail_count", line => line.Record.FailCount, (line, value) => line.Record.FailCount = value).Always()
        .Count("missed_count", line => line.Record.MissedCount, (line, value) => line.Record.MissedCount = value)
            .OnlyInBackups().Doc("How many due times were skipped.")
        .List("open_runs", OpenRuns.MaxWithBackfill, RunTables.Open("open_runs."), line => line.OpenRuns)
            .Doc("The runs that have not ended. Each continues with its run id.")
        .List("history", RunHistory.MaxKept, RunTables.Finished("history."), line => line.History)
            .OnlyInBackups().Doc("The finished runs, newest first.")
        .Flag("has_forgotten", line => line.Record.HasForgotten, (line, value) => line.Record.HasForgotten = value)
            .OnlyInBackups().Doc("Whether the history had dropped runs before keep_runs was raised.")
        .Time("forgotten_until", line => line.Record.ForgottenMs, (line, value) => line.Record.ForgottenMs = value)
            .OnlyInBackups().Doc("The latest scheduled time or end of a run that the history has dropped.")
        .Object(
            "open_failure", RunTables.Finished("open_failure."),
            line => line.Record.OpenFailure, (line, value) => line.Record.OpenFailure = value)
            .OnlyInBackups().Doc("The run that makes the task a failing one, if the history does not show that.")
        .Object("calendar_plan", CalendarLineKind.Plan, line => line.Record.Plan, (line, to) => line.Record.Plan = to)
            .Doc("Which runs a task with a calendar has had, so that none is repeated. Do not change it.")
        .Object("ledger", LedgerTables.Ledger, line => line.Record.Ledger, (line, value) => line.Record.Ledger = value)
            .Doc("For a task with done_within, and for the followers of its successes.")
        // A full ledger has one more entry, which stands for its older debts.
        .List("debts", Ledger.MaxDebts + 1, LedgerTables.Debt, line => line.Debts)
            .Doc("With ledger: the due times that have not succeeded, oldest first.")
        .List("taken_times", TakenTimes.MaxRanges, LedgerTables.Range("taken_times."), line => line.Record.TakenTimes)
            .Doc("The times that a task had run before a restore replaced it by this one. They are not sent again.")
        .Object(
            "settled_times", LedgerTables.Settled,
            line => line.Record.SettledTimes, (line, value) => line.Record.SettledTimes = value)
            .Doc("For a task with done_within, and for a step of a backfill: which times are done or dismissed.")
        .List("unresolved_times", UnresolvedTimes.MaxTimes, UnresolvedLine.Table, line => line.Unresolved)
            .Doc("For a daily or rarer task without done_within: the times that have failed or were missed.")
        .Text("former_name", MaxNameLength, line => line.Record.FormerName, (line, to) => line.Record.FormerName = to)
            .Doc("What it was called before an apply renamed it.")
        .List("own_bodies", OwnBodies.MaxKept, RunTables.OwnBody("own_bodies."), line => line.Record.OwnBodies)
            .Doc("The bodies that runTask has given to extra runs, oldest first.")
        .Object("backfill", BackfillTables.State, line => line.Record.Backfill, (line, to) => line.Record.Backfill = to)
            .Doc("What the task remembers about backfills. A backfill is stopped after an import.")
        .Flag("has_followers", line => line.HasFollowers, (line, value) => line.HasFollowers = value)
            .Doc("Whether other tasks run after this one. It is then imported after them, even if it is finished.")
        .Body("body_text", line => line.BodyText, (line, value) => line.BodyText = value)
            .Doc("The callback's body: always in a backup, and in an export if it contains line breaks. It is sent "
                + "unchanged.")
        .Body("expect_text", line => line.ExpectText, (line, value) => line.ExpectText = value)
            .Doc("In a backup: task.callback.expect, if it has line breaks or characters beyond ASCII.")
        .Add(
            LineDefinition.Field,
            static _ => true,
            static (writer, line) => LineDefinition.Write(writer.Json, line),
            LineDefinition.Keep);

    public static TaskLineKind Instance { get; } = new();

    public string Key => LineDefinition.Field.Name;

    public string Plural => BackupLines.TaskCount;

    public FieldTable Fields => Line.Fields;

    /// <summary>No task that max_request_bytes allows has a longer line.</summary>
    public static int MaxLineBytes(int maxRequestBytes) =>
        TaskSize.MostLineBytes(maxRequestBytes) + MaxLedgerBytes + MaxLogsBytes + MaxOwnBodiesBytes
        + BackfillTables.MaxBytes + ((RunHistory.MaxKept + OpenRuns.MaxWithBackfill + 2) * MaxFinishedRunBytes);

    public IEnumerable<RestoreItem> ItemsOf(StateView state) =>
        state.Records().Select(static task => new RestoreItem { Task = SnapshotFormat.MessageOf(task) });

    /// <summary>
    /// Drops unused values first. Release 0.7 can have left such values in the state, and would refuse a backup that
    /// has them.
    /// </summary>
    public void Write(LineWriter line, RestoreItem item)
    {
        RestoredTask.DropUnused(item.Task);
        Line.Write(line, TaskLine.Of(item.Task, line));
    }

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context)
    {
        if (Line.ReadLine(line, out var read) is { } error)
            return LineContent.Of(error);
        if (context.IsBackup || !MayBeSkipped(read))
            return Complete(read, context);

        // The finished task is imported after all if another task lists it in the option needs. That is possible only
        // for a watched task, which has a ledger.
        if (read.Record.Ledger is not null && Complete(read, context) is { Item: not null } watched)
            return watched with { IsOnlyIfNeeded = true };
        return LineContent.Skipped;
    }

    private static bool TrySetState(TaskLine line, string state)
    {
        line.State = state;
        return TaskWords.States.Contains(state);
    }

    /// <summary>Whether the task of an export has finished, and its line shows no reason to import it anyway.</summary>
    private static bool MayBeSkipped(TaskLine line)
    {
        var isInBackfill = line.Record.Backfill is { FirstTask: not 0 };
        var hasOpenWork = line.Debts.Count > 0 || isInBackfill;
        return line.IsFinished && !line.HasFollowers && !hasOpenWork && !LineDefinition.IsKeptWhenFinished(line);
    }

    private static LineContent Complete(TaskLine read, LineContext context)
    {
        if (read is { Record.Ledger: null, Debts.Count: > 0 })
            return LineContent.Of(ApiError.BadRequest(ImportRefusals.DebtsWithoutLedger));

        // This refuses what no version allows.
        read.Pack();
        var droppedWarning = RestoredTask.DropUnused(read.Record);
        if (RestoredTask.Refusal(read.Record, ClusterVersions.Newest) is { } refusal)
            return LineContent.Of(ApiError.BadRequest(refusal));
        var content = LineDefinition.Read(read, context);
        return content with { Warning = content.Warning ?? droppedWarning };
    }
}

/// <summary>The values of a task's line: the stored record, and the parts that a line shows in another form.</summary>
internal sealed class TaskLine
{
    private static readonly string[] Phases =
        Array.ConvertAll(Enum.GetNames<TaskPhase>(), static name => name.ToLowerInvariant());

    public TaskRecordMessage Record { get; private init; } = new();

    /// <summary>Empty if the line has none.</summary>
    public string State { get; set; } = "";

    public List<OpenRunMessage> OpenRuns { get; } = [];

    public List<FinishedRunMessage> History { get; } = [];

    public List<DebtLine> Debts { get; } = [];

    public List<UnresolvedLine> Unresolved { get; } = [];

    public bool HasFollowers { get; set; }

    public ByteString? BodyText { get; set; }

    public ByteString? ExpectText { get; set; }

    /// <summary>The JSON of the definition in a line that was read.</summary>
    public ReadOnlyMemory<byte> Task { get; set; }

    public bool IsFinished => Phase is not (TaskPhase.Scheduled or TaskPhase.Paused);

    /// <summary>
    /// A state such as "running" is no phase, because it follows from the runs. Such a state, or none, gives the phase
    /// 0, which is Scheduled.
    /// </summary>
    private TaskPhase Phase => (TaskPhase)Math.Max(0, Array.IndexOf(Phases, State));

    public static TaskLine Of(TaskRecordMessage record, LineWriter writer)
    {
        var body = record.Definition.View.Body;
        var line = new TaskLine
        {
            Record = record,
            HasFollowers = record.Followers.Count > 0,
            State = record is { Phase: (int)TaskPhase.Scheduled, OpenRun: not null } ? "running" : Phases[record.Phase],
            BodyText = LineBody.NeedsText(body, writer.IsBackup) ? ByteString.CopyFrom(body) : null,
            ExpectText = writer.IsBackup ? LineDefinition.ExpectTextOf(record) : null,
        };
        line.OpenRuns.AddRange(RestoredTask.OpenRunsOf(record));
        if (record.Ledger is { } ledger)
            line.Debts.AddRange(DebtFormat.DebtsOf(ledger).Select(static debt => new DebtLine { Debt = debt }));
        if (record.UnresolvedTimes is not null && UnresolvedTimes.Of(record.UnresolvedTimes) is { } unresolved)
            line.Unresolved.AddRange(unresolved.All.Select(static time => new UnresolvedLine { Time = time }));
        if (writer.IsBackup && record.LastRun is { } last)
            line.History.AddRange([last, .. RunHistoryMessage.Parser.ParseFrom(record.EarlierRuns).Runs]);
        return line;
    }

    /// <summary>Puts the state and the runs that were read into the record.</summary>
    public void Pack()
    {
        Record.Phase = (int)Phase;
        RestoredTask.SetOpenRuns(Record, OpenRuns);
        if (Record.Ledger is { } ledger)
            DebtFormat.SetDebts(ledger, [.. Debts.Select(static line => line.Debt)]);
        if (Unresolved.Count > 0)
            Record.UnresolvedTimes = UnresolvedTimes.Of(Unresolved.Select(static line => line.Time))?.ToMessage();
        if (History.Count == 0)
            return;
        Record.LastRun = History[0];
        Record.EarlierRuns = new RunHistoryMessage { Runs = { History.Skip(1) } }.ToByteString();
    }
}
