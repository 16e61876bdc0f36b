using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// Estimates the bytes that a task will need later, for its timer, a retry, its history and its ledger. The state
/// reserves them from the beginning, and the API counts them before it accepts a task. Otherwise, xcron would accept
/// more tasks than fit into memory after they have run. All constants and results are in bytes.
/// </summary>
internal static class TaskGrowth
{
    /// <summary>An entry in the timing wheel and its index.</summary>
    public const int Timer = 36;

    /// <summary>An entry in the index of pauses that end.</summary>
    public const int PauseEnd = 64;

    /// <summary>The first row in the history of a periodic task.</summary>
    private const int FirstRun = 128;

    /// <summary>
    /// A run that waits for a retry, with its last attempt and the one that its work follows from. In an outage, all
    /// tasks can have one at once. A one-time task's result later takes its place.
    /// </summary>
    private const int RetryingRun = 320;

    /// <summary>The same for a periodic task, whose record is larger, and so are its outdated copies.</summary>
    private const int PeriodicRetryingRun = 384;

    /// <summary>Each further row in a history.</summary>
    private const int EarlierRun = 37;

    /// <summary>What the token of a long job adds to a row.</summary>
    private const int Token = 18;

    /// <summary>What the id of the predecessor's run adds to a follower's row.</summary>
    private const int AfterRun = 36;

    /// <summary>The tag and the length in front of an optional field of a record.</summary>
    private const int FieldHeader = 3;

    /// <summary>A run that waits in a follower, with its share of the outdated copies of the record.</summary>
    private const int WaitingRun = 100;

    /// <summary>An entry among the tasks of a calendar or a set, in a table that doubles when it is full.</summary>
    private const int TableEntry = 40;

    /// <summary>The fields of a new record beside its definition, and its entries in the indexes.</summary>
    private const int NewRecord = 64;

    /// <summary>The ledger of a watched task without its debts, and its entry in the table of debts.</summary>
    private const int EmptyLedger = 160;

    /// <summary>The settled times of an evenly spaced schedule. More rows are counted when they come.</summary>
    private const int FirstSettled = 64;

    /// <summary>Each debt that a ledger lists.</summary>
    private const int OneDebt = 8;

    /// <summary>Each task that the field needs names.</summary>
    private const int OneNeed = 512;

    /// <summary>What must still be reserved for a stored task.</summary>
    public static long Of(TaskRecord record)
    {
        long bytes = Timer;
        var isPeriodic = record.Definition.Type == TaskType.Periodic;
        if (isPeriodic && record.LastRun is null)
            bytes += FirstRun;
        if ((isPeriodic || record.LastRun is null) && record.Runs.FindFailing() is null)
            bytes += isPeriodic ? PeriodicRetryingRun : RetryingRun;
        if (record.Plan is not null)
            bytes += TableEntry;

        // If the worker fails or goes silent, its last texts are stored with the failed attempt too.
        foreach (var run in record.Runs)
        {
            if (run.IsWithWorker)
                bytes += BytesOfTexts(run.Job!);
        }

        bytes += OfLaterRuns(record);

        // Settled times that are stored already have used their part of the reserve.
        if (record is { Ledger: not null, Settled: { } settled })
            bytes -= Math.Min(FirstSettled, settled.Bytes.Length + FieldHeader);

        // A failed task that is kept longer is listed with its queue, so that deleting the queue can remove it.
        if (record is { KeptUntilMs: not 0, Queue: not null })
            bytes += TableEntry;

        if (record.Pause is not { } pause)
            return bytes;

        // Pausing must work when memory is full. A paused task gets no new runs, so the details of the pause take their
        // bytes from the reserve for these runs.
        var leftBytes = Math.Max(Timer, bytes - pause.CalculateSize() - FieldHeader);
        return pause.UntilMs == 0 ? leftBytes : leftBytes + PauseEnd;
    }

    /// <summary>For a task that <see cref="TaskRecord.IsNew"/>.</summary>
    public static long OfNew(EncodedDefinition definition) =>
        OfFirstRun(definition) + OfPeriodic(definition, isFollower: false, earlierRuns: 0, earlierBytes: 0);

    /// <summary>
    /// Roughly all the memory that a new task with this definition will count for, or 0 for an empty definition.
    /// <paramref name="inherited"/> is the watch of its predecessor, if the task is a follower.
    /// </summary>
    public static long WithTask(EncodedDefinition definition, WatchSpec inherited = default)
    {
        if (definition.IsEmpty)
            return 0;
        var isFollower = definition.Type == TaskType.Periodic && definition.After is not null;
        var laterBytes = OfPeriodic(
            definition, isFollower, earlierRuns: 0, earlierBytes: 0, watchInForce: isFollower ? inherited : null);
        return NewRecord + definition.Bytes.Length + OfFirstRun(definition) + laterBytes;
    }

