using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Dismisses one time, or all up to it, in a task or a chain, and says which times will never run.</summary>
internal sealed class Dismissal(Invocation cli, Moment time, bool isUntil, bool skips)
{
    private const int MaxNamed = 10;
    private const int MaxCounted = 1000;

    private bool IsPlanned => isUntil && time.UnixMs > cli.Times.Now.UnixMs;

    /// <summary>Without it, a second command could choose the next time.</summary>
    private string Option => $"{(isUntil ? "--until" : "--at")} {cli.Times.Format(time, "yyyy-MM-ddTHH:mm:sszzz")}";

    public string Describe(List<TaskResponse> steps) => $"{string.Join(", ", steps.Select(step => step.Label))} "
        + $"{(isUntil ? "for all runs up to" : "for")} {cli.Times.WithOffset(time)}";

    public JsonObject BodyOf(TaskResponse task, bool alsoSkips = false)
    {
        var body = new JsonObject { ["task_id"] = task.TaskId };
        body[isUntil ? "until" : "scheduled_time"] = UnixTime.Format(time.UnixMs);
        if (skips || alsoSkips)
            body["skip"] = true;
        return body;
    }

    public async Task PreviewAsync(List<TaskResponse> steps)
    {
        foreach (var step in steps)
            SayLoss("would", step, await ListAsync(step));
    }

    /// <returns>The exit code.</returns>
    public async Task<int> DismissAsync(TaskResponse task)
    {
        var (reply, lost) = await SendAsync(task, alsoSkips: false);
        Warn(reply.Data);
        var isDone = HasChanged(task, reply.Data) || reply.Data.Warnings?.Any() != true;
        var left = task.Watched ? $"Still outstanding: {Words.Number(reply.Data.Outstanding)}." : null;
        cli.Report(
            Words.Join(" ", isDone ? $"Dismissed {Describe([task])}." : "Nothing was dismissed.", left), reply.Json);
        SayLoss("will", task, lost);
        if (lost.Count > 0 && task.Followers is not null)
        {
            // Without in_order, only a needed step owes the time, and the node warns of that.
            var advice = task.IsInOrder || reply.Data.Warnings?.Any() == true
                ? $"To dismiss them too: xcron dismiss {task.Label} {Option} --chain"
                : null;
            cli.Terminal.Note(Words.Join(" ", "No next step starts.", advice));
        }

        return isDone ? ExitCode.Ok : ExitCode.Failed;
    }

    /// <summary>
    /// The first step goes first. If the command ends halfway, the next step owes the time, and status says so. In the
    /// other order, a first step that succeeds meanwhile would silently lose its followers.
    /// </summary>
    /// <returns>The exit code.</returns>
    public async Task<int> DismissChainAsync(List<TaskResponse> steps)
    {
        var (replies, changed) = (new List<ApiReply<DismissResponse>>(), new List<TaskResponse>());
        var isSettled = true;
        foreach (var step in steps.Where(step => step.Watched || step.FailCount > 0))
        {
            try
            {
                // A later step cannot have had an attempt for a time that the one before it has not done.
                var (reply, lost) = await SendAsync(step, steps[0].IsInOrder && step.Predecessor is not null);
                replies.Add(reply);
                SayLoss("will", step, lost);
                if (HasChanged(step, reply.Data))
                    changed.Add(step);

                // The other warnings say that the step had nothing to dismiss, or that the next one owes the time.
                var isLeft = reply.Data.Dismissed == 0 && (await ListAsync(step)).Count > 0;
                isSettled &= !isLeft;
                if (isLeft || (!step.IsInOrder && reply.Data.Dismissed > 0))
                    Warn(reply.Data);
            }
            catch (ApiException error) when (error.Envelope.Reason == ApiReason.NotWatched)
            {
                // The step has not failed for this time.
            }
            catch (Exception error) when (changed.Count > 0 && error is CommandException or OperationCanceledException)
            {
                cli.Terminal.Note($"Dismissed only {Describe(changed)}. To go on, repeat the command with {Option}");
                throw;
            }
        }

        var result = new JsonObject
        {
            ["dismissed"] = replies.Sum(static reply => reply.Data.Dismissed),
            ["steps"] = new JsonArray([.. replies.Select(static reply => JsonObject.Create(reply.Json))]),
        };
        cli.Report(
            changed.Count > 0 ? $"Dismissed {Describe(changed)}." : "Nothing was dismissed.",
            JsonElement.Parse(result.ToJsonString()));

        // With skip, the node refuses a time that the chain never had. Otherwise no change may mean a wrong time.
        var isKnown = changed.Count > 0 || isUntil || (steps[0].IsInOrder && replies.Count > 1);
        return isSettled && isKnown ? ExitCode.Ok : ExitCode.Failed;
    }

    private bool HasChanged(TaskResponse task, DismissResponse response) =>
        response.Dismissed > 0 || (task.Watched && IsPlanned);

    private void Warn(DismissResponse response)
    {
        foreach (var warning in response.Warnings ?? [])
            cli.Terminal.Warn(warning);
    }

    /// <summary>--yes does not stand for --skip, because the writer of a script may not have thought of it.</summary>
    private async Task<(ApiReply<DismissResponse> Reply, List<Moment> Lost)> SendAsync(
        TaskResponse task, bool alsoSkips)
    {
        var lost = await ListAsync(task);
        try
        {
            var reply = await cli.Api.SendAsync<DismissResponse>(
                ApiRequest.Post("dismissRun", BodyOf(task, alsoSkips), isRepeatable: true) with { IsQuiet = true });
            return (reply, HasChanged(task, reply.Data) ? lost : []);
        }
        catch (ApiException error) when (error.Envelope.Reason == ApiReason.SkipRequired && !alsoSkips)
        {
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
            return await SendAsync(task, alsoSkips: true);
        }
    }

    /// <summary>The times that the dismissal ends. Without in_order, open and coming ones are still sent.</summary>
    private async Task<List<Moment>> ListAsync(TaskResponse task)
    {
        try
        {
            return await Read("unsettled").Concat(task.IsInOrder ? Read("due") : AsyncEnumerable.Empty<Moment>())
                .Distinct().OrderBy(static one => one.UnixMs).ToListAsync(cli.Interrupt);
        }
        catch (ApiException error) when (error.Code == ApiCode.BadRequest)
        {
            // A node of 0.4 has no such list.
            return [];
        }

        // A time in whole seconds also means the one within that second.
        IAsyncEnumerable<Moment> Read(string status) => cli.Api.ListRuns(
            [
                ("task_id", task.TaskId),
                ("status", status),
                ("since", isUntil ? null : UnixTime.Format(time.UnixMs)),
                ("until", UnixTime.Format(time.UnixMs + (time.UnixMs % 1000 == 0 && !IsPlanned ? 1000 : 1))),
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
        $"{task.Label} {verb} never run for {string.Join(", ", times.Take(MaxNamed).Select(cli.Times.Exact))}"
        + (times.Count <= MaxNamed ? "."
            : times.Count >= MaxCounted ? $" and all later times up to {cli.Times.Exact(time)}."
            : $" and {times.Count - MaxNamed} more, up to {cli.Times.Exact(times[^1])}.");
}
