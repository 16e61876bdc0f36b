using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Finds the task or the run that an argument names.</summary>
internal static partial class TaskLookup
{
    /// <summary>The name of every argument that takes a task. The shell completes such arguments.</summary>
    public const string ArgumentName = "TASK";

    private const int MaxSearchChars = 200;

    public static Argument<string> Argument(string description, bool isOptional = false) => new(ArgumentName)
    {
        Description = description,
        Arity = isOptional ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
    };

    /// <summary>By its id, or else by its name, because a name can be a number too.</summary>
    public static async Task<ApiReply<TaskResponse>> FindTaskAsync(this ApiClient api, string text) =>
        await api.FindIfAnyAsync(text) ?? throw await NotFoundAsync(api, text);

    public static async Task<ApiReply<TaskResponse>?> FindIfAnyAsync(this ApiClient api, string text) =>
        await api.FindByIdAsync(text) ?? (IsName(text) ? await FindAsync(api, "name", text) : null);

    /// <summary>Also takes the id of a run. The run is null if the text names a task.</summary>
    public static async Task<(ApiReply<TaskResponse> Task, ApiReply<TaskRunResponse>? Run)> FindTaskOrRunAsync(
        this ApiClient api, string text)
    {
        // The id of a run begins with that of its task: "17-42" gives "17". Any other text gives "", which finds none.
        var taskId = RunId().Match(text).Groups[1].Value;
        if (await api.FindByIdAsync(taskId) is not { } task)
            return (await api.FindTaskAsync(text), null);
        return (task, await api.FindRunAsync(task.Data.TaskId, text)
            ?? throw new NotFoundException($"{task.Data.Label} has no run {text}, or has forgotten it")
            {
                Rows = await api.ReadHistoryAsync(text),
            });
    }

    public static async Task<ApiReply<TaskResponse>?> FindByIdAsync(this ApiClient api, string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id) && id > 0
            ? await FindAsync(api, "task_id", text)
            : null;

    /// <summary>Give the scheduled time of the run if it is known, so that no other runs are read.</summary>
    public static async Task<ApiReply<TaskRunResponse>?> FindRunAsync(
        this ApiClient api, string taskId, string runId, Moment? scheduled = null) =>
        await api.RunsOfAsync(taskId, scheduled).FirstOrDefaultAsync(run => run.Data.RunId == runId)
        ?? await api.RunsOfAsync(taskId, scheduled, "failed").FirstOrDefaultAsync(run => run.Data.RunId == runId);

    /// <summary>The runs that a task remembers, the open ones first, and then from new to old.</summary>
    /// <remarks>With the status failed, the list also has runs that the history has dropped.</remarks>
    public static IAsyncEnumerable<ApiReply<TaskRunResponse>> RunsOfAsync(
        this ApiClient api, string taskId, Moment? scheduled = null, string? status = null) =>
        api.ListRuns(
        [
            ("task_id", taskId),
            ("status", status),
            ("since", scheduled is { } since ? UnixTime.Format(since.UnixMs) : null),
            ("until", scheduled is { } until ? UnixTime.Format(until.UnixMs + 1) : null),
        ]).ReadAsync();

    /// <summary>The names of tasks that match a filter, as far as a node finds them within 0.1 s.</summary>
    public static async Task<string[]> NamesAsync(
        this ApiClient api, string filter, string value, TimeSpan? timeout = null, string? type = null)
    {
        var request = ApiRequest.Get(
            "listTasks",
            (filter, value.Length > 0 ? value : null),
            ("type", type),
            ("order", "name"),
            ("limit", "1000"),
            ("partial", "true"),
            ("consistency", "stale"));
        var reply = await api.SendAsync<TaskListResponse>(request with { Timeout = timeout ?? request.Timeout });
        return [.. reply.Data.Tasks.Select(task => task.Text("name")).OfType<string>()];
    }

    /// <summary>The parameter of listHistory for the text. A name can look like an id.</summary>
    public static async Task<string> FindHistoryKeyAsync(this ApiClient api, string text) =>
        HistoryIdOf(text) is { } key && await api.ListHistory([(key, text)], limit: 1).ReadAsync().AnyAsync()
            ? key
            : "name";