    /// <summary>After an update, each run that has begun keeps the old body beside the new one.</summary>
    /// <param name="before">The task, or null if it is new.</param>
    /// <param name="definition">Empty if the task is deleted.</param>
    public static long OfKeptBodies(TaskRecord? before, EncodedDefinition definition)
    {
        if (before is null || before.Runs.IsEmpty || definition.IsEmpty)
            return 0;

        var body = before.Definition.Body;
        if (body.SequenceEqual(definition.Body))
            return 0;

        var bytes = 0L;
        foreach (var run in before.Runs)
        {
            // A run that already keeps an earlier body, or has its own, needs no copy of the task's body.
            if (run is { Body: null, IsUntouched: false, HasOwnBody: false })
                bytes += body.Length;
        }

        return bytes;
    }

    private static int OfFirstRun(EncodedDefinition definition) =>
        Timer + (definition.Type == TaskType.Periodic ? FirstRun + PeriodicRetryingRun : RetryingRun);

    private static int BytesOfTexts(LongJob job) => Encoding.UTF8.GetByteCount(job.Message)
        + Encoding.UTF8.GetByteCount(job.Worker) + Encoding.UTF8.GetByteCount(job.Log);

    private static long OfLaterRuns(TaskRecord record)
    {
        var bytes = OfPeriodic(
            record.Definition,
            record.IsFollower,
            earlierRuns: Math.Max(0, record.RunCount + record.MissedCount - 1),
            earlierBytes: record.History?.Earlier.Length ?? 0,
            watchInForce: record.Ledger?.Spec,
            debts: record.Ledger?.Count ?? 0);

        // The open runs of a follower have used their part of the reserve.
        var usedBytes = record.IsFollower ? WaitingRun * record.Runs.Count : 0;
        return Math.Max(0, bytes - usedBytes);
    }

    /// <summary>
    /// The reserve for the history and the ledger of a periodic task. The earlier runs are all that it has had but the
    /// latest, and <paramref name="earlierBytes"/> is what their rows take now. Without
    /// <paramref name="watchInForce"/>, the definition says whether the task is watched.
    /// </summary>
    private static long OfPeriodic(
        EncodedDefinition definition, bool isFollower, long earlierRuns, int earlierBytes,
        WatchSpec? watchInForce = null, int debts = 0)
    {
        if (definition.Type != TaskType.Periodic)
            return 0;

        var isAsync = definition.IsAsync;
        var watch = watchInForce ?? definition.Watch;
        var isWatched = watch.WithinMs != 0;
        var rowBytes = BytesOfRow(isAsync, isFollower, isWatched);
        var maxRows = definition.KeptRuns - 1;

        // Each stored row uses at most its own share of the reserve. Otherwise, a row with a long error would use up
        // what is reserved for the runs after it.
        var usedBytes = Math.Min(earlierBytes, Math.Min(earlierRuns, maxRows) * rowBytes);

        // The size is doubled, because a task that changes often has outdated copies that are not removed yet.
        var historyBytes = 2 * ((maxRows * rowBytes) - usedBytes);

        // A follower cannot refuse the runs of its predecessor. While they wait, its history does not grow, so the
        // larger of the two reserves is enough.
        var waitingBytes = isFollower ? OpenRuns.MaxWaiting * WaitingRun : 0;
        var bytes = Math.Max(historyBytes, waitingBytes) + OfLedger(watch, debts);
        if (!definition.Set.IsEmpty)
            bytes += TableEntry;
        if (isWatched || isFollower)
            bytes += OfOrder(definition, isAsync);
        return bytes;
    }

    private static int BytesOfRow(bool isAsync, bool isFollower, bool isWatched)
    {
        var bytes = EarlierRun;
        if (isAsync)
            bytes += Token;
        if (isFollower)
            bytes += AfterRun;
        if (isAsync && isWatched)
            bytes += Ledger.MaxMessageBytes;
        return bytes;
    }

    /// <summary>With in_order: the tokens of a run that keeps failing, and an entry for each task in needs.</summary>
    private static int OfOrder(EncodedDefinition definition, bool isAsync)
    {
        if (!definition.IsInOrder)
            return 0;

        var tokenBytes = isAsync ? JobRules.MaxSecretsBytes : 0;
        return tokenBytes + (OneNeed * definition.Needs.Length);
    }

    private static int OfLedger(WatchSpec watch, int debts)
    {
        if (watch.WithinMs == 0)
            return 0;

        // With only_latest, a ledger usually lists only its oldest and its newest debt, and no settled times are kept.
        var maxDebts = watch.OnlyLatest ? 2 : Ledger.MaxDebts;
        var settledBytes = watch.OnlyLatest ? 0 : FirstSettled;
        return EmptyLedger + settledBytes + (OneDebt * Math.Max(0, maxDebts - debts));
    }
}
