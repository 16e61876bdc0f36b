using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The additional memory that a task will need later, for its timer and its history. It is reserved from the beginning.
/// Otherwise, xcron would accept more tasks than fit into memory after they have run.
/// </summary>
internal static class TaskGrowth
{
    /// <summary>An entry in the timing wheel and its index.</summary>
    public const int Timer = 36;

    /// <summary>An entry in the index of pauses that end.</summary>
    public const int PauseEnd = 64;

    private const int FirstRun = 128;
    private const int EarlierRun = 37;
    private const int Token = 18;
    private const int AfterRun = 36;
    private const int LongTag = 3;

    /// <summary>A run that waits in a follower, with its share of the old frames in its page.</summary>
    private const int WaitingRun = 100;

    /// <summary>An entry among the tasks of a calendar or a set, in a table that doubles when it is full.</summary>
    private const int TableEntry = 40;

    /// <summary>The fields of a new record beside its definition, and its entries in the indexes.</summary>
    private const int NewRecord = 64;

    /// <summary>The ledger of a watched task without its debts, and its entry in the table of debts.</summary>
    private const int EmptyLedger = 160;

    /// <summary>The settled times of a schedule with one rhythm. More rows are counted when they come.</summary>
    private const int FirstSettled = 64;

    private const int OneDebt = 8;
    private const int OneNeed = 512;

    public static long Of(TaskRecord record)
    {
        var bytes = Timer + (record.LastRun is null ? FirstRun : 0L) + (record.Plan is null ? 0 : TableEntry);

        // If the worker fails or goes silent, its last texts are stored with the failed attempt too.
        foreach (var run in record.Runs)
            bytes += run.IsWithWorker ? BytesOfTexts(run.Job!) : 0;

        // A run with a long error must not use up what is reserved for the runs after it.
        var earlierRuns = Math.Max(0, record.RunCount + record.MissedCount - 1);
        var earlierBytes = record.History?.Earlier.Length ?? 0;
        var later = OfPeriodic(
            record.Definition, record.IsFollower, earlierRuns, earlierBytes, record.Ledger?.Terms,
            record.Ledger?.Debts.Length ?? 0);
        bytes += Math.Max(0, later - (record.IsFollower ? WaitingRun * record.Runs.Count : 0));

        bytes -= record is { Ledger: not null, Settled: { } settled }
            ? Math.Min(FirstSettled, settled.Bytes.Length + LongTag)
            : 0;

        // Its entry among the tasks that give way when their queue is deleted.
        bytes += record is { KeptUntilMs: not 0, Queue: not null } ? TableEntry : 0;

        // A pause works when memory is full. It lives on what is reserved for the runs that it holds back.
        return record.Pause is { } pause
            ? Math.Max(Timer, bytes - pause.CalculateSize() - LongTag) + (pause.UntilMs == 0 ? 0 : PauseEnd)
            : bytes;
    }

    /// <summary>For a task that <see cref="TaskRecord.IsNew"/>.</summary>
    public static long OfNew(EncodedDefinition definition) =>
        Timer + FirstRun + OfPeriodic(definition, isFollower: false, earlierRuns: 0, earlierBytes: 0);

    /// <summary>About all the memory that a task with this definition will count for; 0 for an empty one.</summary>
    /// <param name="definition">The definition.</param>
    /// <param name="inherited">The watch that it has from its predecessor, if it is a follower.</param>
    public static long WithTask(EncodedDefinition definition, WatchTerms inherited = default)
    {
        if (definition.IsEmpty)
            return 0;
        var isFollower = definition.Type == TaskType.Periodic
            && definition.After is not null;
        return NewRecord + definition.Bytes.Length + Timer + FirstRun
            + OfPeriodic(definition, isFollower, earlierRuns: 0, earlierBytes: 0, isFollower ? inherited : null);
    }

    /// <summary>After an update, each run that has begun keeps the old body beside the new one.</summary>
    /// <param name="before">The task, or null if it is new.</param>
    /// <param name="definition">Empty if the task is deleted.</param>
    public static long OfKeptBodies(TaskRecord? before, EncodedDefinition definition)
    {
        if (before is null || before.Runs.IsEmpty || definition.IsEmpty)
            return 0;

        var bytes = 0L;
        var body = before.Definition.Body;
        foreach (var run in body.SequenceEqual(definition.Body) ? default : before.Runs)
            bytes += run is { Body: null, IsUntouched: false, HasOwnBody: false } ? body.Length : 0;
        return bytes;
    }

    private static int BytesOfTexts(LongJob job) => Encoding.UTF8.GetByteCount(job.Message)
        + Encoding.UTF8.GetByteCount(job.Worker) + Encoding.UTF8.GetByteCount(job.Log);

    private static long OfPeriodic(
        EncodedDefinition definition, bool isFollower, long earlierRuns, int earlierBytes, WatchTerms? inForce = null,
        int debts = 0)
    {
        if (definition.Type != TaskType.Periodic)
            return 0;

        // Twice the size, because a task that changes often has old frames that are not removed yet.
        var isAsync = definition.IsAsync;
        var watch = inForce ?? definition.Watch;
        var run = EarlierRun + (isAsync ? Token : 0) + (isFollower ? AfterRun : 0)
            + (isAsync && watch.WithinMs != 0 ? Ledger.MaxMessageBytes : 0);
        var room = definition.KeptRuns - 1;
        var usedBytes = Math.Min(earlierBytes, Math.Min(earlierRuns, room) * run);

        // A follower cannot refuse the runs of its predecessor. While they wait, they leave the history as it is.
        return Math.Max(2 * ((room * run) - usedBytes), isFollower ? OpenRuns.MaxWaiting * WaitingRun : 0)
            + (definition.Set.IsEmpty ? 0 : TableEntry) + OfLedger(watch, debts)
            + (watch.WithinMs != 0 || isFollower ? OfOrder(definition, isAsync) : 0);
    }

    /// <summary>The tokens of a run that keeps failing, and the entries in the table of needs.</summary>
    private static int OfOrder(EncodedDefinition definition, bool isAsync)
    {
        return !definition.IsInOrder
            ? 0
            : (isAsync ? JobRules.MaxSecretsBytes : 0) + (OneNeed * definition.Needs.Length);
    }

    private static int OfLedger(WatchTerms watch, int debts) => watch.WithinMs == 0
        ? 0
        : EmptyLedger + (watch.OnlyLatest ? 0 : FirstSettled)
            + (OneDebt * Math.Max(0, (watch.OnlyLatest ? 2 : Ledger.MaxDebts) - debts));
}
