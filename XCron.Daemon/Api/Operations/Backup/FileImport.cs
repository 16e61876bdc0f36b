using System.IO.Pipelines;
using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// One import. It writes the lines in batches as they arrive, so a file can have any size. The same line again changes
/// nothing, so an import that was interrupted can be repeated.
/// </summary>
internal sealed class FileImport(
    StateAccess state, ApiSettings settings, MemoryBudget budget, TaskValidator validator, IImportTarget target,
    ImportReport report, ImportOptions options) : IDisposable
{
    private const string LacksFollowers = "Other tasks ran after this one, but the file has none of them.";

    private const string KeepsJournal =
        "The journal of the backup is left out, because this cluster has tasks, and not every node has xcron 0.5.";

    private static readonly ApiError MayLackOthers = ApiError.BadRequest(
        "the task was not imported, because the file is cut off and may lack tasks of its chain or jobs of its queue");

    private static readonly ApiError LacksJob = ApiError.BadRequest(
        "the task was not imported, because the line of a job that holds a slot of its queue was refused");

    private readonly int _maxLineBytes = TaskLineKind.MaxLineBytes(settings.MaxRequestBytes);
    private readonly ImportBatch _batch = new(settings, budget, target, report)
    {
        Needs = new(state, budget, isDryRun: target is DryRunTarget),
        Namesakes = new(state, target),
        MayExceed = options.IsPaused,
        KeepsDeclared = options.Replaces,
        NowMs = state.NowMs,
    };

    // An older member would drop an entry whose order is taken.
    private readonly bool _takesJournal =
        state.Tasks.Version.Has(Rule.ReplacingRestores) || state.Tasks.Counters.Tasks == 0;

    // The lines since the first line of a backup. Null outside of a backup. A file can have several.
    private BackupFormat.LastLine? _backup;
    private long _lastLine;
    private bool _isCutOff;
    private string[] _stillLost = [];

    // Not null once the cluster was asked. The error is null if the cluster has the newest version.
    private Task<ApiError?>? _upgrade;

    private ChainImport Chains =>
        field ??= new(state, target, _batch, report) { Pause = options.Replaces ? options.Pause : null };

    private HeldTasks Held => field ??= new(state, budget, target, Chains);

    public async Task RunAsync(PipeReader file, CancellationToken cancellationToken)
    {
        try
        {
            await ReadAsync(file, cancellationToken);
            await AddNeededAsync();
            await WriteHeldAsync();
            await _batch.EndAsync();
            foreach (var warning in _batch.Needs.Warnings)
                report.Warn(warning);
            await SettleLossAsync();

            // Many clients read no response before they have sent everything.
            await file.CopyToAsync(Stream.Null, cancellationToken);
        }
        catch (IOException exception) when (BrokenBody.IsNoHttp(exception))
        {
            await _batch.EndAsync();
            report.Stop(_lastLine + 1, ApiError.BadRequest($"the body could not be read: {exception.Message}"));
        }
    }

    public void Dispose()
    {
        Held.Dispose();
        _batch.Needs.Dispose();
        _batch.Dispose();
    }

    /// <summary>A whole backup from before this cluster began has brought back what was lost.</summary>
    private async Task SettleLossAsync()
    {
        if (target is DryRunTarget || options.IsPart || report.Error is not null || _batch.Namesakes.BackupMs == 0
            || state.Tasks.Start.IsRestored || _batch.Namesakes.BackupMs >= state.Tasks.Start.BeganMs)
            return;
        var settle = new SettleLoss();
        if (state.Tasks.Version.Has(Rule.SeveralLosses))
            settle.Backup = new() { TimeMs = _batch.Namesakes.BackupMs, Lost = { _stillLost } };
        var outcome = await state.Replica.ProposeAsync(new TaskCommand { Settle = settle }.ToByteArray());
        if (WriteOutcome.Of(outcome) is not null)
            report.Warn("All tasks are restored. If status still says that tasks are lost, use xcron accept-loss.");
    }

    private async Task ReadAsync(PipeReader file, CancellationToken cancellationToken)
    {
        try
        {
            await using var text = await ImportText.OpenAsync(file, cancellationToken);
            using var lines = new LineReader(text, _maxLineBytes);
            while (!report.HasStopped && await lines.NextAsync(cancellationToken) is { } line)
                await TakeAsync(line, cancellationToken);
            _isCutOff |= _backup is not null;
            if (_backup is not null)
                report.NoteCutOff(_lastLine);
        }
        catch (Exception exception) when (exception is InsufficientMemoryException or InvalidDataException)
        {
            await _batch.WriteAsync();
            report.Stop(_lastLine + 1, exception is InsufficientMemoryException
                ? ClientMemory.Refusal
                : ApiError.BadRequest($"the file is damaged: {exception.Message}"));
        }
    }

    private async ValueTask TakeAsync(LineReader.Line line, CancellationToken cancellationToken)
    {
        report.CountLine();
        _isCutOff |= line.IsCutOff;
        var key = line.IsTooLong ? TaskLineKind.Instance.Key : BackupLines.KeyOf(line.Bytes.Span);
        var error = key switch
        {
            _ when line.IsCutOff => ApiError.BadRequest("the file is cut off in this line, which is not JSON"),
            BackupLines.FirstKey => await BeginBackupAsync(line, cancellationToken),
            BackupLines.LastKey => EndBackup(line),
            BackupLines.ResponseKey => RefuseResponse(line),
            _ => await AddAsync(KindOf(key), line, cancellationToken),
        };
        if (error is not null)
            report.Reject(line.Number, error);
        if (error is not null && key == TaskLineKind.Instance.Key)
            Held.NoteRefused(line);
        _lastLine = line.Number;
    }

    private static ILineKind KindOf(string key) => Array.Find(BackupFormat.Kinds, kind => kind.Key == key)!;

    private async ValueTask<ApiError?> AddAsync(
        ILineKind kind, LineReader.Line line, CancellationToken cancellationToken)
    {
        _backup?[kind] += 1;
        if (line.IsTooLong)
        {
            return new ApiError(
                ApiCode.TooLarge,
                $"the line is too long; must have at most {_maxLineBytes} bytes, which follows from max_request_bytes "
                + $"({settings.MaxRequestBytes})");
        }

        if (kind is ChangeLineKind && !_takesJournal)
        {
            report.Warn(KeepsJournal);
            return null;
        }

        var content = kind.Read(line.Bytes, new(state.NowMs, settings, validator, IsBackup: _backup is not null));
        if (content.Warning is { } warning)
            report.Warn(warning);
        if (content is { Item: null, Error: null })
            report.CountFinished();
        if (content.Item is not { } item)
            return content.Error;
        item.Failure?.MayReplace = options.Replaces;
        if (content.IsOnlyIfNeeded)
            return _batch.Needs.Keep(content, line.Number);
        if (NeedsUpgrade(item, content.IsInChain)
            && await (_upgrade ??= AskForUpgradeAsync(cancellationToken)) is { } error
            && NeedsUpgrade(item, content.IsInChain))
            return error;
        return await (item.Task is null
            ? _batch.AddAsync(kind, item, line.Number)
            : AddTaskAsync(content, line.Number));
    }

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
        _batch.Namesakes.NoteRead(item.Task);
        if (!options.Replaces && _batch.Namesakes.FindRenamed(item.Task) is not null)
        {
            _batch.Count(ResultCode.NameTaken, item, TaskLineKind.Instance, line);
            return null;
        }

        if (options.IsPaused)
            RestoredTask.Hold(item.Task, options.Pause);

        // Whether a task has to wait depends on its queue.
        if (_batch.HasQueues)
            await _batch.WriteAsync();
        if (Held.TryHold(content, line, out var noMemory))
            return null;
        if (noMemory is null)
            return await _batch.AddAsync(TaskLineKind.Instance, item, line);
        await _batch.WriteAsync();
        report.Stop(line, noMemory);
        return null;
    }

    /// <summary>
    /// If the file is cut off, what these tasks waited for may be missing. Then no task of a chain is written, and none
    /// that would take a slot at once.
    /// </summary>
    private async Task WriteHeldAsync()
    {
        List<HeldTask> chain = [];
        foreach (var held in Held.InOrder().TakeWhile(_ => !report.HasStopped))
        {
            if (chain.Count > 0 && chain[0].Chain != held.Chain)
                await ReplaceAsync(chain);
            if (held.Chain is not null)
                chain.Add(held);
            else
                await WriteAsync(held);
        }

        if (chain.Count > 0)
            await ReplaceAsync(chain);
    }

    private async Task ReplaceAsync(List<HeldTask> chain)
    {
        if ((_isCutOff ? MayLackOthers : chain.Find(static held => held.Error is not null).Error) is { } error)
            chain.ForEach(held => report.Reject(held.Line, error));
        else
            await Chains.WriteAsync(chain, replaces: true);
        chain.Clear();
    }

    private async Task WriteAsync(HeldTask held)
    {
        if (held.BeginsGroup)
            await _batch.WriteAsync();
        var task = held.Item.Task;
        var startsAtOnce = RestoredTask.StartsAtOnce(task, state.NowMs);
        var error = _isCutOff && (held.IsInChain || startsAtOnce) ? MayLackOthers
            : startsAtOnce && _batch.HasRefusedJobOf(task) ? LacksJob
            : held.Error;
        if (error is null && Chains.FindJoined(task.Definition.Span) is not null)
            await Chains.WriteAsync([held], replaces: false);
        else
            error ??= await _batch.AddAsync(TaskLineKind.Instance, held.Item, held.Line);
        if (error is not null)
            report.Reject(held.Line, error);
        else if (held.LacksFollowers)
            report.Warn(held.Line, [LacksFollowers]);
    }

    private bool NeedsUpgrade(RestoreItem item, bool isInChain) => state.Tasks.Version switch
    {
        ClusterVersions.Newest => false,
        ClusterVersion.V02 => isInChain || !LinesOf02.Include(item),
        var version => !version.Knows(TaskCommands.EncodeRestore(new Restore { Items = { item } }))
            || (item.Task is { } task && RestoredTask.Refusal(task, version) is not null),
    };

    /// <summary>
    /// Afterwards this node knows the version of the cluster, even if it was behind. The error is only for the lines
    /// that need more than that version.
    /// </summary>
    private Task<ApiError?> AskForUpgradeAsync(CancellationToken cancellationToken) =>
        state.RefuseUntilUpgradedAsync(new Rule(ClusterVersions.Newest), "this line", cancellationToken);

    /// <summary>If the first line is wrong, the import stops, because the other lines could be misread.</summary>
    private async Task<ApiError?> BeginBackupAsync(LineReader.Line line, CancellationToken cancellationToken)
    {
        if (_backup is not null)
            report.NoteCutOff(_lastLine);
        var error = BackupHeader.Table.ReadLine(line.Bytes, out var first);
        if (first.Version > BackupLines.Version)
        {
            error = ApiError.BadRequest(
                $"the backup has version {first.Version}; must be at most {BackupLines.Version}, so use the release "
                + "of xcron that wrote it, or a later one");
        }

        error ??= await state.RefuseUntilUpgradedAsync(Rule.Backups, "a backup", cancellationToken);
        _backup = error is null ? new() : null;
        _batch.MayExceed = true;
        _batch.Namesakes.BackupMs = first.TimeMs;
        _stillLost = first.Lost;
        if (error is not null)
        {
            await _batch.WriteAsync();
            report.Stop(line.Number, error);
        }

        return null;
    }

    private ApiError? EndBackup(LineReader.Line line)
    {
        var found = _backup;
        _backup = null;
        if (BackupFormat.Last.ReadLine(line.Bytes, out var written) is { } error)
            return error;
        if (found is null)
            return ApiError.BadRequest("this is the last line of a backup, but its first line is missing");
        return Array.Find(BackupFormat.Kinds, kind => found[kind] != written[kind]) is { } wrong
            ? ApiError.BadRequest(
                $"the backup was written with {written[wrong]} {wrong.Plural}, but has {found[wrong]}; lines were lost "
                + "or added")
            : null;
    }

    /// <summary>Without --fail, curl saves an error as if it were the file.</summary>
    private static ApiError RefuseResponse(LineReader.Line line)
    {
        const int MaxShownBytes = 400;
        var shown = Encoding.UTF8.GetString(line.Bytes.Span[..Math.Min(line.Bytes.Length, MaxShownBytes)]);
        return ApiError.BadRequest(
            "this is not a backup or an export, but the error that xcron returned when the file was saved; save it "
            + $"again with curl --fail: {shown.ReplaceLineEndings("")}");
    }
}

/// <param name="Pause">The pause of the tasks that the import pauses.</param>
/// <param name="IsPaused">Whether it pauses all unfinished tasks.</param>
/// <param name="Replaces">Whether a periodic task replaces one that has its name and another id.</param>
internal sealed record ImportOptions(PauseMessage Pause, bool IsPaused, bool Replaces)
{
    /// <summary>Whether the client has left out some tasks of the backup.</summary>
    public bool IsPart { get; init; }
}
