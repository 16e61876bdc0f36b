using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The person on call, who repairs failures in every way that the API has, and types what alerts advise. Some requests
/// come late, twice, or together with the dismissal of a colleague.
/// </summary>
internal sealed class RepairOperator(SimulationWorld world, long unitMs)
{
    private readonly SimulatedClient _client = new(world);

    private Random Random => world.Random;

    public void Attend(DebtView task)
    {
        var rows = Array.FindAll(task.Rows, static row => row.Status != RunStatus.Ok);
        rows = rows.Length == 0 || Random.Next(6) == 0 ? task.Rows : rows;
        if (rows.Length == 0)
            return;
        var row = rows[Random.Next(2) == 0 ? 0 : Random.Next(rows.Length)];
        var time = KeyOf(task.Name, row.ScheduledMs - (Random.Next(2) == 0 ? row.ScheduledMs % 1000 : 0));
        var runId = $"\"{RunId.Format(task.Id, Math.Max(1, row.Sequence))}\"";
        var sameId = Random.Next(4) == 0 ? "" : ",\"same_id\":true";
        if (Random.Next(3) == 0)
            Ask("dismissRun", time);
        var (since, until) = (Time(row.ScheduledMs - (10 * unitMs)), Time(row.ScheduledMs + 1));
        OnceOrTwice(Random.Next(8) switch
        {
            0 => () => Ask("retryRun", time),
            1 => () => RetryUnlessWarned(time),
            2 => () => Ask("runFailed", $"\"since\":{since},\"until\":{until}{sameId}"),
            3 => () => Ask("runFailed", $"\"run_ids\":[{runId}]{sameId}"),
            4 => () => Ask("retryRun", $"\"run_id\":{runId}", _ => Ask("cancelRun", $"\"run_id\":{runId}")),
            5 or 6 => () => RetryNext(task.Name),
            _ => () => Ask("retryRun", $"{time},\"unless_settled\":true"),
        });
        world.Agenda.After(Random.NextInt64(3 * unitMs), () => Survey(task.Name));
    }

    public void Read(Advice advice)
    {
        if (advice.Command.Split(' ') is ["xcron", "resume", var name])
        {
            // Most pauses are meant to last.
            if (Random.Next(8) == 0 && !world.Plan.IsLong)
                OnceOrTwice(() => Ask("resumeTask", $"\"name\":\"{name}\""));
        }
        else if (advice.IsRetry)
        {
            Survey(advice.Name);
            var key = KeyOf(advice);
            world.Agenda.After(Random.NextInt64(10 * unitMs), () => OnceOrTwice(() => RetryUnlessWarned(key)));
        }
    }

    private static string Time(long unixMs) => $"\"{UnixTime.Format(unixMs)}\"";

    private static string KeyOf(string name, long timeMs) => $"\"name\":\"{name}\",\"scheduled_time\":{Time(timeMs)}";

    private static string KeyOf(Advice advice) =>
        advice.RunId is { } id ? $"\"run_id\":\"{id}\"" : KeyOf(advice.Name, advice.TimeMs);

    private void RetryNext(string name) => _client.Ask($"queryTask?name={name}", 0, "", answer =>
    {
        if (!answer.IsAcknowledged || !answer.Data.TryGetProperty("next_repair", out var next))
            return;
        var key = KeyOf(next.GetProperty("name").GetString()!, DebtAnswerChecks.MsOf(next, "scheduled_time"));
        world.Agenda.After(0, () => Ask("retryRun", $"{key},\"unless_settled\":true"));
    });

    /// <summary>The command line asks after a warning, and this person says no.</summary>
    private void RetryUnlessWarned(string key) => Ask("retryRun", $"{key},\"dry_run\":true", answer =>
    {
        if (!answer.Data.TryGetProperty("warnings", out _))
            Ask("retryRun", $"{key},\"unless_settled\":true");
    });

    private void Survey(string name)
    {
        List<ClientOperation> typed = [];
        if (_client.Ask($"queryTask?name={name}", 0, "", answer => TryNext(name, answer, typed)) is not { } task)
            return;
        world.History.Surveys.Add(new Survey(
            name, task, Query("listTasks?last_run=failed&order=last_failure&limit=100")!,
            Query($"listRuns?status=unsettled&limit=1000&name={name}")!,
            Query($"listRuns?status=failed&limit=1000&name={name}")!, Query("status?consistency=linearizable")!,
            typed));

        ClientOperation? Query(string call) => _client.Ask(call, 0, "", static _ => { });
    }

    /// <summary>Asks what the command in next_repair would do, as the command line does first.</summary>
    private void TryNext(string name, ClientOperation task, List<ClientOperation> typed)
    {
        if (!task.IsAcknowledged || !task.Data.TryGetProperty("next_repair", out var run)
            || run.GetProperty("next") is var next && next.GetProperty("action").GetString() != "retry")
            return;
        var key = KeyOf(new Advice(name, 0, next.GetProperty("command").GetString()!));
        world.Agenda.After(0, () => typed.AddRange(
            _client.Ask("retryRun", 0, $"{{{key},\"dry_run\":true}}", static _ => { }) is { } sent ? [sent] : []));
    }

    private void OnceOrTwice(Action action)
    {
        world.Agenda.After(Random.Next(2) * Random.NextInt64(unitMs), action);
        if (Random.Next(2) == 0)
            world.Agenda.After(Random.Next(2) * Random.NextInt64(20 * unitMs), action);
    }

    private void Ask(string call, string fields, Action<ClientOperation>? next = null) =>
        _client.Ask(call, 0, $"{{{fields}}}", answer =>
        {
            if (answer.IsAcknowledged && next is not null)
                world.Agenda.After(0, () => next(answer));
        });
}

/// <summary>What the tools say about a task at one moment. Failing is the list that "xcron status" shows.</summary>
internal sealed record Survey(
    string Name, ClientOperation Task, ClientOperation Failing, ClientOperation Unsettled, ClientOperation Failed,
    ClientOperation Status, List<ClientOperation> Typed);

/// <summary>The command in an alert, and the revision of the task that its sender had.</summary>
internal sealed record Advice(string Name, long Revision, string Command)
{
    public bool IsRetry => Command.StartsWith("xcron retry ", StringComparison.Ordinal);

    /// <summary>Of a retry. Null if it names a time.</summary>
    public string? RunId => Command.Split(' ') is [_, _, var id] ? id : null;

    public long TimeMs =>
        DateTimeOffset.Parse(Command.Split(" --at ")[1], CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();

    public override string ToString() => Command;
}
