using Google.Protobuf.Collections;
using XCron.Proto.Tasks;
using XCron.Proto.Version01;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// The state machine of version 0.1, with which <see cref="TaskConverter"/> replays an old log. That log also has
/// commands that were refused when they were applied, so only the rules of 0.1 say what it means. This copy leaves out
/// the checks that every command from a node of 0.1 passes.
/// </summary>
internal sealed class OldState
{
    public const int ShardCount = 256;

    private static readonly string[] PhaseCounters = ["scheduled", "paused", "completed", "failed", "expired"];

    // A made-up session. It has the attempts that were in progress when their task was exported.
    private static readonly Session Elsewhere = new() { Incarnation = 2 };

    private readonly Dictionary<long, TaskRecordMessage> _tasks = [];
    private readonly Dictionary<string, long> _names = [];
    private readonly Session?[] _owners = new Session?[ShardCount];

    // Counts the assignments of shards. An assignment applies only if its proposer has seen the latest one.
    private long _epoch;

    /// <summary>The records, as <see cref="OldTask"/> describes them.</summary>
    public IReadOnlyDictionary<long, TaskRecordMessage> Tasks => _tasks;

    public MapField<string, long> Counters { get; } = new()
    {
        ["scheduled"] = 0, ["running"] = 0, ["paused"] = 0, ["completed"] = 0, ["failed"] = 0, ["expired"] = 0,
        ["created"] = 0, ["deleted"] = 0, ["runs_ok"] = 0, ["runs_failed"] = 0, ["runs_skipped"] = 0, ["retries"] = 0,
        ["reclaims"] = 0,
    };

    /// <summary>What the last command has changed.</summary>
    public List<OldChange> Changes { get; } = [];

    /// <summary>The highest 8 bits of a multiplicative hash of the id.</summary>
    public static int ShardOf(long id) => (int)(((ulong)id * 11400714819323198485UL) >> 56);

    public void Restore(Stream snapshot)
    {
        var header = OldSnapshotHeader.Parser.ParseDelimitedFrom(snapshot);
        _epoch = header.Epoch;
        for (var shard = 0; shard < ShardCount; shard++)
            _owners[shard] = header.Sessions.ElementAtOrDefault(header.Owners[shard]);
        foreach (var (name, count) in header.Counters)
            Count(name, count);

        var parser = TaskRecordMessage.Parser.WithDiscardUnknownFields(true);
        for (var left = header.TaskCount; left > 0; left--)
        {
            var record = parser.ParseDelimitedFrom(snapshot);
            if (record.OpenRun is { } first)
                record.MoreRuns.Insert(0, first);
            record.OpenRun = null;
            Put(record);
        }
    }

    public void Apply(ReadOnlySpan<byte> encoded)
    {
        Changes.Clear();
        switch (OldCommand.Parser.ParseFrom(encoded))
        {
            case { Create: { } create }:
                foreach (var task in create.Tasks)
                    Add(RecordOf(task));
                break;
            case { Import: { } import }:
                foreach (var task in import.Tasks)
                    Add(RecordOf(task));
                break;
            case { Delete: { } delete }:
                Count("deleted", Remove(Find(delete.TaskId, delete.Name)) ? 1 : 0);
                break;
            case { Claim: { } claims }:
                foreach (var claim in claims.Claims)
                    Claim(claim, claims.Session, claims.NowMs);
                break;
            case { Finish: { } finish }:
                foreach (var attempt in finish.Attempts)
                    Change(Find(attempt.TaskId), task => OldRunRules.Finish(task, attempt, finish.Session));
                break;
            case { Assign: { } assign }:
                Assign(assign);
                break;
            case { Pause: { } pause }:
                Change(Find(pause.TaskId, pause.Name), Pause);
                break;
            case { Resume: { } resume }:
                Change(Find(resume.TaskId), task => Resume(task, resume));
                break;
            case { Run: { } run }:
                Change(Find(run.TaskId, run.Name), task => Run(task, run));
                break;
            case { Update: { } update }:
                Change(Find(update.TaskId), task => Update(task, update));
                break;
            default:
                throw new InvalidDataException("The log has a command that version 0.1 does not have.");
        }
    }

