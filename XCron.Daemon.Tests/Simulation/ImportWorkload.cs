using System.Globalization;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// An operator who imports exports and backups with chains. Each import is interrupted, and then continued in one of
/// the ways that people have. The chains run for a while, and are then removed.
/// </summary>
internal sealed class ImportWorkload(
    SimulationPlan plan, SimulationWorld world, SimulatedClient client, SetWorkload sets, Nemesis nemesis)
{
    public const string ListOrphans = "listTasks?predecessor=missing&limit=1000";

    private const int Files = 6;

    /// <summary>How often the killer looks whether the first batch has been written.</summary>
    private const int MaxLooks = 200;

    private Random Random => world.Random;

    public void Begin()
    {
        for (var number = 0; number < Files; number++)
        {
            var prefix = string.Create(CultureInfo.InvariantCulture, $"copy-{number}/");
            world.Agenda.After(Random.NextInt64(plan.LengthMs / 20, plan.LengthMs * 7 / 10), () => Download(prefix));
        }

        world.Agenda.After(plan.LengthMs + world.Timeouts.RecoveryMs, () => Ask(ListOrphans, "", next: null));
    }

    private void Download(string prefix) => client.Download(Random.Next(2) == 0 ? "export" : "backup", text =>
    {
        var file = new ImportFile(text, prefix, world);
        if (!file.Set.Tasks.Any(static task => task.After is not null))
            return;

        if (Random.Next(2) == 0)
            file.AddJobs();
        CreateQueues(file.IsBackup ? [] : file.Queues, () => world.Agenda.After(1, () => Interrupt(file)));
    });

    private void CreateQueues(string[] queues, Action done)
    {
        if (queues is [var first, .. var others])
            client.Insist("setQueue", SetTask.Story, first, () => CreateQueues(others, done));
        else
            done();
    }

    private void Interrupt(ImportFile file)
    {
        // There is no time left to continue it.
        if (world.History.NowMs > world.History.StartMs + (plan.LengthMs * 8 / 10))
            return;

        var follower = AnyFollower(file);
        var way = Random.Next(world.History.MayLoseOwners ? 7 : 5);
        var text = way switch
        {
            0 => file.CutOff(),
            1 or 2 => file.Spoiled(follower.Name),
            3 or 4 => file.Spoiled(follower.After!),
            _ => file.Whole(),
        };
        var operation = Import(file, text, () => Ask(ListOrphans, "", () => Later(() => Continue(file))));
        if (way >= 5 && operation is not null)
            KillAfterFirstBatch(operation, file.Tasks, MaxLooks);
    }

    private void KillAfterFirstBatch(ClientOperation import, ImportedTask[] tasks, int looks)
    {
        var machine = world.Machines.FirstOrDefault(machine => machine.Id == import.Node);
        if (import.Code is not null || looks == 0 || machine?.Process is not { } process)
            return;
        if (Array.Exists(tasks, task => process.State.Find(task.Id) is not null))
            nemesis.KillNow(machine);
        else
            world.Agenda.After(2, () => KillAfterFirstBatch(import, tasks, looks - 1));
    }

    private void Continue(ImportFile file)
    {
        string[] predecessors = [.. file.Set.Tasks.Select(static task => task.After).OfType<string>().Distinct()];
        switch (Random.Next(5))
        {
            case 0 or 1:
                Import(file, file.Whole(), next: null);
                break;
            case 2:
                sets.Apply(file.Set);
                break;
            case 3:
                TryCycle(file, () => Array.ForEach(predecessors, name => Create(name, sets.Schedule(), _ => { })));
                break;
            default:
                TryCycle(file, () => Array.ForEach(predecessors, CreateByRename));
                break;
        }

        world.Agenda.After(Random.NextInt64(plan.LengthMs / 12, plan.LengthMs / 6), () => Remove(file));
    }

    /// <summary>Creates a predecessor that follows its own follower.</summary>
    private void TryCycle(ImportFile file, Action next)
    {
        var follower = AnyFollower(file);
        Ask("createTask", new SetTask(follower.After!, $"@after {follower.Name}", 0).Body(), next);
    }

    private void CreateByRename(string name) => Create(name + "-new", sets.Schedule(), created =>
    {
        var body = $$"""{"task_id":"{{created.TaskId}}","name":"{{name}}"}""";
        if (created.IsAcknowledged)
            world.Agenda.After(1, () => Ask("updateTask", body, next: null));
    });

    /// <summary>An import that may still be written would bring deleted tasks back, so these are only paused.</summary>
    private void Remove(ImportFile file)
    {
        var isOver = world.History.Imports.TrueForAll(import => import.Operation.Code is not (null or ApiCode.NoLeader)
            || !import.Tasks[0].Name.StartsWith(file.Prefix, StringComparison.Ordinal));
        Ask(ListOrphans, "", () => sets.Change(isOver ? "delete" : "pause", file.Prefix));
    }

    private ClientOperation? Import(ImportFile file, string text, Action? next)
    {
        var operation = Ask("import", text, next);
        if (operation is not null)
            world.History.Imports.Add((operation, file.Tasks, IsWhole: text == file.Whole()));
        return operation;
    }

    private SetTask AnyFollower(ImportFile file)
    {
        SetTask[] followers = [.. file.Set.Tasks.Where(static task => task.After is not null)];
        return followers[Random.Next(followers.Length)];
    }

    private void Create(string name, string format, Action<ClientOperation> ended) =>
        client.Ask("createTask", SetTask.Story, new SetTask(name, format, 0).Body(), ended);

    private ClientOperation? Ask(string call, string body, Action? next) =>
        client.AskOnce(call, SetTask.Story, body, next);

    private void Later(Action action) => world.Agenda.After(Random.NextInt64(plan.LengthMs / 25), action);
}
