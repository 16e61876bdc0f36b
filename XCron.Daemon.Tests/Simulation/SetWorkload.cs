using System.Globalization;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// People who keep chains in a file, edit it and apply it, sometimes two at once and sometimes with a mistake. An
/// operator pauses, resumes and deletes their tasks in bulk.
/// </summary>
internal sealed class SetWorkload(SimulationPlan plan, SimulationWorld world, SimulatedClient client)
{
    public const string Prefix = "live/";

    private const int Applies = 14;
    private const int BulkChanges = 4;
    private const int MinTasks = 4;
    private const int MaxTasks = 7;

    private static readonly string[] DenseFormats = ["*/10 * * * * *", "*/15 * * * * *", "@every 9s"];
    private static readonly string[] LongFormats = ["0 */12 * * *", "30 2 * * *", "@every 13h"];
    private static readonly string[] Conditions = ["", "", "", " ends", " fails"];

    private SetFile _file = new(Prefix, []);
    private int _edition;

    private Random Random => world.Random;

    public void Begin()
    {
        while (_file.Tasks.Count < MinTasks)
            _file = Added(_file);
        world.Agenda.After(3 * world.Timeouts.JobUnitMs, () => Apply(_file));
        for (var i = 0; i < Applies; i++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs * 9 / 10), EditAndApply);
        for (var i = 0; i < BulkChanges; i++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs * 8 / 10), ChangeInBulk);
    }

    public void Apply(SetFile file, Action? next = null)
    {
        if (client.AskOnce("apply", SetTask.Story, file.Body(), next) is { } operation)
            world.History.Applies.Add((operation, file));
    }

    public void Change(string action, string prefix) => client.AskOnce(
        "changeTasks", SetTask.Story, $$"""{"action":"{{action}}","name_prefix":"{{prefix}}"}""", next: null);

    /// <summary>A schedule for a task that follows no other.</summary>
    public string Schedule() => Any(plan.IsLong ? LongFormats : DenseFormats);

    private static SetFile With(SetFile file, SetTask task) =>
        file with { Tasks = [.. file.Tasks.Select(other => other.Name == task.Name ? task : other)] };

    /// <summary>Its followers take its place.</summary>
    private static SetFile Without(SetFile file, SetTask gone) => file with
    {
        Tasks =
        [
            .. file.Tasks.Where(task => task != gone)
                .Select(task => task.After == gone.Name ? task with { Format = gone.Format } : task),
        ],
    };

    private static bool IsOrFollows(SetFile file, SetTask task, string name) => task.Name == name
        || (task.After is { } after && IsOrFollows(file, file.Tasks.Single(other => other.Name == after), name));

    private void EditAndApply()
    {
        var shared = _file;
        Apply(_file = Edited(Edited(shared)));
        switch (Random.Next(6))
        {
            case 0 or 1:
                world.Agenda.After(Random.Next(3 * plan.UsualDelayMs), () => Apply(Edited(Edited(shared))));
                break;
            case 2:
                Apply(Mistaken(Edited(shared)));
                break;
            case 3:
                world.Agenda.After(Random.NextInt64(2 * world.Timeouts.JobUnitMs), () => Apply(_file));
                break;
        }
    }

    private SetFile Edited(SetFile file)
    {
        var task = Any(file.Tasks);
        return Random.Next(9) switch
        {
            0 or 1 when file.Tasks.Count < MaxTasks => Added(file),
            0 or 1 or 2 when file.Tasks.Count > MinTasks => Without(file, task) with { Prunes = Random.Next(4) > 0 },
            3 or 4 => With(file, task with { Format = FormatFor(file, task.Name) }),
            5 => With(file, task with { IsPaused = !task.IsPaused && Random.Next(2) == 0 }),
            6 => With(file, task with { Queue = task.Queue.Length > 0 ? "" : file.Queue }) with
            {
                MaxConcurrent = Random.Next(1, 4),
            },
            _ => With(file, task with { Edition = ++_edition }),
        };
    }

    private SetFile Added(SetFile file)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{Prefix}step-{++_edition}");
        var task = new SetTask(name, FormatFor(file, name), _edition) { Queue = Random.Next(3) == 0 ? file.Queue : "" };
        return file with { Tasks = [.. file.Tasks, task] };
    }

    /// <summary>With a cycle, a predecessor that does not exist, or a queue that does not exist.</summary>
    private SetFile Mistaken(SetFile file)
    {
        var task = Any(file.Tasks);
        var later = file.Tasks.Last(other => IsOrFollows(file, other, task.Name));
        return With(file, Random.Next(3) switch
        {
            0 => task with { Format = $"@after {later.Name}" },
            1 => task with { Format = "@after nobody" },
            _ => task with { Queue = "nowhere" },
        });
    }

    private string FormatFor(SetFile file, string name)
    {
        SetTask[] others = [.. file.Tasks.Where(task => !IsOrFollows(file, task, name))];
        return others.Length == 0 || Random.Next(6) == 0 ? Schedule() : $"@after {Any(others).Name}{Any(Conditions)}";
    }

    private void ChangeInBulk()
    {
        var prefix = Random.Next(2) == 0 ? Prefix : Any(_file.Tasks).Name;
        var isDelete = Random.Next(2) == 0;
        Change(isDelete ? "delete" : "pause", prefix);
        world.Agenda.After(
            Random.Next(2) == 0 ? Random.Next(3 * plan.UsualDelayMs) : Random.NextInt64(plan.LengthMs / 12),
            isDelete ? () => Apply(_file) : () => Change("resume", prefix));
    }

    private T Any<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];
}
