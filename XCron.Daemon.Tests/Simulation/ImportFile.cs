using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// An export or a backup of another cluster. It is made of the lines that the simulated cluster wrote for the tasks of
/// <see cref="SetWorkload"/>, with other names and ids.
/// </summary>
internal sealed class ImportFile
{
    private const int WaitingJobs = 2;

    private readonly SimulationWorld _world;
    private readonly List<JsonNode> _lines;
    private readonly JsonNode? _first;
    private readonly JsonNode? _last;

    /// <param name="downloaded">The response of export or backup.</param>
    /// <param name="prefix">Of all names in the new file.</param>
    /// <param name="world">Has the time and the chance.</param>
    public ImportFile(string downloaded, string prefix, SimulationWorld world)
    {
        (_world, Prefix) = (world, prefix);
        JsonNode[] lines =
        [
            .. downloaded.Replace(SetWorkload.Prefix, prefix, StringComparison.Ordinal)
                .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line)!),
        ];
        if (lines is [var first, .., var last] && first["format"] is not null)
            (_first, _last) = (first, last);
        _lines = [.. lines.Where(line => Text(line["task"]?["name"]).StartsWith(prefix, StringComparison.Ordinal))];
        foreach (var line in _lines)
            line["task_id"] = NewId();
        Set = new SetFile(prefix, [.. _lines.Select(TaskOf)]);
    }

    public string Prefix { get; }

    /// <summary>The tasks of the chains, as a file for apply.</summary>
    public SetFile Set { get; }

    public bool IsBackup => _first is not null;

    /// <summary>The bodies of setQueue for all queues that the tasks need. Only a backup has them.</summary>
    public string[] Queues =>
    [
        Invariant($$"""{"name":"{{Set.Queue}}","max_concurrent":{{Set.MaxConcurrent}}}"""),
        Invariant($$"""{"name":"{{JobQueue}}","max_concurrent":{{JobWorkload.Slots}}}"""),
    ];

    public ImportedTask[] Tasks =>
    [
        .. _lines.Select(static line => new ImportedTask(
            new TaskId(long.Parse(Text(line["task_id"]), CultureInfo.InvariantCulture)),
            Text(line["task"]!["name"]),
            SeenTask.NameIn(Text(line["task"]!["format"])))),
    ];

    private string JobQueue => Prefix + JobWorkload.Queue;

    /// <summary>Adds jobs that wait for their queue, and in later lines the jobs that hold all its slots.</summary>
    public void AddJobs()
    {
        for (var job = 0; job < WaitingJobs + JobWorkload.Slots; job++)
            _lines.Add(JobLine(job, isAccepted: job >= WaitingJobs));
    }

    public string Whole() => TextOf(_lines);

    /// <summary>An export ends within a line, because nobody can tell if it ends between two.</summary>
    public string CutOff()
    {
        var text = Whole();
        var end = _world.Random.Next(1, text.Length - 2);
        return IsBackup && _world.Random.Next(2) == 0
            ? text[..(text.LastIndexOf('\n', end) + 1)]
            : text[..end].TrimEnd('\n', '}');
    }

    /// <summary>The line of this task has a wrong URL, or needs a queue that does not exist.</summary>
    public string Spoiled(string name)
    {
        var lines = _lines.ConvertAll(static line => line.DeepClone());
        var task = lines.Select(static line => line["task"]!).Single(task => Text(task["name"]) == name);
        if (_world.Random.Next(2) == 0)
            task["callback"]!["url"] = "ftp://ok0.test/";
        else
            task["queue"] = "nowhere";
        return TextOf(lines);
    }

    private static string Text(JsonNode? value) => value?.GetValue<string>() ?? "";

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static SetTask TaskOf(JsonNode line)
    {
        var task = line["task"]!;
        var edition = int.Parse(Text(task["title"]), CultureInfo.InvariantCulture);
        return new SetTask(Text(task["name"]), Text(task["format"]), edition) { Queue = Text(task["queue"]) };
    }

    private string NewId() => new TaskId(_world.Random.NextInt64(1, long.MaxValue)).ToString();

    /// <summary>The body is large, so that each job has a log entry of its own.</summary>
    private JsonNode JobLine(int number, bool isAccepted)
    {
        var (now, unit) = (_world.History.NowMs / 1000, _world.Timeouts.JobUnitMs / 1000);
        var (timeout, heartbeat) = (SimulatedWorkers.TimeoutUnits * unit, SimulatedWorkers.HeartbeatUnits * unit);
        var limits = Invariant($"\"timeout\":{timeout},\"heartbeat\":{heartbeat}");
        var state = !isAccepted ? Invariant($"\"due_time\":\"{now}\"") : Invariant($$"""
            "due_time":"{{now + SetTask.SeldomSeconds}}","run_sequence":1,"open_runs":[{
            "run_sequence":1,"scheduled_time":"{{now}}","attempt":1,"job":{ {{limits}},"queue":"{{JobQueue}}",
            "secrets":"{{new string('a', 2 * ReportToken.SecretBytes)}}","accept_time":"{{now}}"} }]
            """);

        // A finished task can be removed, and a second import would bring it back. A periodic one stays.
        return JsonNode.Parse(Invariant($$"""
            {"task_id":"{{NewId()}}",{{state}},"task":{"type":1,"format":"{{SetTask.Seldom}}",
            "name":"{{Prefix}}job-{{number}}","queue":"{{JobQueue}}","async":{ {{limits}} },"retry":{"max_attempts":2},
            "alert":false,"callback":{"url":"http://{{SimulatedWorkers.Host}}.test/{{SetTask.Story}}","timeout":5,
            "body":["{{new string('x', 6000)}}"]} } }
            """))!;
    }

    private string TextOf(List<JsonNode> tasks)
    {
        var lines = tasks.Select(static line => line.ToJsonString());
        if (_first is not null)
        {
            var last = _last!.AsObject().Where(static field => field.Value!.GetValueKind() == JsonValueKind.Number)
                .ToDictionary(static field => field.Key, static _ => 0);
            (last["queues"], last["tasks"]) = (Queues.Length, tasks.Count);
            var counts = string.Concat(last.Select(static count => Invariant($",\"{count.Key}\":{count.Value}")));
            lines =
            [
                _first.ToJsonString(), .. Queues.Select(static queue => $"{{\"queue\":{queue}}}"), .. lines,
                $"{{\"end\":true{counts}}}",
            ];
        }

        return string.Concat(lines.Select(static line => line + "\n"));
    }
}

/// <summary>A task in the file of an import.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Its name.</param>
/// <param name="After">The name of its predecessor; null for none.</param>
internal sealed record ImportedTask(TaskId Id, string Name, string? After);
