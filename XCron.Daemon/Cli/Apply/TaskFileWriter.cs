using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Cli.Apply;

/// <summary>
/// xcron list --toml: writes tasks as a file for apply, with their queues and calendars. Each field has a line of its
/// own, so that diffs in git are small. Whatever the file cannot say is named in a warning.
/// </summary>
/// <remarks>
/// The top of the file depends on all tasks, so their callbacks and then their texts wait in a <see cref="Spool"/>.
/// </remarks>
internal sealed class TaskFileWriter(Invocation cli, bool withSecrets) : IDisposable
{
    private const int DatesInLine = 5;

    /// <summary>A page is in memory several times over, and each of its tasks can have a large body.</summary>
    private const int PageTasks = 25;

    /// <summary>Any other header can be a secret.</summary>
    private static readonly HashSet<string> PublicHeaders = new(StringComparer.OrdinalIgnoreCase)
    {
        "Accept", "Accept-Charset", "Accept-Encoding", "Accept-Language", "Cache-Control", "Content-Language",
        "Content-Type", "User-Agent",
    };

    private static readonly HashSet<(string Path, string Json)> Defaults = ReadDefaults();

    // It has room for the callbacks and the text of a file that apply takes, so such a file needs no disk.
    private readonly Spool _spool = new(maxMemoryBytes: 2 * ApplyFile.MaxBytes);
    private readonly Dictionary<string, Func<ReadOnlyMemory<byte>>> _callbacks = [];

    // The text below the head is that of the pieces, followed by the items that are in no piece yet.
    private readonly List<Func<ReadOnlyMemory<byte>>> _pieces = [];
    private readonly StringBuilder _items = new();

    // Tasks that share a secret share its variable.
    private readonly OrderedDictionary<(string Header, string Value), (string Name, string FirstTask)> _variables = [];
    private readonly HashSet<string> _variableNames = [];

    private long _pieceBytes;
    private bool _arePiecesAscii = true;

    /// <param name="filters">The filters of listTasks.</param>
    public async Task WriteAsync(List<(string Name, string? Value)> filters)
    {
        // In the API, type 1 is periodic, and type 2 is one-time.
        if (filters.Contains(("type", "2")))
            throw CommandException.Usage("apply takes only periodic tasks; leave out --type once");
        var listed = await ListPeriodicAsync(filters);
        TaskResponse[] named = [.. listed.Where(IsNamed).OrderBy(static task => task.Label, StringComparer.Ordinal)];
        var set = SetOf(named);
        var tasks = await new ListedTasks(cli).ChooseAsync(named);
        await AddCalendarsAsync(UsedBy(tasks, "calendar"));
        await AddQueuesAsync(UsedBy(tasks, "queue"));
        var pausedByFile = await FindPausedByFileAsync(tasks);
        foreach (var task in tasks)
        {
            cli.Interrupt.ThrowIfCancellationRequested();
            AddTask(task, pausedByFile.Contains(task.TaskId));
            EndPiece();
        }

        var head = Head(set, tasks);
        if (!_arePiecesAscii || !Ascii.IsValid(head))
            head = EncodingCheck.Line + head;
        cli.Terminal.WriteRaw(Encoding.UTF8.GetBytes(head));
        foreach (var read in _pieces)
            cli.Terminal.WriteRaw(read().Span);

        var oneTime = cli.Api.ListTasks([.. filters, ("type", "2")], limit: 1);
        if (!filters.Contains(("type", "1")) && await oneTime.ReadAsync().AnyAsync(cli.Interrupt))
            cli.Terminal.Warn("apply takes only periodic tasks, so the file lacks the one-time tasks");
        ListedTasks.Warn(cli, "apply needs a name, so the file lacks these tasks", listed.Where(one => !IsNamed(one)));
        ListedTasks.Warn(
            cli,
            "the file does not say that these tasks are paused",
            tasks.Where(task => task.Paused && !pausedByFile.Contains(task.TaskId)));
        if (FindExceededLimit(head, tasks.Length) is { } limit)
            cli.Terminal.Warn($"{limit}; write several files with --prefix");
        if (_variables.Count > 0)
        {
            cli.Terminal.Warn(
                "before you apply the file, set the variables that are listed at its top"
                + (withSecrets ? "; your key may not read headers" : ", or use --secrets to write the values"));
        }
    }

