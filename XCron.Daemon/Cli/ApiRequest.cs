using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Daemon.Cli;

/// <summary>A call of the API that can be sent to one node after another.</summary>
/// <param name="Call">The name of the call, such as listTasks.</param>
internal sealed record ApiRequest(string Call)
{
    /// <summary>Longer than the default request_timeout, after which a node says that it has no leader.</summary>
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(15);

    /// <summary>A change of many tasks takes many writes.</summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromMinutes(2);

    /// <summary>The parameters of the query. Those with the value null are left out.</summary>
    public IReadOnlyList<(string Name, string? Value)> Query { get; init; } = [];

    /// <summary>Reads the whole body of a POST in pieces, once for each node that is tried. Null for a GET.</summary>
    public Func<IAsyncEnumerable<ReadOnlyMemory<byte>>>? Body { get; init; }

    /// <summary>Whether the pieces of the body are compressed.</summary>
    public bool IsGzip { get; init; }

    /// <summary>Whether it may go to another node although the first one may have carried it out.</summary>
    public bool IsRepeatable { get; init; }

    /// <summary>Whether it changes nothing although it is a POST.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>Whether the caller decides which warnings of the response are shown.</summary>
    public bool IsQuiet { get; init; }

    /// <summary>
    /// How long to wait for one node after the last piece of the body. For a stream, it ends at the headers.
    /// </summary>
    public TimeSpan Timeout { get; init; } = WriteTimeout;

    /// <summary>Null for a short call. For a long one, how many tasks it will go through, or 0 if unknown.</summary>
    public long? Tasks { get; init; }

    /// <summary>How a person finds out whether this change was made.</summary>
    public string HowToCheck => Call switch
    {
        "apply" => "Run the same command with --dry-run. It shows no changes if they were made.",
        "changeTasks" or "import" => "Run the same command with --dry-run. It shows what is left to do.",
        "runTask" or "retryRun" or "cancelRun" => "\"xcron runs TASK\" shows the runs.",
        "drainPeer" or "removePeer" or "transferLeader" => "\"xcron node list\" shows the nodes.",
        "setQueue" => "\"xcron queue list\" shows the queues.",
        "setCalendar" or "deleteCalendar" => "\"xcron calendar show NAME\" shows the calendar.",
        _ => "\"xcron get TASK\" shows the task.",
    };

    public string PathAndQuery =>
        $"/xcron/{Call}?{string.Join('&', Query.Where(pair => pair.Value is not null).Select(Encode))}".TrimEnd('?');

    public static ApiRequest Get(string call, params IReadOnlyList<(string Name, string? Value)> query) =>
        new(call) { Query = query, IsRepeatable = true, Timeout = ReadTimeout };

    public static ApiRequest Post(string call, JsonObject body, bool isRepeatable) =>
        Post(call, Encoding.UTF8.GetBytes(body.ToJsonString()), isRepeatable) with
        {
            IsDryRun = body["dry_run"]?.GetValueKind() == JsonValueKind.True,
        };

    public static ApiRequest Post(string call, ReadOnlyMemory<byte> body, bool isRepeatable) => new(call)
    {
        Body = () => new[] { body }.ToAsyncEnumerable(),
        IsRepeatable = isRepeatable,
    };

    /// <summary>The same POST with a note.</summary>
    public ApiRequest With(string note) => Call == "import"
        ? this with { Query = [.. Query, ("note", note)] }
        : With("note", JsonValue.Create(note).ToJsonString());

    /// <summary>Adds a field, whose JSON stays as it is, to a body that has a field already.</summary>
    public ApiRequest With(string field, string json)
    {
        // It becomes the first field: {"note":"...", replaces the opening brace of the body.
        ReadOnlyMemory<byte> start = Encoding.UTF8.GetBytes($"{{\"{field}\":{json},");
        return this with
        {
            Body = () => Body!().Select(static (piece, index) => index == 0 ? piece[1..] : piece).Prepend(start),
        };
    }

    private static string Encode((string Name, string? Value) pair) =>
        $"{pair.Name}={Uri.EscapeDataString(pair.Value!)}";
}

/// <summary>The data of a successful response.</summary>
/// <param name="Data">As a record of this version.</param>
/// <param name="Json">As the node wrote it, for --json.</param>
internal sealed record ApiReply<TData>(TData Data, JsonElement Json);
