using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Raft;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// All that happened, in true time: what the log says, what the target saw, what clients were told, and which faults
/// there were. Times are unix milliseconds of the true wall clock. The checker reads nothing else.
/// </summary>
internal sealed class History(VirtualTime time)
{
    public long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    public List<LogEvent> Log { get; } = [];

    public List<TargetCall> Calls { get; } = [];

    public List<Worker> Workers { get; } = [];

    public List<ClientOperation> Operations { get; } = [];

    public List<Trouble> Troubles { get; } = [];

    /// <summary>The bodies of the messages that all addresses have got.</summary>
    public List<(long AtMs, string Body)> Alerts { get; } = [];

    /// <summary>In the order of the log. The first is of the empty state.</summary>
    public List<Census> Censuses { get; } = [new(0, Cause.Other, [])];

    public List<StateSample> Samples { get; } = [];

    public List<(ClientOperation Operation, SetFile File)> Applies { get; } = [];

    /// <summary>The imports of chains, each with the tasks that its file had before it was damaged.</summary>
    public List<(ClientOperation Operation, ImportedTask[] Tasks, bool IsWhole)> Imports { get; } = [];

    /// <summary>Of the narrow queue: from the answer to the pause until it is asked to go on.</summary>
    public List<(long FromMs, long ToMs)> QueuePauses { get; } = [];

    /// <summary>Only with watched tasks: the log entries that have changed a task or a calendar.</summary>
    public List<DebtStep> Steps { get; } = [];

    /// <summary>Those from which a deleted chain of watched tasks was restored.</summary>
    public List<ChainBackup> Backups { get; } = [];

    /// <summary>Only with watched tasks: from each wrong clock that has reached the log to the truth.</summary>
    public List<(long FromMs, long ToMs)> WrongTimes { get; } = [];

    public List<Survey> Surveys { get; } = [];

    public long StartMs { get; } = time.GetUtcNow().ToUnixTimeMilliseconds();

    public bool HadClockFaults { get; set; }

    /// <summary>Whether the faults drawn are such that a process may die or lose its shards while it is busy.</summary>
    public bool MayLoseOwners { get; set; } = true;

    /// <summary>When the run was over and everything had come to rest.</summary>
    public long EndMs { get; set; }

    /// <summary>The states that an operation can have seen or left, beginning with the one before it.</summary>
    public IEnumerable<Census> CensusesDuring(ClientOperation operation) => Censuses
        .Skip(Censuses.FindLastIndex(census => census.AtMs < operation.InvokedMs))
        .TakeWhile(census => operation.Code is null || census.AtMs <= operation.EndedMs);

    /// <summary>Whether a wrong clock has reached this time early, or has gone back behind it.</summary>
    public bool IsWrongTime(long timeMs) => WrongTimes.Exists(span => span.FromMs <= timeMs && timeMs <= span.ToMs);

    public ChainBackup? BackupOf(string name) =>
        Backups.Find(backup => name.StartsWith(backup.Prefix, StringComparison.Ordinal));

    /// <summary>A restored chain goes on from its backup, so what it did after that backup does not count.</summary>
    public IEnumerable<DebtStep> StepsWithoutLostWork()
    {
        HashSet<TaskId> restored = [];
        foreach (var step in Steps)
        {
            if (step.Command.Restore is not null)
                restored.UnionWith(step.Tasks.Select(static task => task.Id));
            yield return step with
            {
                Tasks = Array.FindAll(step.Tasks, task => restored.Contains(task.Id)
                    || !(BackupOf(task.Name) is { } backup && step.AtMs > backup.TakenMs)),
            };
        }
    }

    public IEnumerable<string> Lines() => Log.Select(static happened => (happened.AtMs, Text: happened.ToString()))
        .Concat(Steps.Select(static step => (step.AtMs, Text: step.ToString())))
        .Concat(Calls.Select(static call => (AtMs: call.StartMs, Text: call.ToString())))
        .Concat(Operations.Select(static operation => (AtMs: operation.InvokedMs, Text: operation.InFull())))
        .Concat(Troubles.Select(static trouble => (AtMs: trouble.FromMs, Text: trouble.ToString())))
        .Concat(Alerts.Select(static alert => (alert.AtMs, Text: $"alert {alert.Body}")))
        .OrderBy(static line => line.AtMs)
        .Select(static line => $"{DateTimeOffset.FromUnixTimeMilliseconds(line.AtMs):MM-dd HH:mm:ss.fff} {line.Text}");
}

/// <summary>A command's effect on one task, when it was first applied anywhere.</summary>
internal sealed record LogEvent(long AtMs, LogKind Kind, TaskId Task, TaskRecord? Before, TaskRecord? After)
{
    /// <summary>Who claimed or finished.</summary>
    public OwnerSession Session { get; init; }

    /// <summary>The rules by which the command was applied.</summary>
    public Cause Cause { get; init; }

    /// <summary>Of a result that was recorded.</summary>
    public (long Run, int Attempt, bool Succeeded) Recorded { get; init; }

    /// <summary>Whether the recorded result is that the attempt was not sent before its deadline.</summary>
    public bool IsSkip { get; init; }

    /// <summary>Whether the recorded result is that its node gave the attempt back.</summary>
    public bool IsRequeued { get; init; }

    /// <summary>The attempts that it opened.</summary>
    public IEnumerable<OpenRun> Granted()
    {
        if (After?.Runs is not { } runs)
            yield break;
        for (var i = 0; i < runs.Count; i++)
        {
            var run = runs[i];
            if (run.IsUnderWay && Before?.Runs.Find(run.Sequence)?.Attempt != run.Attempt)
                yield return run;
        }
    }

