namespace XCron.Client;

/// <summary>A task to schedule: its name, its time and its callback. Immutable.</summary>
public sealed class XCronTask
{
    internal const string ManualSchedule = "@manual";

    private XCronTask(string name, string path, object? body, XCronTaskOptions? options)
    {
        ArgumentNullException.ThrowIfNull(path);
        (Name, Path, Body, Options) = (name, path, body, options ?? new XCronTaskOptions());
        if (body is not null && Options.Text is not null)
            throw new ArgumentException($"Task {name} has a body and a Text; must have only one.", nameof(body));
    }

    /// <summary>Identifies the task in all calls.</summary>
    public string Name { get; }

    /// <summary>Only for a task from <see cref="At"/>.</summary>
    public DateTimeOffset? Time { get; private init; }

    /// <summary>Only for a task from <see cref="After"/>.</summary>
    public TimeSpan? Delay { get; private init; }

    /// <summary>Only for a task from <see cref="Cron"/> or <see cref="Manual"/>.</summary>
    public string? Schedule { get; private init; }

    /// <summary>A path in this application, an absolute URL, or the name of a job.</summary>
    public string Path { get; }

    /// <summary>The object that was given, before it is serialized.</summary>
    public object? Body { get; }

    /// <summary>Never null.</summary>
    public XCronTaskOptions Options { get; }

    /// <summary>With a delay, a second replace would start the delay again, and could cause a second run.</summary>
    internal bool IsRepeatable => Delay is null || !Options.Replace;

    /// <summary>A task that runs once, at the given time, rounded up to a full second.</summary>
    /// <inheritdoc cref="IXCronClient.ScheduleAtAsync" path="/param"/>
    public static XCronTask At(
        string name, DateTimeOffset at, string path, object? body = null, XCronTaskOptions? options = null) =>
        new(name, path, body, options) { Time = at };

    /// <summary>A task that runs once, after a delay. Zero means now.</summary>
    public static XCronTask After(
        string name, TimeSpan delay, string path, object? body = null, XCronTaskOptions? options = null)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        return new(name, path, body, options) { Delay = delay };
    }

    /// <summary>A periodic task.</summary>
    /// <inheritdoc cref="IXCronClient.ScheduleCronAsync" path="/param"/>
    public static XCronTask Cron(
        string name, string cron, string path, object? body = null, XCronTaskOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(cron);
        return new(name, path, body, options) { Schedule = cron };
    }

    /// <summary>A task without due times. It runs when it is started, and can have followers.</summary>
    public static XCronTask Manual(string name, string path, object? body = null, XCronTaskOptions? options = null) =>
        Cron(name, ManualSchedule, path, body, options);

    internal static bool IsOfName(char character) =>
        char.IsAsciiLetterOrDigit(character) || "._:/-".Contains(character);

    internal static bool IsName(string text) => text is { Length: > 0 and <= 128 } && text.All(IsOfName);

    internal static bool IsPathOrUrl(string text) =>
        text.StartsWith('/') || text.Contains("://", StringComparison.Ordinal);

    internal XCronTask With(string path, XCronTaskOptions options) =>
        new(Name, path, Body, options) { Time = Time, Delay = Delay, Schedule = Schedule };
}

/// <summary>The result of scheduling one task.</summary>
public sealed record XCronScheduled
{
    /// <summary>The name of the task.</summary>
    public required string Name { get; init; }

    /// <summary>Null only if there is an <see cref="Error"/>.</summary>
    public string? TaskId { get; init; }

    /// <summary>Whether the same task was already there. If it has finished, nothing will run.</summary>
    public bool IsExisting { get; init; }

    /// <summary>Whether a different task with this name was updated or replaced.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>Why the task may not do what you expect. The client also logs them.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Only from <see cref="IXCronClient.ScheduleManyAsync"/>: why this task was refused.</summary>
    public XCronException? Error { get; init; }
}
