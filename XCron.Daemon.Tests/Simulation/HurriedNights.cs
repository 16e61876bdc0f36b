using System.Text.RegularExpressions;
using static XCron.Daemon.Tests.Simulation.HurriedShop;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The part of the <see cref="HurriedOperator"/> that acts while xcron is still trying. A nightly task with the default
/// settings fails every night. The person wants it done now, and types what a refusal says.
/// </summary>
/// <param name="restore">Restores some backup.</param>
internal sealed partial class HurriedNights(SimulationWorld world, HurriedShop shop, Action restore)
{
    public const int Hour = 14;

    private const long MinuteMs = HourMs / 60;

    private readonly SimulatedClient _client = new(world);

    /// <summary>How often a refusal has named a command.</summary>
    public int Redirected { get; private set; }

    public void Begin(long lengthMs)
    {
        _client.Insist("createTask", Settle, Plain($"0 {Hour} * * *"), static () => { });
        var firstMs = DayMs - (world.History.NowMs % DayMs) + (Hour * HourMs);
        for (var dueMs = firstMs; dueMs < lengthMs - DayMs; dueMs += DayMs)
        {
            var actMs = dueMs + (world.Random.Next(2, 45) * MinuteMs);
            world.Agenda.After(dueMs - HourMs, () => shop.IsSettleDown = true);
            world.Agenda.After(actMs, Act);
            world.Agenda.After(actMs + (2 * MinuteMs), () => shop.IsSettleDown = false);
        }
    }

    [GeneratedRegex(@"xcron retry ([\d-]+)")]
    private static partial Regex RetryCommand();

    private void Act()
    {
        switch (world.Random.Next(4))
        {
            case 0:
                Call("pauseTask", ",\"until\":\"+30m\"", static _ => { });
                break;
            case 1:
                restore();
                break;
        }

        var fields = world.Random.Next(3) == 0 ? $",\"scheduled_time\":{world.History.NowMs / 1000}.5" : "";
        world.Agenda.After(MinuteMs, () => Call("runTask", fields, FollowRefusal));
    }

    private void FollowRefusal(ClientOperation answer)
    {
        if (answer.IsAcknowledged || RetryCommand().Match(answer.Text) is not { Success: true } command)
            return;

        Redirected++;
        var body = $"{{\"run_id\":\"{command.Groups[1]}\"}}";
        foreach (var delayMs in (long[])[2 * MinuteMs, 3 * MinuteMs, DayMs])
            world.Agenda.After(delayMs, () => _client.Ask("retryRun", Settle, body, static _ => { }));
    }

    private void Call(string call, string fields, Action<ClientOperation> ended) =>
        _client.Ask(call, Settle, $"{{\"name\":\"{NameOf(Settle)}\"{fields}}}", ended);
}
