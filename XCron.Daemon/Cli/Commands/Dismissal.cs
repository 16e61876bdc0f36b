using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Dismisses one time, or all up to it, in a task or a chain, and says which times will never run.</summary>
/// <param name="time">The time, or the last one.</param>
/// <param name="isUntil">Whether the earlier times are dismissed too.</param>
/// <param name="followers">What the later steps do with the time: "dismiss", "run", or null to leave them.</param>
internal sealed class Dismissal(Invocation cli, TaskResponse task, Moment time, bool isUntil, string? followers)
{
    private const int MaxNamed = 10;

    /// <summary>Names the time in advice. Without this option, a second command could choose the next time.</summary>
    private string Option => $"{(isUntil ? "--until" : "--at")} {cli.Times.Format(time, "yyyy-MM-ddTHH:mm:sszzz")}";

    /// <param name="skips">Whether --skip was given. With in_order, a run without any attempt needs it.</param>
    /// <param name="asks">Whether the command has chosen the time, so that the person must agree.</param>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(bool skips, bool asks)
    {
        var (plan, needsSkip) = await PlanAsync(skips, isQuiet: !asks && !cli.IsDryRun);
        var what = Describe(plan.Steps);
        if (cli.IsDryRun)
        {
            SayLosses("would", plan);
            cli.ShowEffects(plan.Preview);
            if (needsSkip)
                cli.Terminal.Warn("a run has had no attempt; to dismiss it, add --skip");
            return cli.ReportDryRun($"Would dismiss {what}.", BodyOf(skips));
        }

        if (needsSkip)
        {
            await AskToSkipAsync(plan, what);
        }
        else if (asks)
        {
            cli.ShowEffects(plan.Preview);
            await cli.ConfirmAsync($"Dismiss {what}?");
        }

        try
        {
            var request = RequestOf(skips || needsSkip);
            return Report(plan, await cli.Api.CarryOutAsync<DismissResponse>(request, plan.Plan!));
        }
        catch (Exception error) when (
            plan.Steps?.Count > 1 && error is CommandException { IsTemporary: true } or OperationCanceledException)
        {
            cli.Terminal.Note($"Some steps may be dismissed. To go on, repeat the command with {Option}");
            throw;
        }
    }

    private async Task<(DismissResponse Plan, bool NeedsSkip)> PlanAsync(bool skips, bool isQuiet)
    {
        try
        {
            var reply = await cli.Api.PlanAsync<DismissResponse>(RequestOf(skips) with { IsQuiet = isQuiet });
            return (reply.Data, false);
        }
        catch (ApiException error) when (error.Envelope.Reason == ApiReason.SkipRequired && !skips)
        {
            return ((await PlanAsync(skips: true, isQuiet)).Plan, true);
        }
    }

    /// <summary>--yes does not stand for --skip, because the writer of a script may not have thought of it.</summary>
    private async Task AskToSkipAsync(DismissResponse plan, string what)
    {
        var losses = LossesOf("would", plan).DefaultIfEmpty($"{what} would never run.").ToList();
        if (!cli.Asks || !cli.Terminal.CanAsk)
        {
            throw new CommandException(ExitCode.Failed, "a run has had no attempt; to dismiss it, add --skip")
            {
                Details = losses,
            };
        }

        losses.ForEach(loss => cli.Terminal.Note(loss));
        await cli.ConfirmAsync($"Dismiss {what}, and skip what has had no attempt?");
    }

    private int Report(DismissResponse plan, ApiReply<DismissResponse> reply)
    {
        // A watched task also changes if the dismissal covers future times, which the response does not count.
        var response = reply.Data;
        var coversFuture = task.Watched && isUntil && time.UnixMs > cli.Times.Now.UnixMs;
        var hasChanged = coversFuture || response.Dismissed > 0;

        // If nothing has changed, the warnings tell why. A time that was dismissed before gives none, and counts as a
        // success. A wrong time gives one.
        var isDone = hasChanged || response.Warnings is null;
        var changed = response.Steps?.Where(step => coversFuture || step.Dismissed > 0);
        var left = task.Watched && changed is null ? $"Still outstanding: {Words.Number(response.Outstanding)}." : null;
        var sentence = hasChanged || (isDone && changed is null)
            ? $"Dismissed {Describe(changed)}."
            : "Nothing was dismissed.";
        cli.Report(Words.Join(" ", sentence, left), reply.Json);
        if (response.Dismissed > 0)
            SayLosses("will", plan);
        if (response.Dismissed > 0 && task.Followers is not null && followers is null)
        {
            // The node warns if the followers still owe the time.
            var advice = response.Warnings is null
                ? null
                : $"To dismiss them too: xcron dismiss {task.Label} {Option} --chain";
            cli.Terminal.Note(Words.Join(" ", "No next step starts.", advice));
        }

        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    /// <param name="steps">Null for the task alone.</param>
    private string Describe(IEnumerable<DismissedStep>? steps) =>
        $"{string.Join(", ", steps?.Select(static step => step.Name ?? step.TaskId) ?? [task.Label])} "
        + $"{(isUntil ? "for all runs up to" : "for")} {cli.Times.WithOffset(time)}"
        + (followers == "run" ? ", so that the next steps start" : "");

    private ApiRequest RequestOf(bool skips) => ApiRequest.Post("dismissRun", BodyOf(skips), isRepeatable: true);

    private JsonObject BodyOf(bool skips)
    {
        var body = new JsonObject { ["task_id"] = task.TaskId };
        body[isUntil ? "until" : "scheduled_time"] = UnixTime.Format(time.UnixMs);
        if (skips)
            body["skip"] = true;
        if (followers is not null)
            body["followers"] = followers;
        return body;
    }

    private void SayLosses(string verb, DismissResponse plan)
    {
        foreach (var loss in cli.IsJson ? [] : LossesOf(verb, plan))
            cli.Terminal.Paragraph(loss);
    }

    private IEnumerable<string> LossesOf(string verb, DismissResponse plan) =>
        from run in plan.Preview?.Runs ?? []
        group cli.Times.WithOffset(run.ScheduledTime) by run.Name ?? run.TaskId into times
        select $"{times.Key} {verb} never run for {string.Join(", ", times.Take(MaxNamed))}"
            + (times.Count() > MaxNamed ? $" and all later times up to {cli.Times.WithOffset(time)}." : ".");
}
