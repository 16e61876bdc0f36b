using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>
/// The API on the real state, and a hand that plays the scheduler: it makes runs and says how they end. What the tests
/// of the calls for people need of the state is here alone.
/// </summary>
internal sealed class RunningHost
{
    private static readonly OwnerSession Node = new(new NodeId(1), 7);
    private readonly AppliedLog _log;

    public RunningHost(SchedulerState? state = null)
    {
        State = state ?? ApiHost.NewState();
        _log = new AppliedLog(State);
        Host = new ApiHost(state: State);
        _log.Apply(Sessions.Renew(Node));
    }

    public SchedulerState State { get; }

    public ApiHost Host { get; }

    /// <summary>Creates a task; returns its id.</summary>
    public async Task<long> CreateAsync(
        string name, string url = "http://shop:9001/x", string when = "\"type\":1,\"format\":\"0 * * * *\"",
        string more = "")
    {
        var named = name.Length == 0 ? "" : $",\"name\":\"{name}\"";
        var answer = await Host.PostAsync(
            "/xcron/createTask", $$"""{{{when}}{{named}},"callback":{"url":"{{url}}"}{{more}}}""");
        Assert.That(answer.Code, Is.Zero, answer.Text);
        return long.Parse(answer.Data.GetProperty("task_id").GetString()!);
    }

    /// <summary>Claims the next due time, at that time or so much later.</summary>
    public void Start(long task, long lateMs = 0)
    {
        var record = State.Find(new TaskId(task))!;
        var nowMs = record.NextDueMs + lateMs;
        var isPeriodic = record.Definition.Type == TaskType.Periodic;
        var granted = _log.Apply(TaskCommands.EncodeClaims(Node, nowMs, [new ClaimRun
        {
            TaskId = task,
            Revision = record.Revision,
            Action = ClaimAction.Start,
            ScheduledMs = record.NextDueMs,
            NextDueMs = isPeriodic ? record.NextDueMs + 3_600_000 : 0,
        }]));
        Assert.That(granted.Code, Is.EqualTo(1));
    }

    /// <summary>Ends the attempt that is on its way.</summary>
    public void End(
        long task, int httpStatus = 200, long tookMs = 20, string answer = "", long retryAfterMs = 0)
    {
        var run = State.Find(new TaskId(task))!.Run!;
        var endMs = run.ClaimedMs + 1 + tookMs;
        var recorded = _log.Apply(TaskCommands.EncodeFinish(Node, [new FinishAttempt
        {
            TaskId = task,
            RunSequence = run.Sequence,
            Attempt = run.Attempt,
            Outcome = httpStatus == 200 ? AttemptOutcome.Succeeded : AttemptOutcome.Failed,
            HttpStatus = httpStatus,
            Error = httpStatus == 200 ? "" : $"HTTP {httpStatus}",
            Answer = answer,
            StartMs = run.ClaimedMs + 1,
            EndMs = endMs,
            RetryAtMs = retryAfterMs == 0 ? 0 : endMs + retryAfterMs,
            ExpireAtMs = endMs + 86_400_000,
        }]));
        Assert.That(recorded.Code, Is.EqualTo(1));
    }

    /// <summary>Gives back the attempt that was claimed, because it cannot be sent here.</summary>
    public void Requeue(long task)
    {
        var run = State.Find(new TaskId(task))!.Run!;
        var recorded = _log.Apply(TaskCommands.EncodeFinish(Node, [new FinishAttempt
        {
            TaskId = task, RunSequence = run.Sequence, Attempt = run.Attempt, Outcome = AttemptOutcome.Returned,
        }]));
        Assert.That(recorded.Code, Is.EqualTo(1));
    }

    /// <summary>Skips the next due time, because it overlaps.</summary>
    public void Skip(long task)
    {
        var record = State.Find(new TaskId(task))!;
        var granted = _log.Apply(TaskCommands.EncodeClaims(Node, record.NextDueMs, [new ClaimRun
        {
            TaskId = task, Revision = record.Revision, Action = ClaimAction.SkipDue, Reason = SkipReason.Overlap,
            ScheduledMs = record.NextDueMs, NextDueMs = record.NextDueMs + 3_600_000, Missed = 1,
        }]));
        Assert.That(granted.Code, Is.EqualTo(1));
    }

    /// <summary>A whole run.</summary>
    public void Run(long task, int httpStatus = 200, long tookMs = 20, long lateMs = 0, string answer = "")
    {
        Start(task, lateMs);
        End(task, httpStatus, tookMs, answer);
    }
}
