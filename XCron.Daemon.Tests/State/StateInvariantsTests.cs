using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.State;

internal sealed class StateInvariantsTests
{
    private static readonly OpenRun Run = OpenRun.New(1, 1000, 0, 1000, ClusterVersions.Newest);

    private static readonly TaskRecord Sound = new()
    {
        Id = new(1),
        CreateTimeMs = 1,
        DefinitionBytes = StateFixture.Definition(),
        Revision = 1,
        RunSequence = 1,
        Phase = TaskPhase.Scheduled,
    };

    private static readonly Dictionary<string, TaskRecord> Broken = new()
    {
        ["different numbers"] = Sound with { Runs = OpenRuns.Of([Run, Run]) },
        ["highest number"] = Sound with { Run = Run, RunSequence = 0 },
        ["only a paused task"] = Sound with { Run = Run with { IsHeld = true } },
        ["has a last one"] = Sound with { History = RunHistory.Of(null, [10, 0], 0) },
        ["debts are sorted"] = Sound with { Ledger = new() { Spec = default, Debts = [new(2, 3), new(1, 3)] } },
        ["linked or unlinked"] = Sound with { Links = new(new TaskId(2), []) },
        ["its followers name it"] = Sound with { Links = new(default, [new TaskId(2)]) },
        ["found by its name"] = Sound with { DefinitionBytes = StateFixture.Definition(name: "lost") },
    };

    private static IEnumerable<string> Findings => Broken.Keys;

    [Test]
    public void All_tests_check_the_invariants() => Assert.That(StateInvariants.AreChecked);

    [TestCaseSource(nameof(Findings))]
    public void A_broken_task_is_found(string finding)
    {
        var invariants = new StateInvariants();

        invariants.TaskChanged(Sound.Id, Broken[finding]);

        Assert.That(
            () => invariants.Check(new StateTables(new(), new())),
            Throws.InvalidOperationException.With.Message.Contains(finding));
    }
}
