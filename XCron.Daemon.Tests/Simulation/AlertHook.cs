using System.Net;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>An address that gets the alerts of a simulated cluster.</summary>
internal sealed class AlertHook
{
    public const string Host = "ops.test";

    private const int AnswerMs = 30;

    private readonly SimulationWorld _world;

    public AlertHook(SimulationWorld world, TimeSpan remindAfter = default)
    {
        Assert.That(AlertAddress.TryParse($"https://{Host}/", out var to));
        (_world, Options) = (world, new AlertOptions { To = [to!], RemindAfter = remindAfter });
    }

    public AlertOptions Options { get; }

    public List<AlertCall> Calls { get; } = [];

    /// <summary>Gets the command of each incident in a message.</summary>
    public Action<Advice>? Reader { get; set; }

    /// <summary>Puts this address into the configuration, and restarts the processes that are running.</summary>
    public void Begin()
    {
        _world.Alerts = this;
        foreach (var machine in _world.Machines.Where(static machine => machine.IsRunning))
        {
            machine.Crash(losesPower: false);
            machine.TryStart();
        }
    }

    /// <summary>A message arrives in the turn that composed it, so the sender's state has its content.</summary>
    public Task<HttpResponseMessage> AnswerAsync(SchedulerProcess sender)
    {
        var state = sender.State.Alerts;
        var message = AlertMessage.Compose(state, state.Addresses.SingleOrDefault()?.Told, Options, sender.State)!;
        Advice[] advice =
        [
            .. from incident in message.Incidents
            let command = message.DetailsOf(incident)?.Command
            where !string.IsNullOrEmpty(command)
            select new Advice(incident.Name, sender.State.Find(new TaskId((long)incident.Subject))!.Revision, command),
        ];
        if (Reader is { } reader)
            _world.Agenda.After(0, () => Array.ForEach(advice, reader));
        Calls.Add(new AlertCall(_world.History.NowMs, sender, message.UpTo, message.Incidents) { Advice = advice });
        var answered = new TaskCompletionSource<HttpResponseMessage>();
        _world.Agenda.After(AnswerMs, () => answered.SetResult(new HttpResponseMessage(HttpStatusCode.OK)));
        return answered.Task;
    }
}

/// <summary>A message as the address got it.</summary>
/// <param name="AtMs">When it came.</param>
/// <param name="Sender">Who sent it.</param>
/// <param name="UpTo">The last news that it tells.</param>
/// <param name="Incidents">What it tells.</param>
internal sealed record AlertCall(long AtMs, SchedulerProcess Sender, long UpTo, IReadOnlyList<Incident> Incidents)
{
    public Advice[] Advice { get; init; } = [];
}

/// <summary>Whether each failure was told, and told again only where a fault explains it.</summary>
internal sealed class AlertChecks(History history, FreeTimes quiet, SimulatedTimeouts timeouts, Action<string> wrong)
{
    public void Check(IReadOnlyList<AlertCall> calls)
    {
        var told = calls
            .SelectMany(static call => call.Incidents).Select(static incident => incident.Subject).ToHashSet();
        foreach (var failed in history.Log.Where(HasFailedForGood).DistinctBy(static happened => happened.Task))
        {
            if (failed.AtMs < history.EndMs - timeouts.RecoveryMs && !told.Contains((ulong)failed.Task.Value))
                wrong($"nobody was told of a failure: {failed}");
        }

        for (var i = 1; i < calls.Count; i++)
        {
            var (before, call) = (calls[i - 1], calls[i]);
            if (call.Incidents.FirstOrDefault(incident => Math.Max(incident.Opened, incident.Closed) <= before.UpTo)
                is { } again && quiet.IsFree(before.AtMs, call.AtMs))
                wrong($"told again after {call.AtMs - before.AtMs} ms although nobody was lost: {again}");
        }
    }

    private static bool HasFailedForGood(LogEvent happened) =>
        happened is { Before: { } before, After: { LastRun.Status: RunStatus.Failed } after }
        && after.RunCount > before.RunCount && !TaskChronicle.DefinitionOf(after).NoAlert;
}