    public void Dispose() => _spool.Dispose();

    private static bool IsNamed(TaskResponse task) => task.Options.ContainsKey("name");

    private static HashSet<string?> UsedBy(TaskResponse[] tasks, string option) =>
        [.. tasks.Select(task => task.Text(option)).OfType<string>()];

    /// <summary>
    /// A new set is named after the tasks, so that the files of two teams do not prune each other. For pay/export and
    /// pay/settle, it is pay/tasks. The tasks must be sorted by name.
    /// </summary>
    private static string SetOf(TaskResponse[] tasks)
    {
        var sets = UsedBy(tasks, "set");
        if (sets.Count > 1)
        {
            throw CommandException.Usage(
                $"a file has one set, but these tasks are in {string.Join(", ", sets.Order(StringComparer.Ordinal))}; "
                + "choose one with --set");
        }

        var (first, last) = tasks.Length == 0 ? ("", "") : (tasks[0].Label, tasks[^1].Label);
        var common = first[..first.AsSpan().CommonPrefixLength(last)];
        return sets.SingleOrDefault() ?? $"{common[..(common.AsSpan().LastIndexOfAny("/:._-") + 1)]}tasks";
    }

    /// <summary>Whether an apply gives the task this value if the file leaves it out.</summary>
    private static bool IsDefault(TaskResponse task, (string Path, string Json) field)
    {
        if (field.Path == TaskFields.Timeout.Path)
        {
            var isLongJob = task.Options.ContainsKey("async");
            return field.Json == SecondsField.Text(DefaultTimeout.Of(isLongJob, isPeriodic: true));
        }

        // Without max_attempts, the task would get retry.for.
        return field.Path != TaskFields.MaxAttempts.Path && Defaults.Contains(field);
    }

