using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A client that creates, applies and imports tasks with long histories until the memory is full, and then deletes
/// them. Some of its requests alone need much more than the limit.
/// </summary>
internal sealed class MemoryWorkload(
    SimulationPlan plan, SimulationWorld world, SimulatedClient client, SetWorkload sets)
{
    /// <summary>About twice what the other workloads need.</summary>
    public const long LimitBytes = 4 << 20;

    private const int Rounds = 3;
    private const int Requests = 4;
    private const int FewTasks = 6;
    private const int ManyTasks = 44;

    private int _number;

    private Random Random => world.Random;

    public void Begin()
    {
        for (var round = 0; round < Rounds; round++)
        {
            var prefix = string.Create(CultureInfo.InvariantCulture, $"fill-{round}/");
            var atMs = (plan.LengthMs * (round + 1) / (Rounds + 2)) + Random.NextInt64(plan.LengthMs / 10);
            world.Agenda.After(atMs, () => Fill(prefix, Requests));
        }

        // An import that the client has given up on can still write tasks after their round was deleted.
        world.Agenda.After(plan.LengthMs, () => Fill("fill-", 0));
    }

    private void Fill(string prefix, int requests)
    {
        if (requests == 0)
        {
            var filter = $$"""{"action":"delete","name_prefix":"{{prefix}}"}""";
            client.Insist("changeTasks", SetTask.Story, filter, static () => { });
            return;
        }

        SetTask[] tasks =
        [
            .. Enumerable.Range(0, Random.Next(2) == 0 ? FewTasks : ManyTasks).Select(_ => new SetTask(
                string.Create(CultureInfo.InvariantCulture, $"{prefix}{++_number}"), SetTask.Seldom, 0)
            {
                KeepRuns = RunHistory.MaxKept,
            }),
        ];
        var bodies = tasks.Select(static task => task.Body());
        void Next() => Fill(prefix, requests - 1);
        switch (Random.Next(3))
        {
            case 0:
                client.AskOnce("createTasks", SetTask.Story, $"{{\"tasks\":[{string.Join(',', bodies)}]}}", Next);
                break;
            case 1:
                client.AskOnce("import", SetTask.Story, string.Join('\n', bodies.Select(LineOf)), Next);
                break;
            default:
                sets.Apply(new SetFile(prefix, tasks) { Prunes = false }, Next);
                break;
        }
    }

    private string LineOf(string task) =>
        $$"""{"task_id":"{{new TaskId(Random.NextInt64(1, long.MaxValue))}}","task":{{task}}}""";
}
