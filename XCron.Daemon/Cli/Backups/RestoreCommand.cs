using System.CommandLine;
using System.Text.Json;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Backups;

/// <summary>xcron restore FILE: a dry run of the import, a question, and the import.</summary>
internal static class RestoreCommand
{
    private const int StepBytes = 256 * 1024;
    private const string RunAgain = "A part may have been written. Run the same command again to write the rest.";

    /// <summary>A reverse proxy may take the whole file before the node sees any of it.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(15);

    private static readonly Argument<string> FileName = new("FILE")
    {
        Description = "A backup or an export, also in a bucket. Or a directory or bucket with automatic backups",
    };

    private static readonly Option<bool> SkipConflicts =
        Options.Switch("--skip-conflicts", "Leave what exists with other content, and restore the rest");

    private static readonly Option<bool> Replace =
        Options.Switch("--replace", "Replace periodic tasks that have the same name and another id, and pause them");

    private static readonly Option<bool> Paused = new("--paused")
    {
        Description = "Send nothing until you resume the tasks. This is the default; --paused=false sends at once",
        DefaultValueFactory = static _ => true,
    };

    private static readonly Option<string> Prefix =
        Options.Text("--prefix", "TEXT", "Only tasks whose names begin with this, and their chains");

    private static readonly Option<string[]> Only =
        new("--only") { HelpName = "NAME", Description = "Only this task, and its chain. Can be repeated" };