    public override string ToString() =>
        $"log {Kind} {Task} by {Session.Node.Value}/{Session.Incarnation % 1000}"
        + (After is { } now ? $" rev {now.Revision} {now.Phase} due {now.NextDueMs} queued {now.QueuedDueMs}" : " gone")
        + string.Concat(Granted().Select(static run => $" grants {run.Sequence}.{run.Attempt} for {run.ScheduledMs}"
            + $"+{run.DelayMs}{(run.IsByHand ? " by hand" : "")}"))
        + string.Concat((After?.Runs ?? default).Where(static run => run.Job is not null)
            .Select(static run => $" [{run.Sequence} {run.State}, heard {run.Job!.SilentSinceMs}]"))
        + (Kind == LogKind.Finish
            ? $" records {Recorded.Run}.{Recorded.Attempt} {(Recorded.Succeeded ? "ok" : "not ok")}" : "");
}

internal enum LogKind
{
    Create,
    Delete,
    Claim,
    Finish,

    /// <summary>An attempt that is made at most once is about to be sent.</summary>
    Announce,
    Pause,
    Resume,
    Run,
    Update,
    Sweep,
    Report,
    Cancel,

    /// <summary>The command changed another task of its chain, and with it the task.</summary>
    Follow,
}

/// <summary>A request as the target saw it.</summary>
internal sealed record TargetCall
{
    public required long StartMs { get; init; }

    public required OwnerSession Sender { get; init; }

    /// <summary>By how much the sender's time could be ahead of the truth then; negative: behind.</summary>
    public required long AheadMs { get; init; }

    /// <summary>The number in the path: which task of the workload.</summary>
    public required int Story { get; init; }

    public required TaskId Task { get; init; }

    public required long Run { get; init; }

    public required int Attempt { get; init; }

    public required long ScheduledMs { get; init; }

    public string Body { get; init; } = "";

    /// <summary>Empty unless it is a long job.</summary>
    public string Token { get; init; } = "";

    /// <summary>The connection was refused, so the service saw nothing.</summary>
    public bool IsRefused { get; init; }

    /// <summary>When the sender stopped waiting for a response, or 0.</summary>
    public long HungUpMs { get; set; }

    /// <summary>When the target answered; 0 where it did not.</summary>
    public long AnsweredMs { get; set; }

    /// <summary>0 where there was no answer.</summary>
    public int Status { get; set; }

    /// <summary>What the answer says in Retry-After; 0 for the usual, which is 7 with 429 and else nothing.</summary>
    public int RetryAfterSeconds { get; set; }

    public bool IsOk => Status is >= 200 and < 300 and not 202;

    public override string ToString() =>
        $"call {Task} run {Run}.{Attempt} for {ScheduledMs} (+{StartMs - ScheduledMs}) from {Sender.Node.Value}/"
        + $"{Sender.Incarnation % 1000}, story {Story}: {Status}"
        + (AnsweredMs == 0 ? "" : $" after {AnsweredMs - StartMs}");
}

/// <summary>A request of a client, and what became of it.</summary>
internal sealed record ClientOperation
{
    public required long InvokedMs { get; init; }

    public required string Call { get; init; }

    /// <summary>The call that carried it, where that carried others too: createTasks or import.</summary>
    public string? Via { get; init; }

    public required int Story { get; init; }

    public required NodeId Node { get; init; }

    /// <summary>The process that was asked. A client notices a new one, because its connection breaks.</summary>
    public OwnerSession Process { get; init; }

    /// <summary>The wall clock of the node that was asked.</summary>
    public required long NodeWallMs { get; init; }

    public required string Body { get; init; }

    /// <summary>Of a repair: unique, and in all its log entries. Otherwise empty.</summary>
    public string Note { get; init; } = "";

    public long EndedMs { get; set; }

    /// <summary>The answer's code; null where none came.</summary>
    public int? Code { get; set; }

    public string Text { get; set; } = "";

    /// <summary>Of an answer with the code 0.</summary>
    public JsonElement Data { get; set; }

    /// <summary>Of a create.</summary>
    public TaskId TaskId { get; set; }

    /// <summary>The answer says that a run was open; of a delete, that a callback was on its way.</summary>
    public bool WasRunning { get; set; }

    /// <summary>Of runTask: the run was there already.</summary>
    public bool IsExisting { get; set; }

    /// <summary>Of reportRun: the worker is told to stop.</summary>
    public bool IsStop { get; set; }

    /// <summary>The run that the answer names; empty where it names none.</summary>
    public string RunId { get; set; } = "";

    public bool IsAcknowledged => Code == 0;

    /// <summary>It may have been applied, or may yet be.</summary>
    public bool IsInDoubt => Code is null || (Code == 1050 && !Text.Contains("nothing was written"));

    public bool Has(string field) => Body.Contains($"\"{field}\":", StringComparison.Ordinal);

    /// <summary>With its request and its response, on one line.</summary>
    public string InFull() => $"{this} {Body} => {Data}".ReplaceLineEndings(" ");

    public override string ToString() => $"{Via ?? Call} of {Story} on {Node.Value}: "
        + (Code is null ? "no answer" : $"{Code} after {EndedMs - InvokedMs}, {Text}");
}

/// <summary>A fault and how long it lasted.</summary>
internal sealed record Trouble(string Kind, NodeId Node, long FromMs, long ToMs)
{
    public override string ToString() => $"fault {Kind} of {Node.Value} for {ToMs - FromMs}";
}