    /// <summary>Up to five names in the history that have the text as whole words.</summary>
    public static async Task<string[]> FindPastNamesAsync(this ApiClient api, string text)
    {
        const int MaxRows = 1000;
        const int MaxNames = 5;
        var whole = AsWords(text);
        return await api.ListHistory([("q", text)], MaxRows).ReadAsync().Select(static row => row.Data.Name ?? "")
            .Where(name => AsWords(name).Contains(whole, StringComparison.OrdinalIgnoreCase))
            .Distinct().Take(MaxNames).ToArrayAsync();

        static string AsWords(string name) =>
            $" {string.Concat(name.Select(static sign => char.IsAsciiLetterOrDigit(sign) ? sign : ' ')).Trim()} ";
    }

    private static string? HistoryIdOf(string text)
    {
        if (!long.TryParse(text.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            return null;
        if (RunId().IsMatch(text))
            return "run_id";
        return text.All(char.IsAsciiDigit) ? "task_id" : null;
    }

    /// <summary>The latest rows. There are none if the history cannot answer.</summary>
    private static async Task<PastRunResponse[]> ReadHistoryAsync(this ApiClient api, string text)
    {
        const int MaxRows = 10;
        try
        {
            var rows = api.ListHistory([(await api.FindHistoryKeyAsync(text), text)], MaxRows);
            return await rows.ReadAsync().Select(static row => row.Data).ToArrayAsync();
        }
        catch (ApiException)
        {
            return [];
        }
    }

    private static bool IsName(string text) => Names.IsName(Encoding.UTF8.GetBytes(text));

    private static async Task<ApiReply<TaskResponse>?> FindAsync(ApiClient api, string key, string value)
    {
        try
        {
            return await api.SendAsync<TaskResponse>(ApiRequest.Get("queryTask", (key, value)));
        }
        catch (ApiException error) when (error.Code == ApiCode.NoSuchTask)
        {
            return null;
        }
    }

    /// <summary>The text may be a deleted task, a title, a part of a name, or a misspelt name.</summary>
    private static async Task<CommandException> NotFoundAsync(ApiClient api, string text)
    {
        var message = $"there is no task \"{text}\"";
        var key = HistoryIdOf(text) == "task_id" ? "task_id" : "name";
        var journal = IsName(text) ? await api.TryReadAsync<JournalResponse>("listChanges", (key, text)) : null;
        var history = IsName(text) ? await api.ReadHistoryAsync(text) : [];
        if (journal?.Changes.FirstOrDefault(static one => one.Kind == "task") is { Action: "delete" } deletion)
        {
            var who = Words.Who(deletion.By, deletion.User);
            return new NotFoundException($"{message}; {who} deleted it. See xcron changes {text}")
            {
                Rows = history,
            };
        }

        if (history.Length > 0)
            return new NotFoundException($"{message} any more. See xcron history {text}") { Rows = history };

        if (CommandSuggestions.AdviceForName(text) is { } advice)
            return new CommandException(ExitCode.Failed, $"{message}. {advice}");

        // Suggest the only match of a search, unless it lacks a number of the text: order/17 does not mean order/170.
        if (text.Length is > 0 and <= MaxSearchChars && await api.NamesAsync("q", text) is [var only]
            && Mistakes.HasNumbersOf(text, only))
            return new CommandException(ExitCode.Failed, Mistakes.Ask(message, only));

        // Suggest only periodic tasks (type 1). A one-time task with a similar name is most likely another customer's.
        var names = IsName(text) ? await api.NamesAsync("name_prefix", text[..1], type: "1") : [];
        return new CommandException(ExitCode.Failed, Mistakes.Suggest(message, text, names));
    }

    [GeneratedRegex("^([0-9]+)-[0-9]+$")]
    private static partial Regex RunId();
}

/// <summary>A task or a run is not there, but may have been.</summary>
internal sealed class NotFoundException(string message) : CommandException(ExitCode.Failed, message)
{
    /// <summary>Its latest rows in the history.</summary>
    public required PastRunResponse[] Rows { get; init; }
}
