using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;

namespace XCron.Daemon.Cli.Backups;

/// <summary>
/// Some tasks of a backup or an export, with their chains, their failed runs, and the queues and calendars that they
/// need. The other lines are sent as empty ones, so that the node's errors have the numbers of the file.
/// </summary>
internal sealed class BackupPart
{
    private const int PieceBytes = 256 * 1024;

    // The ids of the tasks in this part.
    private readonly HashSet<string> _tasks = new(StringComparer.Ordinal);

    // The queues and calendars that they use. Key is the kind of line, such as "queue".
    private readonly HashSet<(string Key, string? Name)> _needed = [];

    /// <summary>The tasks that were not asked for, but are linked to a task that was.</summary>
    public List<string> Relatives { get; } = [];

    /// <summary>The line numbers of the tasks that were asked for by name or id.</summary>
    public HashSet<long> Named { get; } = [];

    /// <summary>The line numbers of all tasks that were asked for, also by the prefix.</summary>
    public HashSet<long> Asked { get; } = [];

    /// <param name="prefix">Takes the names that begin with this. Null for none.</param>
    /// <param name="names">Takes these names or ids too.</param>
    /// <param name="followsNeeds">Whether the option <c>needs</c> makes tasks relatives, as a chain does.</param>
    /// <exception cref="InvalidDataException">The file is damaged, or lacks a task.</exception>
    public static async Task<BackupPart> FindAsync(
        IAsyncEnumerable<LineReader.Line> lines, string? prefix, string[] names, bool followsNeeds)
    {
        var part = new BackupPart();
        var missing = names.ToHashSet(StringComparer.Ordinal);
        var possibleRelatives = new List<TaskLine>();
        var toVisit = new Queue<TaskLine>();
        await foreach (var line in lines)
        {
            if (part.Examine(line) is not { } task)
                continue;
            var mayHaveRelatives = task.IsInChain || (followsNeeds && task.IsPeriodic);
            if (mayHaveRelatives)
                possibleRelatives.Add(task);
            var isNamedByName = missing.Remove(task.Name);
            var isNamedById = missing.Remove(task.Id);
            if (isNamedByName || isNamedById)
                part.Named.Add(line.Number);
            else if (prefix is null || !task.Name.StartsWith(prefix, StringComparison.Ordinal))
                continue;
            part.Asked.Add(line.Number);
            part.Add(task);
            if (mayHaveRelatives)
                toVisit.Enqueue(task);
        }

        if (missing.Count > 0 || part._tasks.Count == 0)
        {
            throw new InvalidDataException(missing.Count > 0
                ? $"it has no task \"{names.First(missing.Contains)}\""
                : $"it has no task whose name begins with \"{prefix}\"");
        }

        // Add the relatives in both directions, and then theirs. A task is "earlier" than those that run after it or
        // need it.
        var byName = possibleRelatives.ToLookup(static task => task.Name);
        var byEarlier = possibleRelatives.SelectMany(EarlierOf, static (task, name) => (task, name))
            .ToLookup(static link => link.name, static link => link.task);
        while (toVisit.TryDequeue(out var task))
        {
            foreach (var relative in byEarlier[task.Name].Concat(EarlierOf(task).SelectMany(name => byName[name])))
            {
                if (!part.Add(relative))
                    continue;
                part.Relatives.Add(relative.Name is "" ? relative.Id : relative.Name);
                toVisit.Enqueue(relative);
            }
        }

        return part;

        IEnumerable<string> EarlierOf(TaskLine task) =>
            (followsNeeds ? task.Needs : []).Append(task.After).OfType<string>();
    }

    /// <summary>The file with only this part. Its last line counts what is left.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(IAsyncEnumerable<LineReader.Line> lines)
    {
        using var piece = new MemoryStream();
        var number = 1L;
        var dropped = new Dictionary<string, long>(StringComparer.Ordinal);
        await foreach (var line in lines)
        {
            var key = BackupLines.KeyOf(line.Bytes.Span);

            // Write line breaks until this line has the same number as in the file.
            for (; number < line.Number; number++)
                piece.WriteByte((byte)'\n');
            if (IsInPart(line, key))
            {
                var kept = key == BackupLines.LastKey ? Recount(line, dropped) : line.Bytes;
                piece.Write(kept.Span);
                number += kept.Span.Count((byte)'\n');
            }
            else
            {
                // The last line counts each kind under its plural, such as "tasks".
                dropped[$"{key}s"] = dropped.GetValueOrDefault($"{key}s") + 1;
            }

            if (piece.Length < PieceBytes)
                continue;
            yield return piece.ToArray();
            piece.SetLength(0);
        }

        yield return piece.ToArray();
    }

