using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Dismisses one time, or all up to it, in a task or a chain, and says which times will never run.</summary>
/// <param name="steps">The task that the call names, and then the later steps that it dismisses too.</param>
/// <param name="time">The time, or the last one.</param>
/// <param name="isUntil">Whether the earlier times are dismissed too.</param>
/// <param name="followers">What the later steps do with the time: "dismiss", "run", or null to leave them.</param>
internal sealed class Dismissal(Invocation cli, List<TaskResponse> steps, Moment time, bool isUntil, string? followers)
{
    private const int MaxNamed = 10;
    private const int MaxCounted = 1000;

    public string What => Describe(steps);

    private bool ReachesIntoFuture => isUntil && time.UnixMs > cli.Times.Now.UnixMs;

    /// <summary>Names the time in advice. Without this option, a second command could choose the next time.</summary>
    private string Option => $"{(isUntil ? "--until" : "--at")} {cli.Times.Format(time, "yyyy-MM-ddTHH:mm:sszzz")}";

    /// <summary>
    /// The until for listRuns, which excludes that time. A time in whole seconds covers that second, so 01:00:00 also
    /// finds a run at 01:00:00.250.
    /// </summary>
    private long ListUntilMs
    {
        get
        {
            var coversWholeSecond = time.UnixMs % 1000 == 0 && !ReachesIntoFuture;
            return time.UnixMs + (coversWholeSecond ? 1000 : 1);
        }
    }

    /// <param name="skips">Whether --skip was given. With in_order, a run without any attempt needs it.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> PreviewAsync(bool skips)
    {
        foreach (var (step, lost) in await ListAllAsync())
            SayLoss("would", step, lost);
        await ShowWarningsAsync(skips);
        return cli.ReportDryRun($"Would dismiss {What}.", BodyOf(skips));
    }

