using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Clients that create a chain of long jobs and a queue with more of them. An operator then cancels and repeats runs,
/// and pauses tasks.
/// </summary>
internal sealed class JobWorkload(
    SimulationPlan plan, SimulationWorld world, SimulatedClient client, StoryTeller teller)
{
    public const string Queue = "jobs";
    public const int Slots = 2;

    private const int OneShots = 10;
    private const int Meddlings = 20;

    private static readonly string[] DenseFormats = ["*/20 * * * * *", "@every 17s", "*/10 * * * * *"];
    private static readonly string[] LongFormats = ["0 2 * * *", "@every 13h"];
    private static readonly string[] Overlaps = ["queue", "skip", "allow"];

    private readonly List<TaskStory> _stories = [];

    private Random Random => world.Random;

    private long UnitMs => world.Timeouts.JobUnitMs;

    public void Begin() =>
        client.Insist("setQueue", 0, $$"""{"name":"{{Queue}}","max_concurrent":{{Slots}}}""", CreateJobs);

    private static string InQueue() => $",\"queue\":\"{Queue}\"";

    private void CreateJobs()
    {
        var formats = plan.IsLong ? LongFormats : DenseFormats;
        var overlap = $",\"timezone\":\"UTC\",\"overlap\":\"{Overlaps[Random.Next(Overlaps.Length)]}\"";
        Create("first", formats[Random.Next(formats.Length)], overlap, CreateFollowers);
        for (var i = 0; i < OneShots; i++)
        {
            var name = string.Create(CultureInfo.InvariantCulture, $"once-{i}");
            world.Agenda.After(Random.NextInt64(plan.LengthMs / 2), () => Create(name, "+3s", InQueue(), null));
        }

        for (var i = 0; i < Meddlings; i++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs * 9 / 10), Meddle);
    }

    private void CreateFollowers()
    {
        Create("if-failed", "@after first fails", "", null);
        Create("second", "@after first", Random.Next(2) == 0 ? InQueue() : "", () =>
        {
            Create("third", "@after second", Random.Next(3) == 0 ? ",\"overlap\":\"allow\"" : "", null);
            Create("in-any-case", "@after second ends", "", null);
        });
    }

    /// <summary>The checker needs every run of a task in its history.</summary>
    private void Create(string name, string format, string options, Action? created)
    {
        var heartbeat = Random.Next(5) == 0 ? "" : $",\"heartbeat\":{Seconds(SimulatedWorkers.HeartbeatUnits)}";
        var backoff = Random.Next(1, 5) * Math.Min(plan.Stretch, 100);
        var story = teller.Job(name, format, string.Create(
            CultureInfo.InvariantCulture,
            $$"""
            {{options}},"keep_runs":1000,"async":{"timeout":{{Seconds(SimulatedWorkers.TimeoutUnits)}}{{heartbeat}}},
            "retry":{"max_attempts":{{Random.Next(1, 4)}},"min_backoff":{{backoff}},"max_backoff":{{2 * backoff}} }
            """));
        client.Insist("createTask", story.Number, story.CreateBody(), () =>
        {
            _stories.Add(story);
            created?.Invoke();
        });
    }

    private void Meddle()
    {
        if (_stories.Count == 0)
            return;

        var story = _stories[Random.Next(_stories.Count)];
        var last = world.History.Calls.FindLast(call => call.Story == story.Number);
        switch (Random.Next(6))
        {
            case 0:
                Ask(story, "pauseTask", "");
                world.Agenda.After(Random.NextInt64(40 * UnitMs), () => Ask(story, "resumeTask", ""));
                break;
            case 1 when story.Name == "first":
                Ask(story, "runTask", ",\"extra\":true");
                break;
            case 1 or 2 when last is not null && story.IsPeriodic:
                Ask(story, "runTask", $",\"again\":\"{RunId.Format(last.Task, last.Run)}\"");
                break;
            case > 2 when world.History.Calls.FindLast(static call => call.Token.Length > 0) is { } newest:
                Cancel(newest.Task, newest.Run);
                if (Random.Next(4) == 0)
                    world.Agenda.After(Random.NextInt64(2 * UnitMs), () => Cancel(newest.Task, newest.Run));
                break;
        }
    }

    private void Cancel(TaskId task, long run) =>
        client.Ask("cancelRun", 0, $$"""{"run_id":"{{RunId.Format(task, run)}}"}""", static _ => { });

    private void Ask(TaskStory story, string call, string more) =>
        client.Ask(call, story.Number, $"{{{story.Key}{more}}}", static _ => { });

    private string Seconds(int units) => (units * UnitMs / 1000).ToString(CultureInfo.InvariantCulture);
}
