using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State.Runs;

internal sealed class FailureLogTests
{
    private const int Failures = FailureLog.Kept + 1000;

    private static readonly TaskRecord Task = new()
    {
        Id = new TaskId(1), CreateTimeMs = 1, Revision = 1, Phase = TaskPhase.Scheduled,
        DefinitionBytes = StateFixture.Definition(),
    };

    [Test]
    public void A_late_success_does_not_make_the_log_complete_and_neither_does_a_snapshot_or_a_restore()
    {
        var (log, loaded, restored) = (Fill(ClusterVersion.V04), new FailureLog(), new FailureLog());

        log.Forget(Task.Id, Failures);

        var header = new SnapshotHeader();
        log.WriteTo(header);
        loaded.Load(header);
        var last = new RestoreFailure
        {
            Failed = header.Failures[^1], ForgottenUntilMs = header.FailuresForgottenUntilMs,
        };
        restored.Restore(last, ClusterVersion.V04);
        Assert.That(new[] { log, loaded, restored }.Select(static one => one.ForgottenUntilMs), Is.All.EqualTo(1000));
    }

    [Test]
    public void What_0_3_has_forgotten_is_stored_only_from_the_switch_on()
    {
        var (log, before) = (Fill(ClusterVersion.V03), new SnapshotHeader());
        log.Forget(Task.Id, Failures);
        log.WriteTo(before);

        log.AssumeForgotten(Failures);

        Assert.That((before.FailuresForgottenUntilMs, log.ForgottenUntilMs), Is.EqualTo((0, 1001)));
    }

    [Test]
    public void A_late_success_does_not_make_the_recent_runs_complete([Values] bool onlyFailed)
    {
        var runs = new RecentRuns(new SchedulerState());
        for (var number = 1; number <= Failures; number++)
            runs.RunEnded(Task, Failure(number));

        runs.EndWithdrawn(Task.Id, Failure(Failures));
        runs.RunEnded(Task, Failure(Failures) with { Status = RunStatus.Ok });

        Assert.That(runs.ForgottenUntilMs(onlyFailed), Is.EqualTo(1000));
    }

    [TestCase(ClusterVersion.V06, true)]
    [TestCase(ClusterVersion.V05, false)]
    public void A_failed_retry_of_the_first_run_does_not_repair_its_failed_repetition(
        ClusterVersion version, bool staysFailed)
    {
        var (log, first) = (new FailureLog(), Failure(1000));
        log.RunEnded(Task, first with { Sequence = RunSequences.FirstRepetition + 2000 }, version);

        log.RunEnded(Task, first, version);

        Assert.That(new TaskRunsView(Task, log).At(first.ScheduledMs).IsUnsettled, Is.EqualTo(staysFailed));
    }

    [TestCase(ClusterVersion.V09, true)]
    [TestCase(ClusterVersion.V08, false)]
    public void A_repetition_that_a_full_log_drops_does_not_repair_a_later_failure_of_its_time(
        ClusterVersion version, bool staysFailed)
    {
        var (log, first) = (new FailureLog(), Failure(Failures));
        log.RunEnded(Task, first with { Sequence = RunSequences.FirstRepetition + 1 }, version);
        log.RunEnded(Task, first, version);

        for (var number = 1; number < FailureLog.Kept; number++)
            log.RunEnded(Task, Failure(number), version);

        Assert.That(new TaskRunsView(Task, log).At(first.ScheduledMs).IsUnsettled, Is.EqualTo(staysFailed));
    }

    private static FailureLog Fill(ClusterVersion version)
    {
        var log = new FailureLog();
        for (var number = 1; number <= Failures; number++)
            log.RunEnded(Task, Failure(number), version);
        return log;
    }

    private static FinishedRun Failure(long number) =>
        new() { Sequence = number, ScheduledMs = number, EndMs = number, Attempt = 1, Status = RunStatus.Failed };
}