    private static TaskRecordMessage RecordOf(OldCreateTask task) => new()
    {
        TaskId = task.TaskId,
        CreateTimeMs = task.CreateTimeMs,
        Definition = task.Definition,
        Phase = FirstPhaseOf(task),
        NextDueMs = task.FirstDueMs,
        NextDelayMs = task.FirstDelayMs,
    };

    private static int FirstPhaseOf(OldCreateTask task)
    {
        if (task.FirstDueMs == 0)
            return OldTask.Completed;
        return TaskDefinition.Parser.ParseFrom(task.Definition).Paused ? OldTask.Paused : OldTask.Scheduled;
    }

    private static TaskRecordMessage RecordOf(ImportTask task) => new()
    {
        TaskId = task.TaskId,
        CreateTimeMs = task.CreateTimeMs,
        Definition = task.Definition,
        Phase = task.Paused ? OldTask.Paused : OldTask.Scheduled,
        NextDueMs = task.NextDueMs,
        NextDelayMs = task.NextDelayMs,
        QueuedDueMs = task.QueuedDueMs,
        RunSequence = task.RunSequence,
        RunCount = task.RunCount,
        FailCount = task.FailCount,
        RunsByHand = task.RunsByHand,
        MoreRuns =
        {
            task.OpenRuns.Select(static run => new OpenRunMessage
            {
                Sequence = run.Sequence,
                ScheduledMs = run.ScheduledMs,
                DelayMs = run.DelayMs,
                ByHand = run.ByHand,
                Attempt = run.Attempt,
                Failures = run.Failures,
                ClaimedBy = run.RetryAtMs == 0 ? Elsewhere : null,
                RetryAtMs = run.RetryAtMs,
            }),
        },
    };

    private static bool Pause(OldTask task)
    {
        if (task.Record is { Phase: OldTask.Paused } or { NextDueMs: 0, QueuedDueMs: 0 })
            return false;

        task.Record.Phase = OldTask.Paused;
        return true;
    }

    private static bool Resume(OldTask task, ResumeTask resume)
    {
        var record = task.Record;
        var movesForward = resume.NextDueMs == 0 || resume.NextDueMs > record.NextDueMs;
        if (record.Phase != OldTask.Paused || record.Revision != resume.Revision || !movesForward)
            return false;

        record.Phase = OldTask.Scheduled;
        if (!resume.ReplacesDue)
            return true;

        var phase = task.PhaseAfterSkip();
        if (resume.Missed > 0)
            task.RememberSkip(record.NextDueMs, SkipReason.Misfire, resume.Missed, resume.NowMs, node: 0);
        task.SetDue(resume.NextDueMs, resume.NextDelayMs);
        record.MissedCount += resume.Missed;
        task.Settle(phase, resume.ExpireAtMs);
        return true;
    }

    private bool Run(OldTask task, RunTask run)
    {
        if (run.ScheduledMs <= 0 || run.ScheduledMs > run.NowMs)
            return false;
        if (_owners[ShardOf(task.Record.TaskId)] is not { } owner)
            return false;
        var wouldOverlap = task.ClaimedRuns > 0 && !task.MayOverlap;
        if (wouldOverlap || task.Runs.Count >= OldTask.MaxOpenRuns)
            return false;

        var opened = task.Open(run.ScheduledMs, run.NowMs - run.ScheduledMs, owner, run.NowMs);
        opened.ByHand = true;
        task.Record.RunsByHand++;
        task.Reopen();
        return true;
    }

    private bool Update(OldTask task, UpdateTask update)
    {
        var record = task.Record;
        var definition = TaskDefinition.Parser.ParseFrom(update.Definition);
        if (record.Revision != update.Revision || definition.Type != task.Definition.Type)
            return false;
        var removesDueTime = update is { ReplacesDue: true, NextDueMs: 0 };
        var isNameTaken = _names.TryGetValue(definition.Name, out var holder) && holder != record.TaskId;
        if (removesDueTime || isNameTaken)
            return false;

        _names.Remove(task.Definition.Name);
        record.Definition = update.Definition;
        Put(record);
        if (update.ReplacesDue)
        {
            task.SetDue(update.NextDueMs, update.NextDelayMs);
            task.Reopen();
        }

        return true;
    }

