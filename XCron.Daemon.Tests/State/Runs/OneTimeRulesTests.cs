using System.Reflection;
using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State.Runs;

/// <summary>Nodes of older versions use the general rules, so any difference would split a cluster's state.</summary>
internal sealed class OneTimeRulesTests
{
    private const long DueMs = 1_800_000_000_000;

    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly Ownership Owners = new SchedulerState().Ownership;

    /// <summary>By reflection, so that a field which is added later is tried too.</summary>
    [Test]
    public void Whichever_field_is_unusual_the_result_is_that_of_the_general_rules(
        [Values] ClusterVersion version, [Values(1, 3)] int maxAttempts)
    {
        var definition = Sample.OneShot("http://shop.test/");
        definition.MaxAttempts = maxAttempts;
        var task = new TaskRecord
        {
            Id = new TaskId(7),
            CreateTimeMs = 1,
            DefinitionBytes = definition.ToByteArray(),
            Revision = 1,
            Phase = TaskPhase.Scheduled,
            NextDueMs = DueMs,
        };
        var claim = new ClaimRun { TaskId = 7, Revision = 1, Action = ClaimAction.Start, ScheduledMs = DueMs };
        var result = new FinishAttempt
        {
            TaskId = 7, RunSequence = 1, Attempt = 1, Outcome = AttemptOutcome.Succeeded, HttpStatus = 200,
            StartMs = DueMs + 1, EndMs = DueMs + 2, ExpireAtMs = DueMs + 1000,
        };
        Assert.That(CompareStart(task, claim, Self, DueMs, version), Is.True);
        var claimed = OneTimeRules.Start(task, claim, Self, DueMs, version)!;
        Assert.That(CompareSuccess(claimed, result, Self, version), Is.True);

        foreach (var other in Variants(() => task with { }))
            CompareStart(other, claim, Self, DueMs, version);
        foreach (var other in Variants(claim.Clone))
            CompareStart(task, other, Self, DueMs, version);
        CompareStart(task, claim, Self, DueMs - 1, version);
        CompareStart(task, claim, Self, DueMs + 3_600_000, version);
        CompareStart(task, claim, OwnerSession.None, DueMs, version);

        foreach (var other in Variants(() => claimed with { }))
            CompareSuccess(other, result, Self, version);
        foreach (var other in Variants(() => claimed.Run! with { }))
            CompareSuccess(claimed with { Run = other }, result, Self, version);
        foreach (var other in Variants(result.Clone))
            CompareSuccess(claimed, other, Self, version);
        CompareSuccess(claimed, result, new OwnerSession(new NodeId(1), 12), version);
    }

    [Test]
    [Category("Slow")]
    public void In_random_logs_the_results_are_those_of_the_general_rules() =>
        Assert.That(Enumerable.Range(1, 8).Sum(CompareInRandomLog), Is.GreaterThan(50));

    /// <returns>How often a short cut was taken.</returns>
    private static int CompareInRandomLog(int seed)
    {
        var state = new SchedulerState();
        var source = new CommandSource(seed, state);
        var shortCuts = 0;
        for (var index = 1; index <= 4000; index++)
        {
            var bytes = source.Next();
            var command = TaskCommand.Parser.ParseFrom(bytes);
            if (command.Claim is { } claims)
            {
                shortCuts += claims.Claims.Count(claim => state.Find(new TaskId(claim.TaskId)) is { } task
                    && CompareStart(task, claim, SessionMessage.Read(claims.Session), claims.NowMs, state.Version));
            }

            if (command.Finish is { } results)
            {
                shortCuts += results.Attempts.Count(result => state.Find(new TaskId(result.TaskId)) is { } task
                    && CompareSuccess(task, result, SessionMessage.Read(results.Session), state.Version));
            }

            StateFixture.Apply(state, index, bytes);
        }

        return shortCuts;
    }

    /// <returns>Whether the short cut was taken.</returns>
    private static bool CompareStart(
        TaskRecord task, ClaimRun claim, OwnerSession session, long nowMs, ClusterVersion version) => Compare(
        OneTimeRules.Start(task, claim, session, nowMs, version),
        () => ClaimRules.Grant(task, claim, session, Owners, nowMs, version),
        claim);

    private static bool CompareSuccess(
        TaskRecord task, FinishAttempt result, OwnerSession session, ClusterVersion version) => Compare(
        OneTimeRules.Succeed(task, result, session), () => FinishRules.Record(task, result, session, version), result);

    private static bool Compare(TaskRecord? shortCut, Func<TaskRecord?> general, IMessage step)
    {
        if (shortCut is null)
            return false;
        var expected = general();
        Assert.That(shortCut, Is.EqualTo(expected), $"{step}");
        Assert.That(shortCut.JustEnded.ToArray(), Is.EqualTo(expected!.JustEnded.ToArray()), $"{step}");
        Assert.That(
            (shortCut.JustCorrected, shortCut.JustForgottenMs),
            Is.EqualTo((expected.JustCorrected, expected.JustForgottenMs)));
        return true;
    }

    /// <summary>Copies, each with another value in one field that is a number, a flag or a text.</summary>
    private static IEnumerable<T> Variants<T>(Func<T> copy)
    {
        foreach (var property in typeof(T).GetProperties(BindingFlags.Public | BindingFlags.Instance))
        {
            foreach (var value in property.CanWrite ? OtherValues(property.GetValue(copy())) : [])
            {
                var variant = copy();
                property.SetValue(variant, value);
                yield return variant;
            }
        }
    }

    private static object[] OtherValues(object? value) => value switch
    {
        long number => [0L, number + 1, DueMs, DueMs + 60_000],
        int number => [0, number + 1, 299],
        bool flag => [!flag],
        string => ["text"],
        ByteString => [ByteString.CopyFrom(new byte[16])],
        Enum => [.. Enum.GetValues(value.GetType())],
        _ => [],
    };
}