    /// <inheritdoc cref="PreviewAsync"/>
    public async Task<int> DismissAsync(bool skips)
    {
        var task = steps[0];

        // The losses are the times that will never run. They are read first, because the dismissal settles them.
        var losses = await ListAllAsync();
        var reply = await SendAsync(skips, losses);
        var response = reply.Data;

        // A watched step also changes if the dismissal covers future times, which the response does not count.
        var changed = steps.FindAll(step => (step.Watched && ReachesIntoFuture) || HasDismissedTimeOf(step, response));

        // If nothing has changed, the warnings tell why. A time that was dismissed before gives none, and counts as a
        // success. A wrong time gives one.
        var isDone = changed.Count > 0 || response.Warnings?.Any() != true;
        var left =
            task.Watched && steps.Count == 1 ? $"Still outstanding: {Words.Number(response.Outstanding)}." : null;
        var sentence = changed.Count > 0 ? $"Dismissed {Describe(changed)}."
            : isDone && steps.Count == 1 ? $"Dismissed {What}."
            : "Nothing was dismissed.";
        cli.Report(Words.Join(" ", sentence, left), reply.Json);
        losses.RemoveAll(loss => loss.Times.Count == 0 || !changed.Contains(loss.Step));
        losses.ForEach(loss => SayLoss("will", loss.Step, loss.Times));
        if (losses.Count > 0 && task.Followers is not null && followers is null)
        {
            // The followers were left alone, so advise --chain if they still owe the time. With in_order they do.
            // Without it, the steps of a watched chain do, and then the node has sent a warning.
            var advice = task.IsInOrder || response.Warnings?.Any() == true
                ? $"To dismiss them too: xcron dismiss {task.Label} {Option} --chain"
                : null;
            cli.Terminal.Note(Words.Join(" ", "No next step starts.", advice));
        }

        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    /// <summary>A response without a list of steps has only the total, which then stands for each step.</summary>
    private static bool HasDismissedTimeOf(TaskResponse step, DismissResponse response) =>
        response.Steps?.Any(one => one.TaskId == step.TaskId && one.Dismissed > 0) ?? response.Dismissed > 0;

    /// <summary>Shows the warnings of a dry run.</summary>
    private async Task ShowWarningsAsync(bool skips)
    {
        var body = BodyOf(skips);
        body["dry_run"] = true;
        try
        {
            await cli.Api.SendAsync<DismissResponse>(ApiRequest.Post("dismissRun", body, isRepeatable: true));
        }
        catch (ApiException error) when (!error.IsTemporary)
        {
            cli.Terminal.Warn($"the node would refuse this: {error.Message}");
        }
    }

    private string Describe(List<TaskResponse> some) => $"{string.Join(", ", some.Select(step => step.Label))} "
        + $"{(isUntil ? "for all runs up to" : "for")} {cli.Times.WithOffset(time)}"
        + (followers == "run" ? ", so that the next steps start" : "");

    private JsonObject BodyOf(bool skips)
    {
        var body = new JsonObject { ["task_id"] = steps[0].TaskId };
        body[isUntil ? "until" : "scheduled_time"] = UnixTime.Format(time.UnixMs);
        if (skips)
            body["skip"] = true;
        if (followers is not null)
            body["followers"] = followers;
        return body;
    }

    /// <summary>--yes does not stand for --skip, because the writer of a script may not have thought of it.</summary>
    private async Task<ApiReply<DismissResponse>> SendAsync(
        bool skips, List<(TaskResponse Step, List<Moment> Times)> losses)
    {
        try
        {
            return await cli.Api.SendAsync<DismissResponse>(
                ApiRequest.Post("dismissRun", BodyOf(skips), isRepeatable: true));
        }
        catch (ApiException error) when (error.Envelope.Reason == ApiReason.SkipRequired && !skips)
        {
            var (task, lost) = losses[0];
            var loss = lost.Count > 0 ? LossOf("would", task, lost) : $"{Describe([task])} would never run.";
            if (!cli.Asks || !cli.Terminal.CanAsk)
            {
                throw new CommandException(ExitCode.Failed, "a run has had no attempt; to dismiss it, add --skip")
                {
                    Details = [loss],
                };
            }

            cli.Terminal.Note(loss);
            await cli.ConfirmAsync(task, "Skip what has had no attempt?");
            return await SendAsync(skips: true, losses);
        }
        catch (Exception error) when (
            steps.Count > 1 && error is CommandException { IsTemporary: true } or OperationCanceledException)
        {
            cli.Terminal.Note($"Some steps may be dismissed. To go on, repeat the command with {Option}");
            throw;
        }
    }

    private async Task<List<(TaskResponse Step, List<Moment> Times)>> ListAllAsync()
    {
        var losses = new List<(TaskResponse, List<Moment>)>();
        foreach (var step in steps)
            losses.Add((step, await ListAsync(step)));
        return losses;
    }

    /// <summary>The times that the dismissal ends. Without in_order, open and coming ones are still sent.</summary>
    private async Task<List<Moment>> ListAsync(TaskResponse task)
    {
        return await Read("unsettled").Concat(task.IsInOrder ? Read("due") : AsyncEnumerable.Empty<Moment>())
            .Distinct().OrderBy(static one => one.UnixMs).ToListAsync(cli.Interrupt);

        IAsyncEnumerable<Moment> Read(string status) => cli.Api.ListRuns(
            [
                ("task_id", task.TaskId),
                ("status", status),
                ("since", isUntil ? null : UnixTime.Format(time.UnixMs)),
                ("until", UnixTime.Format(ListUntilMs)),
            ],
            MaxCounted).ReadAsync().Select(static row => row.Data)
            .Where(row => !row.Dismissed && (task.IsInOrder || row.Repair != RepairWords.Wait))
            .Select(static row => row.ScheduledTime);
    }

    private void SayLoss(string verb, TaskResponse task, List<Moment> times)
    {
        if (times.Count > 0 && !cli.IsJson)
            cli.Terminal.Paragraph(LossOf(verb, task, times));
    }

    private string LossOf(string verb, TaskResponse task, List<Moment> times) =>
        $"{task.Label} {verb} never run for {string.Join(", ", times.Take(MaxNamed).Select(cli.Times.WithOffset))}"
        + (times.Count <= MaxNamed ? "."
            : times.Count >= MaxCounted ? $" and all later times up to {cli.Times.WithOffset(time)}."
            : $" and {times.Count - MaxNamed} more, up to {cli.Times.WithOffset(times[^1])}.");
}
