using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Backups;

/// <summary>xcron backup FILE.</summary>
internal static class BackupCommand
{
    private const int StepBytes = 256 * 1024;

    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(60);

    private static readonly Argument<string> FileName =
        new("FILE") { Description = "Where to save it. A name that ends in .gz gets compressed" };

    private static readonly Option<bool> Stale =
        Options.Switch("--stale", "Without a majority, save what one node has");

    public static readonly CliCommand Command = new("backup", "Save everything that the cluster stores", RunAsync)
    {
        Takes = [FileName, Stale],
        Remarks = "An existing file is replaced only by a whole, checked backup. The file has the secrets in the "
            + "headers of callbacks, so only you can read it.",
        Examples = ["xcron backup xcron.jsonl", "xcron backup \"/var/backups/xcron-$(date +%F).jsonl.gz\""],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var path = cli.Get(FileName)!;
        var (saved, isStale) = await SaveAsync(cli, path);
        if (isStale)
            cli.Terminal.Warn($"this backup is stale: no majority has confirmed that {cli.Api.Node} has all changes");
        if (cli.IsJson)
        {
            var json = new JsonObject { ["file"] = path, ["dry_run"] = cli.IsDryRun, ["bytes"] = saved.Bytes };
            json["stale"] = isStale;
            foreach (var (kind, count) in saved.Counts)
                json[kind] = count;
            cli.Terminal.Json(json.ToJsonString());
            return ExitCode.Ok;
        }

        var counts = saved.Counts.Reverse().Select(static count => BackupWords.Count(count.Count, count.Kind));
        var facts = BackupWords.Size(saved.Bytes) + (isStale ? ", stale" : "");
        cli.Terminal.Line(cli.IsDryRun ? "Would save " : "Saved ", $"{path} ({facts}):");
        cli.Terminal.Line($"{string.Join(", ", counts)}.");
        return ExitCode.Ok;
    }

    private static async Task<(BackupFile.Summary Saved, bool IsStale)> SaveAsync(Invocation cli, string path)
    {
        try
        {
            try
            {
                return (await TryNodesAsync(cli, path, isStale: false), false);
            }
            catch (ApiException error) when (error.Code == ApiCode.NoLeader && cli.Get(Stale))
            {
                return (await TryNodesAsync(cli, path, isStale: true), true);
            }
        }
        catch (Exception error) when (
            error is CommandException or InvalidDataException or IOException or UnauthorizedAccessException)
        {
            var message = error switch
            {
                ApiException { Code: ApiCode.NoLeader } when !cli.Get(Stale) =>
                    "the cluster has no leader or no majority. With --stale, you get what one node has, which can lack "
                    + "the latest changes",
                CommandException => error.Message,
                InvalidDataException => $"the node sent no whole backup: {error.Message}",
                UnauthorizedAccessException => $"cannot write {path}: you may not create files in its directory",

                // .NET appends " : 'PATH'" to the reason. This cuts it off.
                _ => $"cannot write {path}: {error.Message.Split(" : '")[0]}",
            };
            var cause = error as CommandException;
            throw new CommandException(cause?.Exit ?? ExitCode.Failed, message)
            {
                Details = [.. cause?.Details ?? [], File.Exists(path) ? $"{path} is as it was." : "Nothing was saved."],
            };
        }
    }

    /// <summary>Each node has a backup of its own moment, so the next one starts from the beginning.</summary>
    private static async Task<BackupFile.Summary> TryNodesAsync(Invocation cli, string path, bool isStale)
    {
        for (var tried = 1; ; tried++)
        {
            try
            {
                return await BackupFile.SaveAsync(
                    path, file => DownloadAsync(cli, file, isStale), saved => MayReplaceAsync(cli, path, saved),
                    cli.Interrupt);
            }
            catch (BrokenOffException error) when (tried < cli.Api.NodeCount)
            {
                cli.Terminal.Warn($"{error.Message}; trying the next node");
                cli.Api.SkipNode();
            }
        }
    }

    private static async Task DownloadAsync(Invocation cli, Stream file, bool isStale)
    {
        var request = ApiRequest.Get("backup", ("consistency", isStale ? "stale" : null));
        await using var backup = await cli.Api.OpenAsync(request);
        await using var watch = cli.Api.Watch(MaxSilence);
        var step = new byte[StepBytes];
        for (var total = 0L; await ReadAsync(cli, backup, step, watch) is > 0 and var count; total += count)
        {
            await file.WriteAsync(step.AsMemory(0, count), cli.Interrupt);
            cli.Terminal.ShowProgress(null, $"Saving {BackupWords.Size(total + count)}");
            watch.NoteProgress();
        }
    }

    private static async Task<int> ReadAsync(Invocation cli, Stream backup, byte[] step, NodeMonitor watch)
    {
        try
        {
            return await backup.ReadAsync(step, watch.Token);
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            cli.Interrupt.ThrowIfCancellationRequested();
            throw new BrokenOffException($"the backup from {cli.Api.Node} broke off: {watch.Failure ?? error.Message}");
        }
    }

    /// <summary>
    /// Asks before a backup without tasks replaces one with tasks. After a disaster, the nightly backup of the new,
    /// empty cluster would otherwise overwrite the file that is needed for the restore.
    /// </summary>
    private static async Task<bool> MayReplaceAsync(Invocation cli, string path, BackupFile.Summary backup)
    {
        if (cli.IsDryRun)
            return false;
        var written = File.GetLastWriteTimeUtc(path);
        if (backup.Tasks == 0 && await BackupFile.CountTasksAsync(path, cli.Interrupt) is > 0 and var old)
        {
            await cli.ConfirmAsync(
                $"The cluster has no tasks, but {path} has {old}. Replace it?",
                path,
                isUnchanged: () => Task.FromResult(File.GetLastWriteTimeUtc(path) == written));
        }

        return true;
    }

    private sealed class BrokenOffException(string message) : CommandException(ExitCode.Unavailable, message);
}