    private void Claim(ClaimRun claim, Session session, long nowMs)
    {
        if (!session.Equals(_owners[ShardOf(claim.TaskId)]) || Find(claim.TaskId) is not { } record
            || record.Revision != claim.Revision)
            return;

        if (claim.Action == ClaimAction.Sweep)
        {
            if (record is { Phase: >= OldTask.Completed, MoreRuns: [], ExpireAtMs: not 0 }
                && record.ExpireAtMs <= nowMs)
                Remove(record);
        }
        else if (Change(record, task => OldRunRules.Claim(task, claim, session, nowMs)))
        {
            Count("retries", claim.Action == ClaimAction.Retry ? 1 : 0);
            Count("reclaims", claim.Action == ClaimAction.Reclaim ? 1 : 0);
        }
    }

    private void Assign(AssignShards assign)
    {
        if (assign.ExpectedEpoch != _epoch)
            return;

        _epoch++;
        foreach (var assignment in assign.Assignments)
        {
            foreach (var shard in assignment.Shards)
                _owners[shard] = assignment.Session is { Incarnation: not 0 } owner ? owner : null;
        }
    }

    /// <summary>Finds a task by its id, or by its name if the id is 0.</summary>
    private TaskRecordMessage? Find(long id, string name = "") =>
        _tasks.GetValueOrDefault(id != 0 ? id : _names.GetValueOrDefault(name));

    private void Add(TaskRecordMessage record)
    {
        if (_tasks.ContainsKey(record.TaskId) || _names.ContainsKey(NameOf(record)))
            return;

        record.Revision = 1;
        Put(record);
        Count("created", 1);
        Count(GaugeOf(record), 1);
        Changes.Add(new(record.TaskId, HasNewDefinition: true, []));
    }

    /// <summary>
    /// Applies a rule to a task. If the rule changes the task, this updates the revision and the counters.
    /// </summary>
    private bool Change(TaskRecordMessage? record, Func<OldTask, bool> rule)
    {
        if (record is null)
            return false;

        var gaugeBefore = GaugeOf(record);
        var definition = record.Definition;
        var runsBefore = record.RunCount;
        var failedBefore = record.FailCount;
        var missedBefore = record.MissedCount;
        var task = new OldTask(record);
        if (!rule(task))
            return false;

        record.Revision++;
        var endedRuns = record.RunCount - runsBefore;
        var failedRuns = record.FailCount - failedBefore;
        Count(gaugeBefore, -1);
        Count(GaugeOf(record), 1);
        Count("runs_ok", endedRuns - failedRuns);
        Count("runs_failed", failedRuns);
        Count("runs_skipped", record.MissedCount - missedBefore);
        Changes.Add(new(record.TaskId, !ReferenceEquals(definition, record.Definition), task.Ended));
        return true;
    }

    private bool Remove(TaskRecordMessage? record)
    {
        if (record is null)
            return false;

        _tasks.Remove(record.TaskId);
        _names.Remove(NameOf(record));
        Count(GaugeOf(record), -1);
        Changes.Add(new(record.TaskId, HasNewDefinition: false, []));
        return true;
    }

    private void Put(TaskRecordMessage record)
    {
        _tasks[record.TaskId] = record;
        if (NameOf(record) is { Length: > 0 } name)
            _names[name] = record.TaskId;
    }

    private void Count(string counter, long more) => Counters[counter] += more;

    /// <summary>The name of the counter that counts the tasks in this task's state.</summary>
    private static string GaugeOf(TaskRecordMessage record) =>
        record.MoreRuns.Count > 0 ? "running" : PhaseCounters[record.Phase];

    private static string NameOf(TaskRecordMessage record) => TaskDefinition.Parser.ParseFrom(record.Definition).Name;
}

/// <summary>
/// Says that a task was created, changed or removed. <paramref name="HasNewDefinition"/> is true after a create or an
/// update. <paramref name="Ended"/> has what was added to the task's history, oldest first.
/// </summary>
internal sealed record OldChange(long TaskId, bool HasNewDefinition, List<FinishedRunMessage> Ended);
