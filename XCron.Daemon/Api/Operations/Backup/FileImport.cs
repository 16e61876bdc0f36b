using System.IO.Pipelines;
using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Imports one file, which is a backup or an export. It writes the lines in batches as they arrive, so a file can have
/// any size. Only the <see cref="DeferredTasks"/> wait for the end of the file. Importing the same line again changes
/// nothing, so an import that was interrupted can be repeated.
/// </summary>
internal sealed class FileImport(
    StateAccess state, ApiSettings settings, MemoryBudget budget, TaskValidator validator, IImportSink sink,
    ImportReport report, ImportOptions options) : IDisposable
{
    private static readonly ApiError MayLackOthers = ApiError.BadRequest(ImportRefusals.MayLackOthers);

    private static readonly ApiError LacksJob = ApiError.BadRequest(ImportRefusals.LacksJob);

    private readonly int _maxLineBytes = TaskLineKind.MaxLineBytes(settings.MaxRequestBytes);
    private readonly ImportBatch _batch = new(settings, budget, sink, report)
    {
        Needs = new(state, budget, isDryRun: sink is DryRunSink),
        ImportConflicts = new(state, sink),
        MayUseAllSpareMemory = options.IsPaused,
        AcceptsDifferences = options.Replaces,
        NowMs = state.NowMs,
    };

    // How many lines of each kind the current backup has had. Null outside of a backup. A file can have several.
    private BackupFormat.LastLine? _backupCounts;

    // The number of the latest line that was handled.
    private long _lineNumber;
    private bool _isCutOff;

    // The clusters that still counted as lost when the backup was written. This backup does not bring their tasks back.
    private string[] _stillLost = [];

    private ChainImport Chains =>
        field ??= new(state, sink, _batch, report) { Pause = options.Replaces ? options.Pause : null };

    private DeferredTasks Deferred => field ??= new(state, budget, sink, Chains);

    public async Task RunAsync(PipeReader file, CancellationToken cancellationToken)
    {
        try
        {
            await ReadAsync(file, cancellationToken);
            await AddNeededAsync();
            await WriteDeferredAsync();
            await _batch.EndAsync();
            foreach (var warning in _batch.Needs.Warnings)
                report.Warn(warning);
            await SettleLossAsync();

            // Many clients read no response before they have sent everything.
            await file.CopyToAsync(Stream.Null, cancellationToken);
        }
        catch (IOException exception) when (BrokenBody.IsInvalidHttp(exception))
        {
            await _batch.EndAsync();
            report.Stop(_lineNumber + 1, ApiError.BadRequest(RequestRefusals.BodyUnreadable(exception.Message)));
        }
    }

    public void Dispose()
    {
        Deferred.Dispose();
        _batch.Needs.Dispose();
        _batch.Dispose();
    }

    /// <summary>
    /// Tells the cluster that its lost tasks are back, if a whole backup from before its beginning was restored. Status
    /// then stops reporting the loss.
    /// </summary>
    private async Task SettleLossAsync()
    {
        var hasWrittenAll = sink is not DryRunSink && !options.IsPart && report.Error is null;
        var backupMs = _batch.ImportConflicts.BackupMs;
        var isBackup = backupMs != 0;
        if (!hasWrittenAll || !isBackup)
            return;

        // The loss is settled already, or the backup was written after this cluster began.
        if (state.Tasks.Start.IsRestored || backupMs >= state.Tasks.Start.BeganMs)
            return;

        var settle = new SettleLoss { Backup = new() { TimeMs = backupMs, Lost = { _stillLost } } };
        var outcome = await state.Replica.ProposeAsync(new TaskCommand { Settle = settle }.ToByteArray());
        if (WriteOutcome.Of(outcome) is not null)
            report.Warn(ImportRefusals.AllRestored);
    }

    private async Task ReadAsync(PipeReader file, CancellationToken cancellationToken)
    {
        try
        {
            await using var text = await ImportText.OpenAsync(file, options.IsGzip, cancellationToken);
            using var lines = new LineReader(text, _maxLineBytes);
            await foreach (var (line, task) in new ImportLines(lines, ContextOfLine).ReadAsync(cancellationToken))
            {
                report.CountLine();
                await (task is null ? ImportLineAsync(line) : ImportTaskAsync(task.Value, line.Number));
                _lineNumber = line.Number;
                if (report.HasStopped)
                    break;
            }

            var lacksLastLine = _backupCounts is not null;
            if (lacksLastLine)
            {
                _isCutOff = true;
                report.NoteCutOff(_lineNumber);
            }
        }
        catch (Exception exception) when (RefusalOf(exception) is { } error)
        {
            await _batch.WriteAsync();
            report.Stop(_lineNumber + 1, error);
        }
    }

    private static ApiError? RefusalOf(Exception reading) => reading switch
    {
        InsufficientMemoryException => ClientMemory.Refusal,
        InvalidDataException => ApiError.BadRequest(ImportRefusals.DamagedGzip),
        DecoderFallbackException => ApiError.BadRequest(ImportRefusals.DamagedUtf16),
        _ => null,
    };

    private LineContext ContextOfLine() => new(state.NowMs, settings, validator, IsBackup: _backupCounts is not null);

    private async ValueTask ImportTaskAsync(LineContent task, long line)
    {
        if (await AddAsync(TaskLineKind.Instance, task, line) is not { } error)
            return;
        report.Reject(line, error);
        Deferred.NoteRefused(task.Item!.Task.Definition.View.After?.Name);
    }

    private async ValueTask ImportLineAsync(LineReader.Line line)
    {
        _isCutOff |= line.IsCutOff;
        var key = line.IsTooLong ? TaskLineKind.Instance.Key : BackupLines.KeyOf(line.Bytes.Span);
        var error = key switch
        {
            _ when line.Number == 1 && line.Bytes.Span.Contains((byte)0) => ApiError.BadRequest(ImportRefusals.NotText),
            _ when line.IsCutOff => ApiError.BadRequest(ImportRefusals.LineCutOff),
            BackupLines.FirstKey => await BeginBackupAsync(line),
            BackupLines.LastKey => EndBackup(line),
            BackupLines.ResponseKey => RefuseResponse(line),
            _ => await AddAsync(KindOf(key), ContentOf(KindOf(key), line), line.Number),
        };
        if (error is not null)
            report.Reject(line.Number, error);

        // The refused task may be a follower. Its predecessor must then not be written without it.
        if (error is not null && key == TaskLineKind.Instance.Key)
            Deferred.NoteRefused(line);
    }

    private static ILineKind KindOf(string key) => Array.Find(BackupFormat.Kinds, kind => kind.Key == key)!;

    private LineContent ContentOf(ILineKind kind, LineReader.Line line) => line.IsTooLong
        ? LineContent.Of(new(ApiCode.TooLarge, ImportRefusals.LineTooLong(_maxLineBytes, settings.MaxRequestBytes)))
        : kind.Read(line.Bytes, ContextOfLine());

    private async ValueTask<ApiError?> AddAsync(ILineKind kind, LineContent content, long line)
    {
        _backupCounts?[kind] += 1;
        if (content.Warning is { } warning)
            report.Warn(warning);
        var isSkippedAsFinished = content is { Item: null, Error: null };
        if (isSkippedAsFinished)
            report.CountFinished();
        if (content.Item is not { } item)
            return content.Error;
        item.Failure?.MayReplace = options.Replaces;
        if (content.IsOnlyIfNeeded)
            return _batch.Needs.Keep(content, line);
        return await (item.Task is null ? _batch.AddAsync(kind, item, line) : AddTaskAsync(content, line));
    }

    /// <summary>
    /// Adds the finished tasks of an export that another task needs, and skips the other finished tasks. Which are
    /// needed is known only at the end of the file, so <see cref="ImportedNeeds"/> has kept them until now.
    /// </summary>
    private async Task AddNeededAsync()
    {
        foreach (var (content, line) in _batch.Needs.TakeFinished())
        {
            if (!_batch.Needs.IsNeeded(content.Item!.Task))
                report.CountFinished();
            else if (await AddTaskAsync(content, line) is { } error)
                report.Reject(line, error);
        }
    }

    private async ValueTask<ApiError?> AddTaskAsync(LineContent content, long line)
    {
        var item = content.Item!;
        _batch.Needs.NoteRead(item.Task);
        _batch.ImportConflicts.NoteRead(item.Task);

        // The cluster has this task under another name. The log would find the name free, and both tasks would run. So
        // the line is refused here.
        if (!options.Replaces && _batch.ImportConflicts.FindRenamed(item.Task) is not null)
        {
            _batch.ReportResult(ResultCode.NameTaken, item, TaskLineKind.Instance, line);
            return null;
        }

        if (options.IsPaused && item.Task.Pause?.UntilMs > options.Pause.TimeMs)
            report.Warn(line, [ChangeWarnings.PauseKeepsEnd(UnixTime.Format(item.Task.Pause.UntilMs))]);
        if (options.IsPaused)
            RestoredTask.Pause(item.Task, options.Pause);

        // Whether a task is deferred depends on the limits of its queue, so the queues are written first.
        if (_batch.HasQueues)
            await _batch.WriteAsync();
        if (Deferred.TryDefer(content, line, out var noMemory))
            return null;
        if (noMemory is null)
            return await _batch.AddAsync(TaskLineKind.Instance, item, line);
        await _batch.WriteAsync();
        report.Stop(line, noMemory);
        return null;
    }

    /// <summary>
    /// Writes each replacing unit in one piece, and the other deferred tasks one by one. A replacing unit is a group of
    /// tasks that chains and needs link, of which at least one replaces a task of the cluster.
    /// </summary>
    private async Task WriteDeferredAsync()
    {
        List<DeferredTask> unit = [];
        var isWholeBackup = _batch.ImportConflicts.BackupMs != 0 && !options.IsPart;
        foreach (var deferred in Deferred.InOrder(isWholeBackup).TakeWhile(_ => !report.HasStopped))
        {
            if (unit.Count > 0 && unit[0].Unit != deferred.Unit)
            {
                await WriteUnitAsync(unit);
                unit.Clear();
            }

            if (deferred.Unit is not null)
                unit.Add(deferred);
            else
                await WriteSingleAsync(deferred);
        }

        if (unit.Count > 0)
            await WriteUnitAsync(unit);
    }

    private async Task WriteUnitAsync(List<DeferredTask> unit)
    {
        var error = _isCutOff ? MayLackOthers : unit.Find(static task => task.Error is not null).Error;
        if (error is null)
            await Chains.WriteAsync(unit, replaces: true);
        else
            unit.ForEach(task => report.Reject(task.Line, error));
    }

    private async Task WriteSingleAsync(DeferredTask deferred)
    {
        if (deferred.BeginsLogEntry)
            await _batch.WriteAsync();

        var error = RefusalOf(deferred);
        if (error is null)
        {
            // A follower of a watched task of the cluster may owe the successes that it has missed.
            if (Chains.FindJoined(deferred.Item.Task.Definition.Span) is not null)
                await Chains.WriteAsync([deferred], replaces: false);
            else
                error = await _batch.AddAsync(TaskLineKind.Instance, deferred.Item, deferred.Line);
        }

        if (error is not null)
            report.Reject(deferred.Line, error);
        else if (deferred.LacksFollowers)
            report.Warn(deferred.Line, [ImportRefusals.LacksFollowers]);
    }

    /// <summary>
    /// Refuses a deferred task if what it has waited for may be missing. A file that is cut off may lack tasks of its
    /// chain, or the long jobs that hold the slots of its queue.
    /// </summary>
    private ApiError? RefusalOf(DeferredTask deferred)
    {
        var task = deferred.Item.Task;
        var startsAtOnce = RestoredTask.StartsAtOnce(task, state.NowMs);
        if (_isCutOff && (deferred.IsInChain || startsAtOnce))
            return MayLackOthers;
        if (startsAtOnce && _batch.NeedsSlotOfRefusedJob(task))
            return LacksJob;
        return deferred.Error;
    }

    /// <summary>If the first line is wrong, the import stops, because the other lines could be misread.</summary>
    private async Task<ApiError?> BeginBackupAsync(LineReader.Line line)
    {
        // If a backup is still open, it has ended without its last line.
        if (_backupCounts is not null)
            report.NoteCutOff(_lineNumber);

        var error = BackupHeader.Table.ReadLine(line.Bytes, out var first);
        if (first.Version > BackupLines.Version)
            error = ApiError.BadRequest(ImportRefusals.NewerVersion(first.Version, BackupLines.Version));

        // The newest format has fields that the nodes of the previous release cannot read.
        if (error is null && first.Version > BackupLines.FloorVersion)
        {
            error = await state.RefuseUntilUpgradedAsync(
                Rule.TasksWaitOutLostCalls, ImportRefusals.NewestBackup, CancellationToken.None);
        }

        _backupCounts = error is null ? new() : null;
        _batch.MayUseAllSpareMemory = true;
        _batch.ImportConflicts.BackupMs = first.TimeMs;
        _stillLost = first.Lost;
        if (error is not null)
        {
            await _batch.WriteAsync();
            report.Stop(line.Number, error);
        }

        return null;
    }

    /// <summary>Compares the numbers in the last line of a backup with the lines that were found.</summary>
    private ApiError? EndBackup(LineReader.Line line)
    {
        var found = _backupCounts;
        _backupCounts = null;
        if (BackupFormat.Last.ReadLine(line.Bytes, out var written) is { } error)
            return error;
        if (found is null)
            return ApiError.BadRequest(ImportRefusals.FirstLineMissing);
        return Array.Find(BackupFormat.Kinds, kind => found[kind] != written[kind]) is { } wrong
            ? ApiError.BadRequest(ImportRefusals.OtherCount(written[wrong], wrong.Plural, found[wrong]))
            : null;
    }

    /// <summary>Without --fail, curl saves an error as if it were the file.</summary>
    private static ApiError RefuseResponse(LineReader.Line line)
    {
        const int MaxShownBytes = 400;
        var shown = Encoding.UTF8.GetString(line.Bytes.Span[..Math.Min(line.Bytes.Length, MaxShownBytes)]);
        return ApiError.BadRequest(ImportRefusals.SavedError(shown.ReplaceLineEndings("")));
    }
}

/// <summary>What the client has asked of an import.</summary>
/// <param name="Pause">The pause of the tasks that the import pauses.</param>
/// <param name="IsPaused">Whether the import pauses all unfinished tasks.</param>
/// <param name="Replaces">Whether a periodic task replaces a task that has its name and another id.</param>
internal sealed record ImportOptions(PauseMessage Pause, bool IsPaused, bool Replaces)
{
    /// <summary>Whether the client has left out some tasks of the backup.</summary>
    public bool IsPart { get; init; }

    /// <summary>Whether the header Content-Encoding names gzip.</summary>
    public bool IsGzip { get; init; }
}
