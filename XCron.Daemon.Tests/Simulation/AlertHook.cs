using System.Net;
using System.Text.Json;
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

    /// <param name="world">The cluster.</param>
    /// <param name="remindAfter">Zero for no reminders.</param>
    /// <param name="teams">Each gets a further address, whose path is its prefix.</param>
    public AlertHook(SimulationWorld world, TimeSpan remindAfter = default, params string[] teams)
    {
        AlertAddress[] addresses = [AddressOf(""), .. teams.Select(static team => AddressOf($"{team}#prefix={team}"))];
        (_world, Options) = (world, new AlertOptions { To = addresses, RemindAfter = remindAfter });

        static AlertAddress AddressOf(string path) =>
            AlertAddress.TryParse($"https://{Host}/{path}", out var to) ? to : throw new FormatException(path);
    }

    public AlertOptions Options { get; }

    /// <summary>Only without teams.</summary>
    public List<AlertCall> Calls { get; } = [];

    /// <summary>What each address got. The team is empty for the one without a prefix.</summary>
    public List<(long AtMs, string Team, JsonElement Body)> Messages { get; } = [];

    /// <summary>Gets the command of each incident in a message.</summary>
    public Action<Advice>? Reader { get; set; }

    /// <summary>Gets each message at the moment in which it is sent.</summary>
    public Action<SchedulerProcess, JsonElement>? Heard { get; set; }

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

    public Task<HttpResponseMessage> AnswerAsync(SchedulerProcess sender, Uri url, string body)
    {
        Messages.Add((_world.History.NowMs, url.AbsolutePath[1..], JsonElement.Parse(body)));
        Heard?.Invoke(sender, Messages[^1].Body);
        _world.History.Alerts.Add((_world.History.NowMs, body));
        if (Options.To.Count == 1)
            NoteCall(sender);
        var answered = new TaskCompletionSource<HttpResponseMessage>();
        _world.Agenda.After(AnswerMs, () => answered.SetResult(new HttpResponseMessage(HttpStatusCode.OK)));
        return answered.Task;
    }

    /// <summary>A message arrives in the turn that composed it, so the sender's state has its content.</summary>
    private void NoteCall(SchedulerProcess sender)
    {
        var state = sender.State.Alerts;
        var message = AlertMessage.Compose(state, state.Addresses.SingleOrDefault()?.Told, Options, sender.State)!;
        Advice[] advice =
        [
            .. from incident in message.Incidents
            let command = message.DetailsOf(incident)?.Run?.Next?.Command
            where !string.IsNullOrEmpty(command)
            select new Advice(incident.Name, sender.State.Find(new TaskId((long)incident.Subject))!.Revision, command),
        ];
        if (Reader is { } reader)
            _world.Agenda.After(0, () => Array.ForEach(advice, reader));
        Calls.Add(new AlertCall(_world.History.NowMs, sender, state.News, message.Incidents) { Advice = advice });
    }
}

/// <summary>A message as the address got it.</summary>
/// <param name="AtMs">When it came.</param>
/// <param name="Sender">Who sent it.</param>
/// <param name="UpTo">The last notification that it tells.</param>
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