    public static readonly CliCommand Command = new("restore", "Write a backup into the cluster", RunAsync)
    {
        Takes =
            [FileName, Paused, Replace, Prefix, Only, SkipConflicts, BackupLocation.Cluster, BackupLocation.Endpoint],
        Remarks = "It checks the file first, and writes nothing if any line would be refused. Without --replace, it "
            + "overwrites nothing. It brings back tasks that were deleted since the backup. Stop the old cluster "
            + "first, or both will send the callbacks. From a directory or bucket, it takes the newest backup "
            + "of the cluster.",
        Examples =
        [
            "xcron restore xcron.jsonl --dry-run",
            "xcron restore xcron.jsonl",
            "xcron restore xcron.jsonl --replace",
            "xcron restore xcron.jsonl --only pay/settle",
            "xcron restore s3://bucket/xcron/ --cluster 5f2c81d0",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        // One handle for all passes, so that a new backup under the same name is not written unchecked.
        var (path, opened) = await BackupLocation.OpenAsync(cli, cli.Get(FileName)!);
        await using var file = opened;
        if (path != cli.Get(FileName))
            Say(cli, $"The newest backup is {path}");
        if (file is not { CanSeek: true })
            throw CommandException.Usage($"{path}: must be a file, because it is read once to check and once to write");
        var checkedFile = SizeAndTimeOf(file);
        var whole = new Source(path, file, TextFile.IsGzip(path), Part: null, cli.Get(Paused));
        var origin = await DescribeAsync(cli, whole);
        var source = whole with { Part = await FindPartAsync(cli, whole) };

        var result = await ImportAsync(cli, source, isDryRun: true);
        var found = result.Data;
        if (source.Part is not null && found is { Finished: > 0, Created: 0, Unchanged: 0 })
            throw new CommandException(ExitCode.Failed, $"{path}: these tasks have finished, so an export skips them");
        var isNeeded = found.Created > 0 || found.Others?.Any(static kind => kind.Created > 0) == true;
        Say(cli, origin);
        WarnOfSkipped(cli, path, found.Errors);
        foreach (var line in PlanOf(cli, AsResumed(found), source.Part, isNeeded))
            Say(cli, line);
        if (isNeeded && !cli.IsDryRun)
        {
            // After the yes, another dry run checks that neither the cluster nor the file has changed meanwhile.
            await cli.ConfirmAsync(
                $"{(cli.Get(Paused) ? "Tasks are created paused" : "Tasks start at once")}. "
                    + $"Restore into {cli.Api.Node}?",
                $"the cluster or {path}",
                async () => IsWithin((await ImportAsync(cli, source, isDryRun: true)).Data, found)
                    && SizeAndTimeOf(file) == checkedFile);
            result = await ImportAsync(cli, source, isDryRun: false);
            WarnOfSkipped(cli, path, result.Data.Errors.ExceptBy(found.Errors.Select(NumberOf), NumberOf));
            Say(cli, result.Data.Failed == 0
                ? Styled.Green("Restored.")
                : Styled.Yellow($"Restored only in part.{LossOf(result.Data)}"));
            if ((source.IsPaused && result.Data.Created > 0) || result.Data.Replaced > 0)
            {
                Say(cli, "A resume first lists the runs that may have been sent since the backup.");
                Say(cli, "Paused tasks send nothing. Delete those that must not run any more, and resume the others:");
                Say(cli, $"  {CommandLines.ListRestored}");
                Say(cli, $"  {CommandLines.ResumeAllRestored}");
            }
        }

        if (cli.IsJson)
            cli.Terminal.Json(result.Json);
        return ExitCode.Ok;
    }

    /// <summary>Paused tasks send nothing, so the plan shows what their resume will send.</summary>
    private static ImportResponse AsResumed(ImportResponse found) =>
        found is { OverdueAtResume: { } overdue, OverdueTasksAtResume: { } tasks }
            ? found with { Overdue = overdue, OverdueTasks = tasks }
            : found;

    private static IEnumerable<Styled> PlanOf(Invocation cli, ImportResponse found, BackupPart? part, bool isNeeded)
    {
        const int MaxRelatives = 10;
        yield return isNeeded ? $"To create: {ListCounts(found, isCreated: true)}." : "There is nothing to restore.";
        if (found.Failed > 0)
            yield return LeftOut(cli, found);
        foreach (var line in ReplacementsOf(cli, found))
            yield return line;
        if (ListCounts(found, isCreated: false) is { Length: > 0 } existing)
            yield return $"Already there: {existing}.";
        if (found.Finished > 0)
            yield return $"Skipped: {Words.Count(found.Finished, "finished task")}.";
        if (part?.Relatives is [_, ..] relatives)
        {
            yield return $"Linked to them: {string.Join(", ", relatives.Take(MaxRelatives))}"
                + (relatives.Count > MaxRelatives ? $" and {relatives.Count - MaxRelatives} more." : ".");
        }

        if (found.OneTime > 0)
        {
            yield return Styled.Yellow(
                $"One-time tasks that have not finished: {Words.Number(found.OneTime)}. They may have run, or been "
                + "deleted, since the backup.");
        }

        if (found.Overdue > 0)
        {
            var when = cli.Get(Paused) ? "as soon as you resume them" : "at once";
            yield return Styled.Yellow($"Late, and sent {when}: {Words.Count(found.Overdue, "task")}.");
            foreach (var task in found.OverdueTasks)
                yield return $"  {task.Name ?? task.TaskId}  {cli.Times.WithOffset(task.ScheduledTime)}";
            if (found.Overdue > found.OverdueTasks.Count)
                yield return $"  and {Words.Number(found.Overdue - found.OverdueTasks.Count)} more";
        }

        if (found.Overdue + found.OneTime > 0 && !cli.Get(Paused))
            yield return "Without --paused=false, nothing is sent until you have looked at the tasks and resumed them.";
    }

    private static IEnumerable<Styled> ReplacementsOf(Invocation cli, ImportResponse found)
    {
        if (found.ReplacedTasks is not { } tasks)
            yield break;
        yield return Styled.Yellow($"To replace, and paused with their chains: {Words.Count(found.Replaced, "task")}.");
        foreach (var task in tasks)
        {
            yield return $"  {task.Name}  {task.ReplacedTaskId} becomes {task.TaskId}";
            if (task.Differs)
                yield return "    It gets the definition of the file, which is different.";
            if (task.Settled.Count > 0)
                yield return $"    Resolved, and not sent again: {Times(task.Settled)}";
            if (task.Failed.Count > 0)
                yield return Styled.Yellow($"    Failed, for you to retry or dismiss: {Times(task.Failed)}");
            if (task.Runs - task.Settled.Count - task.Failed.Count is > 0 and var more)
                yield return $"    Not sent again either: the times of {Words.Count(more, "earlier run")}";
        }

        if (found.Replaced > tasks.Count)
            yield return $"  and {Words.Number(found.Replaced - tasks.Count)} more";

        string Times(IEnumerable<Moment> times) => string.Join(", ", times.Select(time => cli.Times.WithOffset(time)));
    }

    private static long NumberOf(RejectedLine line) => line.Line;

    private static void WarnOfSkipped(Invocation cli, string path, IEnumerable<RejectedLine> lines)
    {
        foreach (var line in lines)
            cli.Terminal.Warn($"{path}:{line.Line}: skipped: {WithLoss(line)}");
    }

    private static string WithLoss(RejectedLine line) =>
        $"{line.Message}{(line.Unsettled == 0 ? "" : $" (it has {Words.Count(line.Unsettled, "run")} to do)")}";

    private static Styled LeftOut(Invocation cli, ImportResponse found) =>
        Styled.Yellow($"Left out: {Words.Count(found.Failed, "line")}.{LossOf(found)}{ReplaceAdvice(cli, found)}");

    private static string LossOf(ImportResponse found) =>
        found.Errors.Sum(static line => line.Unsettled) is > 0 and var times
            ? $" That drops {Words.Count(times, "run")} to do."
            : "";

    private static string ReplaceAdvice(Invocation cli, ImportResponse found) =>
        !cli.Get(Replace) && found.Errors.Any(static line => line.Replaceable)
            ? " With --replace, the tasks of the file take the place of those with their names, and keep the runs "
                + "that are unresolved."
            : "";

    /// <summary>
    /// Whether the node has rejected any task that --only names, or all tasks that --only and --prefix select.
    /// </summary>
    private static bool LacksAsked(BackupPart? part, ImportResponse found) => part is not null
        && (found.Errors.Any(line => part.Named.Contains(line.Line))
            || part.Asked.IsSubsetOf(found.Errors.Select(NumberOf)));

    /// <summary>What --prefix and --only select from the file, or null if all of it is restored.</summary>
    private static async Task<BackupPart?> FindPartAsync(Invocation cli, Source source)
    {
        var prefix = cli.Get(Prefix);
        var names = cli.Get(Only) ?? [];
        if (prefix is "" || names.Contains(""))
            throw CommandException.Usage("--prefix or --only is empty");
        try
        {
            if (prefix is null && names.Length == 0)
                return null;
            var lines = ShowProgressAsync(cli, source.File, LinesOf(cli, source), "Searching");
            return await BackupPart.FindAsync(lines, prefix, names, cli.Get(Replace));
        }
        catch (InvalidDataException error)
        {
            throw CommandException.Usage($"{source.Path}: {error.Message}");
        }
    }

    private static IAsyncEnumerable<LineReader.Line> LinesOf(Invocation cli, Source source) =>
        BackupFile.ReadLinesAsync(source.File, source.IsGzip, cli.Interrupt);

    /// <summary>Changes if the open file is written again in place.</summary>
    private static (long Bytes, DateTime Written) SizeAndTimeOf(FileStream file) =>
        (RandomAccess.GetLength(file.SafeFileHandle), File.GetLastWriteTimeUtc(file.SafeFileHandle));

    /// <summary>Whether it creates no more than was shown. A task that was deleted since must not come back.</summary>
    private static bool IsWithin(ImportResponse now, ImportResponse shown) =>
        now.Created <= shown.Created && now.Replaced <= shown.Replaced && now.Failed == shown.Failed
        && (now.Others ?? []).All(kind =>
            kind.Created <= (shown.Others?.FirstOrDefault(other => other.Kind == kind.Kind)?.Created ?? 0));

    private static void Say(Invocation cli, Styled line)
    {
        if (cli.IsJson)
            cli.Terminal.Note(line);
        else
            cli.Terminal.Line(line);
    }

    /// <summary>
    /// Lists how many of each kind are created, or else are already there, such as "3 tasks, 1 queue". Changes of the
    /// journal are listed only if they are created.
    /// </summary>
    private static string ListCounts(ImportResponse found, bool isCreated)
    {
        ImportedKind tasks = new() { Kind = "tasks", Created = found.Created, Unchanged = found.Unchanged };
        return string.Join(
            ", ",
            from kind in (found.Others ?? []).Prepend(tasks)
            let count = isCreated ? kind.Created : kind.Unchanged
            where count > 0 && (isCreated || kind.Kind != $"{BackupLines.ChangeKey}s")
            select BackupWords.Count(count, kind.Kind));
    }

    private static async Task<string> DescribeAsync(Invocation cli, Source source)
    {
        try
        {
            return await BackupFile.ReadFirstLineAsync(source.File, source.IsGzip, cli.Interrupt) is { } first
                ? $"Backup of {cli.Times.Full(new Moment(first.TimeMs))}, by xcron {first.Release}."
                    + (first.IsStale ? " It is stale, so it can lack changes from before that time." : "")
                : "This is an export. It has no last line, so lines that are missing cannot be noticed.";
        }
        catch (InvalidDataException error)
        {
            throw CommandException.Usage($"{source.Path}: is not a backup: {error.Message}");
        }
    }

    private static async Task<ApiReply<ImportResponse>> ImportAsync(Invocation cli, Source source, bool isDryRun)
    {
        var (path, file, isGzip, part, isPaused) = source;
        try
        {
            return await cli.Api.SendAsync<ImportResponse>(new ApiRequest("import")
            {
                Query =
                [
                    ("dry_run", isDryRun ? "true" : null), ("paused", isPaused ? "true" : "false"),
                    ("replace", cli.Get(Replace) ? "true" : null),

                    // Only some tasks of a backup do not end the problem data_lost, for example.
                    ("part", part is null ? null : "true"),
                ],
                Body = () => ShowProgressAsync(
                    cli, file, part?.PiecesAsync(LinesOf(cli, source)) ?? ReadAsync(cli, file),
                    isDryRun ? "Checking" : "Restoring"),
                IsGzip = isGzip && part is null,
                IsRepeatable = true,
                IsDryRun = isDryRun,
                Timeout = MaxSilence,
            });
        }
        catch (ApiException error) when (error.Envelope.DataAs<ImportResponse>() is { } refused)
        {
            // The node reports rejected lines as an error. With --skip-conflicts, that counts as a result, if all of
            // them are conflicts and the tasks that the user has asked for are not lost by it.
            var maySkip = HasOnlyConflicts(error, refused) && !LacksAsked(part, refused);
            if (!cli.Get(SkipConflicts) || !maySkip)
                throw Refusal(cli, path, error, refused, maySkip);
            return new(refused, (JsonElement)error.Envelope.Data!);
        }
        catch (Exception error) when (!isDryRun && error is CommandException or OperationCanceledException)
        {
            cli.Terminal.Warn(RunAgain);
            throw;
        }
    }

    /// <summary>Whether the node has read the whole file.</summary>
    private static bool RefusesOnlyLines(ApiException error) => error.Envelope.Reason == ApiReason.LinesRejected;

    /// <summary>
    /// Whether all rejected lines are conflicts that will not go away by waiting. A node lists only the first errors,
    /// and the others could be of any kind. So this is false if the list is cut.
    /// </summary>
    private static bool HasOnlyConflicts(ApiException error, ImportResponse refused) => RefusesOnlyLines(error)
        && refused.Failed == refused.Errors.Count(static line => line is
        {
            Code: ApiCode.Conflict,
            Reason: not (ApiReason.UpgradePending or ApiReason.RunInProgress or ApiReason.ConcurrentChange),
        });

    private static CommandException Refusal(
        Invocation cli, string path, ApiException error, ImportResponse refused, bool maySkip)
    {
        if (cli.IsJson)
            cli.Terminal.Json($"{error.Envelope.Data}");
        foreach (var line in refused.Errors)
            cli.Terminal.Note($"{path}:{line.Line}: {WithLoss(line)}");

        // The node's message repeats the first line, or goes on with what an import without a check would write.
        var message = error.Envelope.Message ?? "";
        if (RefusesOnlyLines(error))
            message = $"{refused.Failed} of {Words.Count(refused.Lines, "line")} cannot be restored";
        else if (refused is { DryRun: true, Stop: { } stop })
            message = $"line {stop.Line}: {stop.Message}";
        var exit = refused.DryRun && error.Code == ApiCode.BadRequest ? ExitCode.Usage : error.Exit;
        var advice = ReplaceAdvice(cli, refused)
            + (maySkip ? $" With --skip-conflicts, the other lines are restored.{LossOf(refused)}" : "");
        var outcome = refused.DryRun ? "Nothing was written." : RunAgain;
        return new(exit, $"{path}: {message}") { Details = [outcome + advice] };
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(Invocation cli, FileStream file)
    {
        var step = new byte[StepBytes];
        file.Position = 0;
        while (await file.ReadAsync(step, cli.Interrupt) is > 0 and var count)
            yield return step.AsMemory(0, count);
    }

    private static async IAsyncEnumerable<TPiece> ShowProgressAsync<TPiece>(
        Invocation cli, FileStream file, IAsyncEnumerable<TPiece> pieces, string step)
    {
        var length = file.Length;
        await foreach (var piece in pieces)
        {
            yield return piece;
            cli.Terminal.ShowProgress((double)file.Position / length, step);
        }
    }

    /// <summary>What is restored. Without a part, that is the whole file.</summary>
    private sealed record Source(string Path, FileStream File, bool IsGzip, BackupPart? Part, bool IsPaused);
}
