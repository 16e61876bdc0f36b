using System.Diagnostics.CodeAnalysis;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// One row in a list of runs: an open run, an ended run or a future run. It has its own copy of what the list shows of
/// the task, because the task may have been deleted since.
/// </summary>
internal sealed record TaskRun
{
    /// <summary>However little memory a node has, its lists of runs keep this much of a URL.</summary>
    public const int MinKeptCharacters = Family.MaxBytes;

    // The runs of a burst mostly have the same URL. If each had its own string, the garbage collector of every node
    // would have to move all of them.
    private static readonly LastText Urls = new();

    private TaskRun(TaskRecord task, bool isUrlChanged)
        : this(task.Id, task.Definition, task.Queue) => Url = isUrlChanged ? "" : Url;

    private TaskRun(TaskId task, EncodedDefinition definition, TaskQueue? queue = null)
    {
        Task = task;
        Type = TaskType.Unspecified;
        Name = "";
        Url = "";
        Queue = TaskQueue.Default;
        var reader = new WireReader(definition.Bytes);
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case DefinitionTag.Type:
                    Type = (TaskType)(int)reader.ReadVarint();
                    break;
                case DefinitionTag.Name:
                    Name = Encoding.UTF8.GetString(reader.ReadBytes());
                    break;
                case DefinitionTag.Title:
                    Title = RunEnding.Cut(Encoding.UTF8.GetString(reader.ReadBytes()), FailureLog.MaxTitleCharacters);
                    break;
                case DefinitionTag.Url:
                    Url = Urls.Of(reader.ReadBytes());
                    break;
                case DefinitionTag.Queue:
                    var name = reader.ReadBytes();
                    Queue = queue?.Name ?? Encoding.UTF8.GetString(name);
                    break;
                case var tag:
                    reader.Skip(tag);
                    break;
            }
        }
    }

    public TaskId Task { get; }

    public TaskType Type { get; }

    /// <summary>The name of the task; empty if it has none.</summary>
    public string Name { get; }

    public string? Title { get; }

    /// <summary>What the run has called. Empty if that is not known, because the task has got another URL.</summary>
    public string Url { get; private init; }

    public string Queue { get; }

    /// <summary>The run while it is in progress; otherwise null.</summary>
    public OpenRun? Open { get; private init; }

    /// <summary>The finished run, or the skipped due times; otherwise null.</summary>
    public FinishedRun? Ended { get; private init; }

    /// <summary>The due time of a run that has not started; otherwise 0.</summary>
    public long DueMs { get; private init; }

    public long ScheduledMs => Open?.ScheduledMs ?? Ended?.ScheduledMs ?? DueMs;

    /// <summary>The last due time that the row stands for.</summary>
    public long LastScheduledMs => Ended?.LastScheduledMs ?? ScheduledMs;

    /// <summary>The sort key of the row, which is also the cursor for the next page.</summary>
    public RunCursor Cursor => this switch
    {
        { Open: { } open } => new RunCursor(long.MaxValue, open.ClaimedMs, Task, open.Sequence),
        { Ended: { } ended } => new RunCursor(ended.EndMs, ended.ScheduledMs, Task, ended.Sequence),
        _ => RunCursor.OfDue(DueMs, Task),
    };

    /// <summary>Null for a periodic task.</summary>
    public string? FamilyName => Type == TaskType.OneShot ? Family.Of(Name, Url) : null;

    public bool IsOfTaskIn(RunSelector selector) => selector.MatchesTask(Type, Name, Url, Queue, Title);

    public bool IsIn(RunSelector selector) => selector.Covers(ScheduledMs, LastScheduledMs)
        && (Ended?.EndMs ?? 0) >= selector.EndedSinceMs && IsOfTaskIn(selector);

    public static TaskRun Of(TaskRecord record, OpenRun run) => new(record, run.IsUrlChanged) { Open = run };

    public static TaskRun Of(TaskRecord record, FinishedRun run) => new(record, run.IsUrlChanged) { Ended = run };

    public static TaskRun Of(FailedRun failed) =>
        new(new TaskId(failed.TaskId), failed.Definition.Span) { Ended = FinishedRunCodec.RunOf(failed.Run) };

    public static TaskRun Due(in TaskFrame task, long dueMs) => new(task.Id, task.Definition) { DueMs = dueMs };

    public static TaskRun Due(TaskRecord task, long dueMs) => new(task, isUrlChanged: false) { DueMs = dueMs };

    /// <summary>The row that shows a time: its latest run, the skipped times that it is in, or only the time.</summary>
    public static TaskRun Of(TaskRecord task, TimeView time)
    {
        if (time.Latest?.Open is { } open)
            return Of(task, open);
        return time.Result is { } ended ? Of(task, ended) : Due(task, time.ScheduledMs);
    }

    /// <summary>Returns the run without its log, and with its response and message cut to the limit.</summary>
    [return: NotNullIfNotNull(nameof(run))]
    public static FinishedRun? Shorten(FinishedRun? run, int mostCharacters)
    {
        if (run is null)
            return null;

        var isShort = run.Answer.Length + run.Message.Length <= mostCharacters && run.Log is "";
        return isShort ? run : run with
        {
            Log = "",
            Answer = RunEnding.Cut(run.Answer, mostCharacters),
            Message = RunEnding.Cut(run.Message, mostCharacters),
        };
    }

    /// <summary>Returns the run without its body and its log, and with at most so much of each long text.</summary>
    public TaskRun Shorten(int mostCharacters)
    {
        // Every node does this twice for every run, and there is rarely anything to cut.
        var isEndedShort = Ended is null or { Answer: "", Message: "", Log: "" };
        var isOpenShort = Open is null or { Body: null, LastAttempt: null, Job: null or { Message: "", Log: "" } };
        if (Url.Length <= mostCharacters && isEndedShort && isOpenShort)
            return this;
        return this with
        {
            Url = RunEnding.Cut(Url, mostCharacters),
            Open = Open is null ? null : ShortenOpen(Open, mostCharacters),
            Ended = Shorten(Ended, mostCharacters),
        };
    }

    private static OpenRun ShortenOpen(OpenRun run, int mostCharacters) => run with
    {
        Body = null,
        LastAttempt = run.LastAttempt is { } last ? Shorten(last with { Message = "" }, mostCharacters) : null,
        Job = run.Job is { } job ? job with { Message = RunEnding.Cut(job.Message, mostCharacters), Log = "" } : null,
    };
}

/// <summary>
/// The sort key of a run, the same on every node. Runs in progress come first, then finished runs, latest first.
/// </summary>
/// <param name="EndMs">The end time; long.MaxValue while the run is in progress.</param>
/// <param name="TimeMs">The claim time while the run is in progress; after that, the scheduled time.</param>
/// <param name="Sequence">The run's number within the task; 0 for due times that were skipped.</param>
internal readonly record struct RunCursor(long EndMs, long TimeMs, TaskId Task, long Sequence)
    : IComparable<RunCursor>
{
    /// <summary>
    /// Returns the sort key for a future run. It negates the time, so that the earliest run comes first.
    /// </summary>
    public static RunCursor OfDue(long dueMs, TaskId task) => new(-dueMs, 0, task, 0);

    public int CompareTo(RunCursor other)
    {
        var order = other.EndMs.CompareTo(EndMs);
        if (order == 0)
            order = other.TimeMs.CompareTo(TimeMs);
        if (order == 0)
            order = other.Task.CompareTo(Task);
        return order == 0 ? other.Sequence.CompareTo(Sequence) : order;
    }
}
