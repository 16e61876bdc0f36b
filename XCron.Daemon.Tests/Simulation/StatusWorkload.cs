namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Gives <see cref="StatusChecks"/> something to judge: every few seconds, each node gets a create and a question for
/// its status, and a few tasks are due at a service that always answers.
/// </summary>
internal sealed class StatusWorkload(SimulationWorld world, SimulatedClient client)
{
    public const int CreateStory = 900_000;
    public const long PeriodMs = 5000;

    public static readonly int[] RunStories = [900_001, 900_002, 900_003];

    public void Begin(long lengthMs, bool hasLargeCreates)
    {
        foreach (var story in RunStories)
        {
            var task = $$"""{"type":1,"format":"*/5 * * * * *","name":"tick/{{story}}",{{CallbackOf(story, 0)}}}""";
            world.Agenda.After(1, () => client.Insist("createTask", story, task, static () => { }));
        }

        // A repeated create is written to the log like the first one, and does not make the state grow.
        var (due, bodyBytes) = ((world.History.NowMs / 1000) + 86_400, hasLargeCreates ? 2000 : 0);
        var create = $$"""{"type":2,"format":"{{due}}","name":"again",{{CallbackOf(CreateStory, bodyBytes)}}}""";
        var everyMs = world.Random.Next(2000, 9000);
        for (long atMs = everyMs; atMs < lengthMs; atMs += everyMs)
        {
            var status = world.Random.Next(2) == 0 ? "status?consistency=stale" : "status?consistency=linearizable";
            world.Agenda.After(atMs, () => AskAll("createTask", CreateStory, create));
            world.Agenda.After(atMs + world.Random.Next(everyMs), () => AskAll(status, 0, ""));
        }
    }

    private static string CallbackOf(int story, int bodyBytes) =>
        $$"""
        "callback":{"url":"http://ok2.test/{{story}}","body":{"text":"{{new string('x', bodyBytes)}}"} }
        """;

    private void AskAll(string call, int story, string body)
    {
        foreach (var machine in world.Machines.Where(static machine => machine.IsRunning))
            client.AskOf(machine, call, story, body, static _ => { });
    }
}
