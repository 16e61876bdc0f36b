using System.Runtime.InteropServices;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Collects what has happened to the lines of an import, and makes its response and its error.</summary>
internal sealed class ImportReport(bool isDryRun, ImportedSends sends)
{
    private const int MaxErrors = ApiLimits.MaxShownErrors;

    private const int MaxReplaced = 100;

    private readonly Dictionary<ILineKind, (long Created, long Unchanged)> _counts = [];

    // The errors of the first lines. Order keeps the keys unique if a line is rejected twice.
    private readonly SortedList<(long Line, long Order), Rejection> _errors = [];
    private readonly List<ReplacedTask> _firstReplaced = [];
    private readonly HashSet<Wording> _fileWarnings = [];
    private readonly WarningList _taskWarnings = new();
    private (long Line, ApiError Error)? _stop;
    private long? _cutAfter;
    private long _lines;
    private long _finished;
    private long _failed;
    private long _replaced;

    public bool HasStopped => _stop is not null;

    /// <summary>The error of the whole import, or null.</summary>
    public ApiError? Error => (_stop, _cutAfter) switch
    {
        ({ } stop, _) => ErrorOfStop(stop.Line, stop.Error),
        (_, { } line) => ApiError.BadRequest(ImportRefusals.ImportWholeFile(ImportRefusals.CutOff(line), Progress)),
        _ when _failed > 0 => ErrorOfRejections(),
        _ => null,
    };

    private (long Created, long Unchanged) Tasks => _counts.GetValueOrDefault(TaskLineKind.Instance);

    private bool HasWritten => !isDryRun && _counts.Values.Any(static count => count.Created > 0);

    private Wording Progress => isDryRun
        ? ImportRefusals.WouldImport(Tasks.Created, Tasks.Unchanged, _failed)
        : ImportRefusals.Imported(Tasks.Created, Tasks.Unchanged, _failed);

    public void CountLine() => _lines++;

    public void CountCreated(ILineKind kind, RestoreItem item)
    {
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, kind, out _).Created++;
        if (item.Task is { } task)
            sends.Count(task);
    }

    public void CountUnchanged(ILineKind kind) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_counts, kind, out _).Unchanged++;

    public void CountReplaced(ReplacedTask task)
    {
        _replaced++;
        if (_replaced <= MaxReplaced)
            _firstReplaced.Add(task);
    }

    public void CountFinished() => _finished++;

    /// <summary>
    /// Rejects a line. The results of a batch come after the errors of later lines, so the errors are sorted.
    /// </summary>
    /// <param name="isReplaceable">Whether an import with replace would let the task replace its conflicting
    /// task.</param>
    /// <param name="unsettled">How many unsettled times are lost with the task.</param>
    public void Reject(long line, ApiError error, bool isReplaceable = false, long unsettled = 0)
    {
        _errors.Add((line, _failed), new(error, isReplaceable, unsettled));
        _failed++;
        if (_errors.Count > MaxErrors)
            _errors.RemoveAt(MaxErrors);
    }

    /// <summary>A warning about the whole file, which is said once.</summary>
    public void Warn(Wording warning) => _fileWarnings.Add(warning);

    public void Warn(long line, Wording[] warnings)
    {
        if (warnings.Length > 0)
            _taskWarnings.Add($"line {line}", warnings);
    }

    /// <summary>Nothing is written from this line on. Only the first reason counts.</summary>
    public void Stop(long line, ApiError error)
    {
        // The errors of a write speak of a whole request, but an import has written earlier batches.
        var text = error.Text.Replace(NodeRefusals.NothingWritten, ImportRefusals.RestNotWritten);
        _stop ??= (line, error with { Text = text });
    }

    public void NoteCutOff(long lastLine) => _cutAfter ??= lastLine;

    public ImportResponse ToResponse() => new()
    {
        DryRun = isDryRun,
        Lines = _lines,
        Created = Tasks.Created,
        Unchanged = Tasks.Unchanged,
        Finished = _finished,
        Failed = _failed,
        Replaced = _replaced,
        ReplacedTasks = _replaced == 0 ? null : _firstReplaced,
        Overdue = sends.Overdue.Count,
        OverdueTasks = sends.Overdue.First,
        OverdueAtResume = sends.OverdueAtResume?.Count,
        OverdueTasksAtResume = sends.OverdueAtResume?.First,
        OneTime = sends.OneTime,
        Errors = _errors.Select(static error => Describe(error.Key.Line, error.Value.Error) with
        {
            Replaceable = error.Value.IsReplaceable,
            Unsettled = error.Value.Unsettled,
        }),
        Stop = (_stop, _cutAfter) switch
        {
            ({ } stop, _) => Describe(stop.Line, stop.Error),
            (_, { } line) => Describe(line, ApiError.BadRequest(ImportRefusals.CutOff(line))),
            _ => null,
        },
        Others = CountsOfOtherKinds(),
        Warnings = _lines == 0 && !HasStopped
            ? [ImportRefusals.EmptyFile]
            : [.. _fileWarnings, .. _taskWarnings.ToArray()],
    };

    private static RejectedLine Describe(long line, ApiError error) =>
        new() { Line = line, Code = error.Code, Reason = error.Reason, Message = error.Text, Field = error.Field };

    private ApiError ErrorOfStop(long line, ApiError cause)
    {
        var error = HasWritten ? cause.AfterEarlierWrites() : cause;
        return error with { Text = ImportRefusals.Stopped(isDryRun, line, Progress, cause.Text) };
    }

    private ApiError ErrorOfRejections()
    {
        var first = _errors.Values[0].Error;
        return first with
        {
            StatedReason = ApiReason.LinesRejected,
            Text = ImportRefusals.LinesRejected(_failed, _lines, _errors.Keys[0].Line, first.Text),
        };
    }

    /// <summary>The counts of the lines that are not tasks, or null if there are none.</summary>
    private ImportedKind[]? CountsOfOtherKinds()
    {
        var counts = BackupFormat.Kinds.Where(kind => kind != TaskLineKind.Instance && _counts.ContainsKey(kind))
            .Select(CountsOf).ToArray();
        return counts.Length == 0 ? null : counts;
    }

    private ImportedKind CountsOf(ILineKind kind) =>
        new() { Kind = kind.Plural, Created = _counts[kind].Created, Unchanged = _counts[kind].Unchanged };

    private sealed record Rejection(ApiError Error, bool IsReplaceable, long Unsettled);
}
