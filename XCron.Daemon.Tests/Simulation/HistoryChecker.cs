using System.Globalization;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges a history by the promises of the contract (after Jepsen's checker for Chronos): every due time is matched by
/// one run, none missing, none extra, none early, none after a delete or a recorded success, and whatever a client was
/// told is true.
/// </summary>
internal sealed class HistoryChecker
{
    private readonly History _history;
    private readonly SimulatedTimeouts _timeouts;
    private readonly IReadOnlyList<AlertCall>? _alerts;
    private readonly ExpectedTimes _expected;
    private readonly long _limitBytes;
    private readonly Dictionary<TaskId, TaskChronicle> _chronicles = [];
    private readonly List<string> _wrongs = [];

    /// <param name="history">What happened.</param>
    /// <param name="plan">What was to happen.</param>
    /// <param name="timeouts">How patient the cluster was.</param>
    /// <param name="alerts">What people were told; null where nobody was.</param>
    public HistoryChecker(
        History history, SimulationPlan plan, SimulatedTimeouts timeouts, IReadOnlyList<AlertCall>? alerts = null)
    {
        (_history, _timeouts, _alerts, _limitBytes) = (history, timeouts, alerts, plan.MaxTaskMemoryBytes);
        var slackMs = plan.IsLong ? 2 * 86_400_000L : 2 * 3_600_000L;
        _expected = new ExpectedTimes(history.StartMs - slackMs, history.EndMs + slackMs);
    }

    public SimulationReport Judge()
    {
        Gather();
        var quiet = Quiet();
        var calls = new CallChecks(quiet, _timeouts, _history, Wrong);
        var dues = new DueChecks(quiet, _timeouts, _expected, _history, Wrong);
        foreach (var chronicle in _chronicles.Values)
        {
            calls.Check(chronicle);
            if (HasPlainDueTimes(chronicle))
                dues.Check(chronicle);
        }

        var (jobs, chains) = (new JobChecks(_history, quiet, _timeouts, Wrong), new ChainChecks(_history, Wrong));
        jobs.Check(_chronicles.Values);
        chains.Check(_chronicles.Values);
        if (_alerts is not null)
            new AlertChecks(_history, quiet, _timeouts, Wrong).Check(_alerts);
        new QueueChecks(_history, _timeouts, Wrong).Check(_chronicles.Values);
        new ClientChecks(_history.Operations, [.. _chronicles.Values], Wrong).Check();
        var (sets, links) = (new SetChecks(_history, Wrong), new LinkChecks(_history, Wrong));
        sets.Check();
        links.Check();
        new StateChecks(_history, quiet, Wrong).Check(_limitBytes);
        var status = new StatusChecks(_history, Wrong);
        status.Check();
        return new SimulationReport
        {
            Wrongs = _wrongs,
            Due = dues.Due,
            Sent = _history.Calls.Count,
            Lost = dues.Lost,
            Early = calls.Early,
            Doubled = calls.Doubled,
            AfterDelete = calls.AfterDelete,
            GivenUp = calls.GivenUp,
            Operations = _history.Operations.Count,
            InDoubt = _history.Operations.Count(static operation => operation.IsInDoubt),
            Calls = _history.Operations.GroupBy(static operation => (operation.Via ?? operation.Call).Split('?')[0])
                .ToDictionary(static calls => calls.Key, static calls => calls.Count()),
            Jobs = new Dictionary<string, int>(jobs.Counts) { ["followed"] = chains.Followed },
            Sets = sets.Counts.Concat(links.Counts).ToDictionary(),
            Status = status.Counts,
            Lateness = dues.Lateness,
        };
    }

    /// <summary>
    /// The others have no due times, wait long for a slot, or have begun in another cluster. The checks of chains and
    /// jobs look at them.
    /// </summary>
    private static bool HasPlainDueTimes(TaskChronicle task) => !task.WasFollower
        && (task.Story == SetTask.Story
            ? task.Created.Cause != Cause.Import && task.Queues.SetEquals([""])
            : task.FirstDefinition.Queue != JobWorkload.Queue);

    private void Gather()
    {
        foreach (var happened in _history.Log)
        {
            if (!_chronicles.TryGetValue(happened.Task, out var chronicle))
                _chronicles.Add(happened.Task, chronicle = new TaskChronicle(happened.Task, StoryOf(happened)));
            chronicle.Add(happened);
        }

        foreach (var call in _history.Calls)
        {
            if (!_chronicles.TryGetValue(call.Task, out var chronicle))
                Wrong($"a task that no log knows was sent: {call}");
            else if (!chronicle.Rewound.Contains(call.Run))
                chronicle.Calls.Add(call);
        }
    }

    /// <summary>Every fault takes its time, and some until all is as before.</summary>
    private FreeTimes Quiet()
    {
        var quiet = new FreeTimes();
        quiet.Take(_history.StartMs - 1, _history.StartMs + _timeouts.RecoveryMs);
        foreach (var trouble in _history.Troubles)
            quiet.Take(trouble.FromMs - 1, trouble.ToMs + _timeouts.RecoveryMs);
        return quiet;
    }

    private void Wrong(string what) => _wrongs.Add(what);

    private static int StoryOf(LogEvent created)
    {
        var url = TaskChronicle.DefinitionOf(created.After!).Url;
        return int.Parse(url.Split('/')[^1], CultureInfo.InvariantCulture);
    }
}