    /// <summary>What a query shows for a task that was given no option.</summary>
    private static HashSet<(string, string)> ReadDefaults()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            TaskJson.WriteOptions(json, new TaskDraft().Encode(), showsSecrets: true);
            json.WriteEndObject();
        }

        var options = JsonElement.Parse(buffer.WrittenSpan).EnumerateObject();
        return
        [
            .. options.SelectMany(static option => Flatten(option.Name, option.Value)).Select(KeyOf),
            (TaskFields.RetryFor.Path, SecondsField.Text(TaskDefaults.PeriodicRetryForMs)),
        ];
    }

    private static (string, string) KeyOf((string Path, JsonElement Value) field) =>
        (field.Path, field.Value.GetRawText());

    private static IEnumerable<(string Path, JsonElement Value)> Flatten(string path, JsonElement value) =>
        value.ValueKind == JsonValueKind.Object && !ApplyFile.IsBody(path)
            ? value.EnumerateObject().SelectMany(field => Flatten($"{path}.{TomlText.Key(field.Name)}", field.Value))
            : [(path, value)];

    /// <summary>Returns the tasks without their callbacks, which go to the spool.</summary>
    private async Task<List<TaskResponse>> ListPeriodicAsync(List<(string, string?)> filters)
    {
        List<TaskResponse> tasks = [];
        var request = ApiRequest.Get("listTasks", [.. filters.Union([("type", "1")])]);
        var listing = new Listing<TaskResponse>(cli.Api, request, "tasks", int.MaxValue) { PageItems = PageTasks };
        await foreach (var (task, _) in listing.ReadAsync())
        {
            _callbacks[task.TaskId] = _spool.Keep(task.Options["callback"].Utf8);
            task.Options.Remove("callback");
            tasks.Add(task);
        }

        return tasks;
    }

    /// <summary>Says why the file is too much for apply, or returns null. It reads the file as apply would.</summary>
    private string? FindExceededLimit(string head, int tasks)
    {
        if (tasks > ApiLimits.MaxApplyTasks)
            return $"apply takes at most {ApiLimits.MaxApplyTasks} tasks";
        if (_pieceBytes > ApplyFile.MaxBytes)
            return $"apply takes a file of at most {ApplyFile.MaxBytes >> 20} MiB";

        var text = head + string.Concat(_pieces.Select(static read => Encoding.UTF8.GetString(read().Span)));
        var values = _variables.ToDictionary(static one => one.Value.Name, static one => one.Key.Value);
        var file = new ApplyFile("", text, values.GetValueOrDefault);
        if (!file.IsReadable)
            return $"apply will refuse the file, which {file.Errors[0].Message}";
        return file.ToRequest().Length > ApiLimits.MaxApplyBytes
            ? $"apply takes at most {ApiLimits.MaxApplyBytes >> 20} MiB of tasks"
            : null;
    }

    /// <summary>
    /// Returns the ids of the tasks that an apply has paused. A file without "paused = true" would resume them. Only
    /// the export shows whether an apply or an operator has paused a task.
    /// </summary>
    private async Task<HashSet<string>> FindPausedByFileAsync(TaskResponse[] tasks)
    {
        HashSet<string> paused =
            [.. tasks.Where(static task => task.Paused && task.Options.ContainsKey("set")).Select(task => task.TaskId)];
        if (paused.Count == 0)
            return paused;
        try
        {
            using var export = new StreamReader(await cli.Api.OpenAsync(ApiRequest.Get("export")));
            HashSet<string> found = [];
            while (paused.Count > 0 && await export.ReadLineAsync(cli.Interrupt) is { } line)
            {
                using var json = JsonDocument.Parse(line, new JsonDocumentOptions { MaxDepth = ResponseJson.MaxDepth });
                var id = json.RootElement.GetProperty("task_id").GetString()!;
                if (paused.Remove(id) && json.RootElement.GetProperty("task").TryGetProperty("paused", out _))
                    found.Add(id);
            }

            return found;
        }
        catch (Exception error) when (error is ApiException or JsonException)
        {
            cli.Terminal.Warn($"check the pauses, because the file resumes tasks that a file paused: {error.Message}");
            return [];
        }
    }

    private string Head(string set, TaskResponse[] tasks)
    {
        List<string> lines = ["# For \"xcron apply\". Before you commit it, look for secrets in URLs and bodies."];
        if (_variables.Count > 0)
            lines.AddRange("#", "# Values of headers come from these variables of the environment:");
        lines.AddRange(_variables.Values.Select(static variable => $"#   {variable.Name}, as in {variable.FirstTask}"));
        lines.AddRange("", $"set = {TomlText.Text(set)}");
        if (tasks.Any(static task => !task.Options.ContainsKey("set")))
            lines.Add("adopt = true  # takes over tasks of no set; remove it after the first apply");
        lines.Add("# prune = true  # deletes the tasks of this set that are not in this file");
        return $"{string.Join('\n', lines)}\n";
    }

    private async Task AddCalendarsAsync(HashSet<string?> names)
    {
        if (names.Count == 0)
            return;

        // A key with a prefix belongs to a team, which cannot change calendars. A copy in its file would differ from
        // the cluster as soon as somebody adds a holiday.
        if ((await cli.Api.SendAsync<WhoAmIResponse>(ApiRequest.Get("whoami"))).Data.Prefix is not null)
        {
            _items.Append("\n# All teams share the calendars, so this file does not define them: ")
                .AppendJoin(", ", names.Order(StringComparer.Ordinal)).Append('\n');
            return;
        }

        var calendars = (await cli.Api.SendAsync<CalendarListResponse>(ApiRequest.Get("listCalendars"))).Data.Calendars;
        foreach (var calendar in calendars.Where(calendar => names.Contains(calendar.Name)))
        {
            Begin("calendars", calendar.Name);
            Add("weekdays", $"[{string.Join(", ", calendar.Weekdays.Select(TomlText.Text))}]");
            Add("through", calendar.Through);
            Add("off", Dates(calendar.Off));
            Add("on", Dates(calendar.On));
        }

        static string? Dates(IEnumerable<string> dates) => dates.Any()
            ? $"[\n{string.Concat(dates.Chunk(DatesInLine).Select(line => $"  {string.Join(", ", line)},\n"))}]"
            : null;
    }

    private async Task AddQueuesAsync(HashSet<string?> names)
    {
        var request = ApiRequest.Get("listQueues");
        var queues = names.Count == 0 ? [] : (await cli.Api.SendAsync<QueueListResponse>(request)).Data.Queues;
        foreach (var queue in queues.Where(queue => names.Contains(queue.Name)))
        {
            Begin("queues", queue.Name);
            Add("max_concurrent", queue.MaxConcurrent?.ToString(CultureInfo.InvariantCulture));
            Add("max_per_second", queue.MaxPerSecond?.ToString(CultureInfo.InvariantCulture));
            if (queue.Paused)
                cli.Terminal.Warn($"the queue {queue.Name} is paused, which the file does not say");
        }
    }

    private void AddTask(TaskResponse task, bool isPaused)
    {
        var name = task.Label;
        Begin("tasks", name);
        Add("title", task.Text("title") is { } title ? TomlText.Text(title) : null);
        Add("format", TomlText.Text(task.Format));
        Add("paused", isPaused ? "true" : null);

        var callback = KeyValuePair.Create("callback", new RawJson(_callbacks[task.TaskId]()));
        var fields =
            from option in task.Options.Append(callback)
            where option.Key is not ("name" or "title" or "set")
            from field in Flatten(option.Key, option.Value.Parse())
            where !IsDefault(task, KeyOf(field))
            select field;
        foreach (var (path, value) in fields)
        {
            Add(path, path.Split('.', 3) switch
            {
                ["callback", "headers", var header] => Header(header, value.GetString()!, name),
                ["start_at" or "end_at"] => TomlText.Time(value, cli.Times),
                ["callback", "expect"] when value.ValueKind == JsonValueKind.String => ExpectedText(path, value),
                _ => ApplyFile.IsBody(path) ? TomlText.Body(value) : TomlText.Value(value),
            });
        }
    }

    /// <summary>
    /// Apply reads a string in expect as JSON if it begins with a brace or a quote. So an expected text that begins
    /// like that is written as a JSON string, with its quotes.
    /// </summary>
    private static string ExpectedText(string path, JsonElement value) =>
        TomlText.Text(ApplyFile.IsEmbeddedJson(path, value.GetString()!) ? value.GetRawText() : value.GetString()!);

    /// <summary>Returns the value of a header as TOML, or a variable such as "${HEADER_X_TOKEN}".</summary>
    /// <param name="header">The name of the header as a key of TOML, which can be in quotes.</param>
    private string Header(string header, string value, string task)
    {
        var isHidden = value == TaskWords.Masked;
        if (!isHidden && (withSecrets || value.Length == 0 || PublicHeaders.Contains(header)))
            return TomlText.Text(value);

        // The node hides the values that the API key may not read. Two hidden values may differ, so each task gets its
        // own variable. The line break keeps the task's name apart from any real value.
        var key = (Header: header.ToUpperInvariant(), Value: isHidden ? $"\n{task}" : value);
        if (!_variables.TryGetValue(key, out var variable))
        {
            var letters = key.Header.Trim('"').Select(static sign => char.IsAsciiLetterOrDigit(sign) ? sign : '_');
            var stem = $"HEADER_{string.Concat(letters)}";
            var name = stem;
            for (var number = 2; !_variableNames.Add(name); number++)
                name = $"{stem}_{number}";
            variable = (name, task);
            _variables[key] = variable;
        }

        return $"\"${{{variable.Name}}}\"";
    }

    private void EndPiece()
    {
        var piece = Encoding.UTF8.GetBytes(_items.ToString());
        _items.Clear();
        _pieces.Add(_spool.Keep(piece));
        _pieceBytes += piece.Length;
        _arePiecesAscii &= Ascii.IsValid(piece);
    }

    private void Begin(string kind, string name) => Add($"\n[[{kind}]]\nname", TomlText.Text(name));

    private void Add(string path, string? value)
    {
        if (value is not null)
            _items.Append(path).Append(" = ").Append(value).Append('\n');
    }
}