    /// <summary>Only the dropped lines are subtracted, so the node still notices if the file has lost one.</summary>
    private static byte[] Recount(LineReader.Line last, Dictionary<string, long> dropped)
    {
        using var json = BackupFile.Parse(last);
        var counts = JsonObject.Create(json.RootElement)!;
        foreach (var (kind, count) in dropped)
        {
            if (counts[kind] is JsonValue value && value.TryGetValue(out long written))
                counts[kind] = written - count;
        }

        dropped.Clear();
        return Encoding.UTF8.GetBytes(counts.ToJsonString());
    }

    /// <summary>The value at a path as a text. Empty if there is none.</summary>
    private static string TextAt(JsonElement json, params ReadOnlySpan<string> path)
    {
        foreach (var name in path)
            json = json.ValueKind == JsonValueKind.Object && json.TryGetProperty(name, out var inner) ? inner : default;
        return json.ToString();
    }

    /// <summary>
    /// Returns null if the line is no task. It is read all the same, because damage must be found now, and not while
    /// the part is being sent.
    /// </summary>
    private TaskLine? Examine(LineReader.Line line)
    {
        var key = BackupLines.KeyOf(line.Bytes.Span);
        try
        {
            if (key == BackupLines.TaskKey)
                return TaskLine.Of(line);
            if (key == BackupLines.LastKey)
                Recount(line, dropped: new() { [BackupLines.TaskCount] = 0 });
            else
                IsInPart(line, key);
            return null;
        }
        catch (Exception damaged) when (damaged is InvalidOperationException or ArgumentException)
        {
            // JsonDocument finds invalid text, a wrong type and a repeated name only when they are read.
            throw new InvalidDataException($"it is damaged in line {line.Number}");
        }
    }

    private bool Add(TaskLine task)
    {
        _needed.UnionWith(task.Queues.Select(static queue => (BackupLines.QueueKey, (string?)queue)));
        _needed.Add((BackupLines.CalendarKey, task.Calendar));
        return _tasks.Add(task.Id);
    }

    private bool IsInPart(LineReader.Line line, string key)
    {
        using var json = BackupFile.Parse(line);
        return key switch
        {
            BackupLines.ChangeKey => false, // the journal is restored only with the whole file
            BackupLines.TaskKey or BackupLines.FailureKey => _tasks.Contains(TextAt(json.RootElement, "task_id")),
            BackupLines.QueueKey or BackupLines.CalendarKey =>
                _needed.Contains((key, TextAt(json.RootElement, key, "name"))),
            _ => true,
        };
    }

    /// <summary>What the line of a task says about the lines that it needs.</summary>
    private sealed record TaskLine(string Id, string Name, string? After, string Calendar, string[] Queues)
    {
        public bool IsInChain { get; private init; }

        public bool IsPeriodic { get; private init; }

        public string[] Needs { get; private init; } = [];

        public static TaskLine Of(LineReader.Line line)
        {
            using var json = BackupFile.Parse(line);
            var root = json.RootElement;
            var format = TextAt(root, "task", "format").Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            var isFollower = format.Length >= 2 && format[0].Equals("@after", StringComparison.OrdinalIgnoreCase);
            var after = isFollower ? format[1] : null;

            // A long job keeps its slot in the queue that its task had when it began.
            var jobs = TextAt(root, "open_runs") is ['[', ..]
                ? root.GetProperty("open_runs").EnumerateArray().Select(static run => TextAt(run, "job", "queue"))
                : [];
            return new TaskLine(
                TextAt(root, "task_id"), TextAt(root, "task", "name"), after, TextAt(root, "task", "calendar"),
                [TextAt(root, "task", "queue"), .. jobs])
            {
                IsInChain = after is not null || TextAt(root, "has_followers") == bool.TrueString,
                IsPeriodic = TextAt(root, "task", "type") != "2", // type 2 is one-time
                Needs = root.TryGetProperty("task", out var task) && TextAt(task, "needs") is ['[', ..]
                    ? [.. task.GetProperty("needs").EnumerateArray().Select(static name => name.ToString())]
                    : [],
            };
        }
    }
}
