using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// The options that create and update share, and their fields in the API. The node checks the values.
/// </summary>
internal static partial class TaskOptions
{
    private static readonly SearchValues<char> PeriodicSigns = SearchValues.Create("@*?(=;");

    private static readonly Option<string> Body =
        Options.Text("--body", "JSON", "The body. @FILE reads a file, and - standard input. Default: {}");

    private static readonly Option<string> Text = Options.Text("--text", "TEXT", "A body that is not JSON");
    private static readonly Option<string> Method = Options.Text("--method", "METHOD", "Such as GET. Default: POST");

    private static readonly Option<string[]> Header =
        new("--header") { HelpName = "NAME:VALUE", Description = "A further header. Can be repeated" };

    private static readonly Option<string> Timeout =
        Options.Text("--timeout", "DURATION", "For one attempt. Default: 2m, or 10m for a periodic task");

    private static readonly Option<string> Attempts =
        Options.Text("--attempts", "N", "How often a run is tried, in place of --retry-for");

    private static readonly Option<string> RetryFor =
        Options.Text("--retry-for", "DURATION", "Keep trying this long. Default: 24h, or 1h if it is periodic");

    public static readonly Option<string> Timezone = Options.Text(
        "--timezone", "ZONE", "Such as Asia/Shanghai. Default: the node's for cron, and yours for a time");

    public static readonly Option<string> Calendar = Options.Text("--calendar", "NAME", "Run only on working days");

    public static readonly Option<string> DayOff =
        Options.OneOf("--day-off", "RULE", "For runs on a day off:", "skip", "next", "previous");

    private static readonly Option<string> DoneWithin =
        Options.Text("--done-within", "DURATION", "Alert if a run has not succeeded this long after its time");

    private static readonly Option<bool> InOrder =
        Options.Switch("--in-order", "With --done-within: send every run, oldest first");

    private static readonly Option<string> Queue = Options.Text("--queue", "NAME", "The queue whose limits apply");
    private static readonly Option<string> Title = Options.Text("--title", "TEXT", "A name for people");

    public static Option[] All =>
    [
        Body, Text, OwnBody.FileOfText, Method, Header, Timeout, Attempts, RetryFor, Timezone, Calendar, DayOff,
        DoneWithin, InOrder, Queue, Title,
    ];

    /// <summary>If the node refuses the field of an option, this names the options in place of the fields.</summary>
    /// <param name="schedule">The name of the argument or option for the schedule.</param>
    /// <param name="url">The same for the URL.</param>
    public static async Task<int> ExplainAsync(string schedule, string url, Func<Task<int>> run)
    {
        try
        {
            return await run();
        }
        catch (ApiException error) when (error.Envelope is { Field: { } field, FormMessage: { } marked }
            && OptionOf(field) is not null)
        {
            var message = Wording.WithLabels(marked, path => OptionOf(path) ?? path);
            throw new ApiException(error.Envelope with { Message = message });
        }

        string? OptionOf(string field) => field switch
        {
            "name" => "NAME",
            "format" => schedule,
            "callback.url" => url,
            _ => All.FirstOrDefault(option => FieldOf(option.Name) == field)?.Name,
        };
    }

    /// <summary>
    /// The path of the field that an option sets: --timeout gives callback.timeout, and --done-within gives
    /// done_within. It also reads the values of --unset, so a path such as callback.headers.X-Team stays as it is.
    /// </summary>
    public static string FieldOf(string option) => option.TrimStart('-').Replace('-', '_') switch
    {
        "header" or "headers" => "callback.headers",
        "attempts" => "retry.max_attempts",
        "retry_for" => "retry.for",
        ("body" or "text" or "method" or "timeout") and var name => $"callback.{name}",
        var name => option.Contains('.') ? option : name,
    };

    /// <summary>The fields of the options that were given, except the body.</summary>
    public static JsonObject FieldsOf(Invocation cli, string? url) => Given(
        ("title", cli.Get(Title)),
        ("timezone", cli.Get(Timezone)),
        ("calendar", cli.Get(Calendar)),
        ("day_off", cli.Get(DayOff)),
        ("done_within", cli.Get(DoneWithin)),
        ("in_order", cli.Get(InOrder) ? true : null),
        ("retry", RetryOf(cli)),
        ("queue", cli.Get(Queue)),
        ("callback", Given(
            ("url", url), ("method", cli.Get(Method)), ("timeout", cli.Get(Timeout)), ("headers", HeadersOf(cli)))));

    public static Task<OwnBody?> ReadBodyAsync(Invocation cli) => OwnBody.ReadAsync(cli, Body, Text);

