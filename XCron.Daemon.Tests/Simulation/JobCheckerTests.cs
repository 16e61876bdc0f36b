using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The checks of long jobs and chains must be able to fail. No product code would write these logs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class JobCheckerTests
{
    private const long HeartbeatMs = 8000;
    private const long DueMs = 60_000;

    private readonly History _history = new(new VirtualTime());
    private readonly FreeTimes _quiet = new();

    [Test]
    public void A_job_that_succeeds_and_opens_its_follower_is_right()
    {
        var job = Create(1);
        var follower = CreateFollower("@after job");
        job = Accept(job, out var worker);
        Change(3000, LogKind.Report, job, Ended(job, RunStatus.Ok));
        (worker.EndMs, worker.AnsweredMs, worker.HasSucceeded) = (2900, 3001, true);
        Change(3000, LogKind.Follow, follower, follower.WithRun(NewRun(DueMs, DueMs, 0, 3000)));

        Assert.That(Judge(endMs: 4000), Is.Empty);
    }

    [Test]
    public void An_accepted_run_that_never_ends_is_found()
    {
        Accept(Create(1), out _);

        Assert.That(Judge(endMs: 40_000), Has.Exactly(1).Contains("stayed Accepted"));
    }

    [Test]
    public void A_run_that_is_never_claimed_is_found_unless_there_is_a_fault([Values] bool hasFault)
    {
        var job = Create(1);
        Change(10, LogKind.Run, job, job.WithRun(NewRun(1, 10, 0, 10)));
        _quiet.Take(0, hasFault ? 30_000 : 0);

        Assert.That(Judge(endMs: 40_000), Has.Exactly(hasFault ? 0 : 1).Contains("stayed NotBegun"));
    }

    [Test]
    public void A_claim_and_a_request_after_the_acceptance_are_found()
    {
        var job = Accept(Create(1), out var worker);
        Change(5000, LogKind.Claim, job, job.WithRun(job.Run!.Claim(MadeHistory.Other, 5000, false)));
        _history.Calls.Add(worker.Call with { StartMs = 5001, Attempt = 2 });

        Assert.That(
            Judge(endMs: 6000),
            Has.Some.Contains("claimed again after its acceptance") & Has.Some.Contains("after its acceptance was"));
    }

    [TestCase(WorkerKind.Steady, 1)]
    [TestCase(WorkerKind.Dying, 0)]
    public void A_failure_for_silence_is_found_if_the_worker_kept_reporting(WorkerKind kind, int wrongs)
    {
        var job = Accept(Create(1), out var worker);
        _history.Workers[0] = worker with { Kind = kind };
        Change(9100, LogKind.Claim, job, JobRules.Expire(job, job.Run, 9100, 1, ClusterVersions.Newest, false)!);
        _quiet.Take(0, 10_000);

        Assert.That(Judge(endMs: 10_000), Has.Exactly(wrongs).Contains("failed for silence"));
    }

    [Test]
    public void An_acknowledged_success_that_the_log_lacks_is_found()
    {
        Accept(Create(1), out var worker);
        (worker.AnsweredMs, worker.HasSucceeded) = (3000, true);

        Assert.That(Judge(endMs: 4000), Has.Exactly(1).Contains("its run is not ok"));
    }

    [Test]
    public void Too_many_jobs_of_a_queue_are_found_in_the_log_and_at_the_workers()
    {
        for (var id = 1; id <= JobWorkload.Slots + 1; id++)
            Accept(Create(id, JobWorkload.Queue), out _);

        Assert.That(
            Judge(endMs: 2000), Has.Some.Contains("jobs of one queue") & Has.Some.Contains("against max_concurrent"));
    }

    [Test]
    public void Overlapping_runs_are_found_in_the_log_and_at_the_workers()
    {
        Accept(Accept(Create(1), out _), out _, DueMs + 1);

        Assert.That(
            Judge(endMs: 2000),
            Has.Some.Contains("started beside another run") & Has.Some.Contains("workers, against overlap"));
    }

    [TestCase("@after job", RunStatus.Ok, 0, "has 0 runs for 60000; must have 1")]
    [TestCase("@after job", RunStatus.Ok, 2, "has 2 runs for 60000; must have 1")]
    [TestCase("@after job", RunStatus.Failed, 1, "has 1 runs for 60000; must have 0")]
    [TestCase("@after job fails", RunStatus.Failed, 0, "has 0 runs for 60000; must have 1")]
    [TestCase("@after job ends", RunStatus.Ok, 2, "has 2 runs for 60000; must have 1")]
    public void A_lost_or_doubled_follower_is_found(string format, RunStatus status, int runs, string wrong)
    {
        var job = Create(1);
        var follower = CreateFollower(format);
        job = Accept(job, out _);
        Change(3000, LogKind.Report, job, Ended(job, status));
        for (var i = 0; i < runs; i++)
            follower = Change(3000, LogKind.Follow, follower, follower.WithRun(NewRun(DueMs + i, DueMs, 0, 3000)));

        Assert.That(Judge(endMs: 4000), Has.Exactly(1).Contains(wrong));
    }

    [Test]
    public void An_imported_follower_without_a_link_is_owed_its_runs()
    {
        CreateFollower("@after job");
        _history.Log[^1] = _history.Log[^1] with { Cause = Cause.Import };
        var job = Accept(Create(1), out _);
        Change(3000, LogKind.Report, job, Ended(job, RunStatus.Ok));

        Assert.That(Judge(endMs: 4000), Has.Exactly(1).Contains("has 0 runs for 60000; must have 1"));
    }

    [TestCase("@after other", "@after job", 1)]
    [TestCase("@after job", "@after other", 0)]
    public void A_follower_is_owed_the_runs_of_its_newest_predecessor(string before, string after, int wrongs)
    {
        var job = Accept(Create(1), out _);
        Change(2000, LogKind.Update, CreateFollower(before), New(2, after, "") with { Revision = 2 });
        Change(3000, LogKind.Report, job, Ended(job, RunStatus.Ok));

        Assert.That(Judge(endMs: 4000), Has.Exactly(wrongs).Contains("has 0 runs for 60000; must have 1"));
    }

    [Test]
    public void A_delete_of_a_job_that_a_worker_may_have_is_found([Values] bool isAccepted)
    {
        var job = Accept(Create(1), out _);
        if (!isAccepted)
            _history.Log.RemoveAt(_history.Log.Count - 1);
        var before = _history.Log[^1].After;
        _history.Log.Add(new LogEvent(1020, LogKind.Delete, job.Id, before, null));

        Assert.That(Judge(endMs: 2000), Has.Exactly(1).Contains("deleted while a worker"));
    }

    [Test]
    public void An_accepted_job_that_is_imported_into_a_full_queue_is_found()
    {
        TaskRecord? job = null;
        for (var id = 1; id <= JobWorkload.Slots; id++)
            job = Accept(Create(id, "restored"), out _);
        Change(1500, LogKind.Create, null, job! with { Id = new TaskId(9) });

        Assert.That(Judge(endMs: 2000), Has.Exactly(1).Contains("jobs of one queue"));
    }

    private static TaskRecord Ended(TaskRecord job, RunStatus status) =>
        RunEnding.End(job, job.Run!.EndedAs(status, 3000), expireAtMs: 1);

    private static TaskRecord New(int id, string format, string queue) => new()
    {
        Id = new TaskId(id),
        CreateTimeMs = 1,
        Revision = 1,
        Phase = TaskPhase.Scheduled,
        DefinitionBytes = new TaskDefinition
        {
            Type = TaskType.Periodic,
            Name = id == 1 ? "job" : "",
            Format = format,
            Queue = queue,
            MaxAttempts = 1,
            AsyncTimeoutMs = 3 * HeartbeatMs,
            AsyncHeartbeatMs = HeartbeatMs,
        }.ToByteArray(),
    };

    private TaskRecord Create(int id, string queue = "") => Change(1, LogKind.Create, null, New(id, "@daily", queue));

    private TaskRecord CreateFollower(string format) =>
        Change(1, LogKind.Create, null, New(2, format, "") with { Links = ChainLinks.Of(new TaskId(1), []) });

    /// <summary>A run is claimed, sent and accepted in the second 1, and its worker works for 20 s.</summary>
    private TaskRecord Accept(TaskRecord job, out Worker worker, long sequence = DueMs)
    {
        var run = NewRun(sequence, DueMs, 0, 1000).Claim(MadeHistory.Owner, 1000, isSentAtMostOnce: false);
        var secret = ByteString.CopyFrom(new byte[ReportToken.SecretBytes]);
        job = Change(1000, LogKind.Claim, job, JobRules.WithToken(job.WithRun(run), secret, isInDoubt: false));
        var call = new TargetCall
        {
            StartMs = 1001, Sender = MadeHistory.Owner, AheadMs = 0, Story = 1, Task = job.Id, Run = sequence,
            Attempt = 1, ScheduledMs = DueMs, Token = ReportToken.Of(job.Id, job.Run!)!,
        };
        _history.Calls.Add(call);
        _history.Workers.Add(worker = new Worker(call, WorkerKind.Steady, 21_000));
        return Change(1010, LogKind.Finish, job, JobRules.Accept(job, job.Run!, 1010));
    }

    private TaskRecord Change(long atMs, LogKind kind, TaskRecord? before, TaskRecord after)
    {
        _history.Log.Add(new LogEvent(atMs, kind, after.Id, before, after));
        return after;
    }

    private List<string> Judge(long endMs)
    {
        _history.EndMs = endMs;
        List<TaskChronicle> tasks = [];
        foreach (var events in _history.Log.GroupBy(static happened => happened.Task))
        {
            tasks.Add(new TaskChronicle(events.Key, story: 1));
            events.ToList().ForEach(tasks[^1].Add);
            tasks[^1].Calls.AddRange(_history.Calls.Where(call => call.Task == events.Key));
        }

        List<string> wrongs = [];
        new JobChecks(_history, _quiet, new SimulatedTimeouts(1), wrongs.Add).Check(tasks);
        new ChainChecks(_history, wrongs.Add).Check(tasks);
        return wrongs;
    }

    private static OpenRun NewRun(long sequence, long scheduledMs, long delayMs, long nowMs) =>
        OpenRun.New(sequence, scheduledMs, delayMs, nowMs, ClusterVersions.Newest);
}