    /// <summary>The JSON of the request. The body stays as it was written.</summary>
    public static string ToRequest(JsonObject fields, OwnBody? body)
    {
        // The texts are joined by hand, because a JSON writer could change the bytes of the body. [..^1] removes a
        // closing brace, so that one more field can follow. A callback without fields is left out.
        var others = fields.DeepClone().AsObject();
        var callback = others["callback"]?.ToJsonString() ?? "null";
        others.Remove("callback");
        if (body is not null)
        {
            // For example, {"url":"U"} becomes {"url":"U","body":BODY}.
            callback = $"{callback[..^1]}{(callback == "{}" ? "" : ",")}\"{body.Field}\":{body.Json}}}";
        }

        return callback == "{}" ? others.ToJsonString() : $"{others.ToJsonString()[..^1]},\"callback\":{callback}}}";
    }

    /// <summary>
    /// Returns the fields type (1 is periodic, 2 is one-time) and format. For an invalid schedule it guesses the type,
    /// so that the node's error fits.
    /// </summary>
    /// <param name="name">The name of the argument or option.</param>
    public static (int Type, string Format) ReadSchedule(Invocation cli, string name, string schedule)
    {
        var time = TimeParser.Parse(Encoding.UTF8.GetBytes(schedule), cli.Times.Now.UnixMs);
        if (time.Form == TimeForm.LocalDate && cli.Get(Timezone) is null)
        {
            return (2, cli.Times.Find(time.UnixMs).ToApi() ?? throw CommandException.Usage(
                $"{name} is a local time, but {cli.Times.Problem}. Correct TZ, or add --timezone"));
        }

        if (time.Form != TimeForm.None)
            return (2, schedule);
        if (schedule.AsSpan().ContainsAny(PeriodicSigns))
            return (1, schedule);
        if (InWords().IsMatch(schedule))
            throw RefuseWords(name, schedule);

        // What is left is a cron expression of numbers only, such as "0 1 1 1 1", or a faulty time.
        var fields = schedule.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length;
        return (fields > 3 && !schedule.Contains(':') ? 1 : 2, schedule);
    }

    private static CommandException RefuseWords(string name, string schedule)
    {
        var at = TimeOnly.TryParseExact(
            Clock().Match(schedule).Value, "H:mm", CultureInfo.InvariantCulture, default, out var given)
            ? given
            : new TimeOnly(4, 0);
        return new CommandException(ExitCode.Usage, $"{name} is \"{schedule}\"; must be a cron expression or one time")
        {
            Details =
            [
                $"Every day at {at:HH:mm}: '{at.Minute} {at.Hour} * * *'",
                $"Every Monday at {at:HH:mm}: '{at.Minute} {at.Hour} * * MON'",
                "Every 5 minutes: '@every 5m'",
                $"Once: +30m, or '2030-12-24 {at:HH:mm}'",
            ],
        };
    }

    private static JsonObject? RetryOf(Invocation cli) => (cli.Get(Attempts), cli.Get(RetryFor)) switch
    {
        (null, null) => null,
        (not null, not null) => throw CommandException.Usage("use --attempts or --retry-for, but not both"),
        var (attempts, time) => Given(("max_attempts", attempts), ("for", time)),
    };

    private static JsonObject? HeadersOf(Invocation cli)
    {
        var headers = new JsonObject();
        foreach (var header in cli.Get(Header) ?? [])
        {
            // The value may be a secret, so no error quotes it.
            if (header.Split(':', 2, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } name, var value])
                throw CommandException.Usage("--header must be NAME:VALUE");
            if (!headers.TryAdd(name, value))
                throw CommandException.Usage($"--header names {name} twice");
        }

        return headers.Count > 0 ? headers : null;
    }

    private static JsonObject Given(params IEnumerable<(string Name, JsonNode? Value)> fields) => new(
        fields.Where(static field => field.Value is not null)
            .Select(static field => KeyValuePair.Create(field.Name, field.Value)));

    /// <summary>
    /// Matches a text that begins with a letter, such as "daily at 4:00", and a bare time of day, such as "4:00". An
    /// ISO duration, such as PT45S, does not match.
    /// </summary>
    [GeneratedRegex(@"^\s*(?![Pp][Tt0-9])\p{L}|^[0-9]{1,2}:[0-9]{2}$")]
    private static partial Regex InWords();

    [GeneratedRegex(@"[0-9]{1,2}:[0-9]{2}(?!\s*[AaPp][Mm])")]
    private static partial Regex Clock();
}
