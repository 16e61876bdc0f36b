using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// The steps of every action: the node plans it in a dry run, the person agrees, and the same request goes out with
/// that plan. The node decides what needs a question, and refuses whatever has changed since.
/// </summary>
internal static class Plans
{
    /// <summary>
    /// How long a bulk call may show no progress. Behind a load balancer, it may never show any. The client still
    /// notices at once if the node dies.
    /// </summary>
    private static readonly TimeSpan BulkTimeout = TimeSpan.FromHours(1);

    /// <summary>The warnings of the response are shown.</summary>
    public static Task<ApiReply<TData>> PlanAsync<TData>(this ApiClient api, ApiRequest request)
        where TData : class =>
        api.SendAsync<TData>(request.With("dry_run", "true") with { IsDryRun = true, IsRepeatable = true });

    public static Task<ApiReply<TData>> CarryOutAsync<TData>(this ApiClient api, ApiRequest request, string plan)
        where TData : class => api.SendAsync<TData>(request.With("plan", $"\"{plan}\""));

    /// <summary>A person is asked after any warning. A script needs --yes only for a confirmation.</summary>
    public static async Task AgreeAsync(this Invocation cli, ChangeResponse plan, string question)
    {
        if (plan.Preview is not { Confirm: [_, ..] } && (plan.Warnings is null || !cli.Terminal.CanAsk))
            return;

        cli.ShowEffects(plan.Preview);
        await cli.ConfirmAsync(question);
    }

    public static void ShowEffects(this Invocation cli, PlanPreview? preview)
    {
        foreach (var effect in preview?.Effects ?? [])
            cli.Terminal.Note(effect.English);
    }

    /// <param name="fields">The filters, and any other fields. They are changed.</param>
    /// <param name="until">When a pause ends, the last time to dismiss, or null.</param>
    public static ApiRequest OfBulk(string action, JsonObject fields, Moment? until = null)
    {
        fields["action"] = action;
        if (until is not null)
            fields["until"] = until.ToApi();
        return ApiRequest.Post("changeTasks", fields, isRepeatable: false) with { Timeout = BulkTimeout, Tasks = 0 };
    }

    /// <summary>Asks, and changes what the plan has counted. --yes agrees to all that the filters find.</summary>
    /// <param name="needsPlan">Whether the plan is sent even with --yes.</param>
    public static async Task<ChangeTasksResponse> AskAndChangeAsync(
        this Invocation cli, ApiRequest request, ChangeTasksResponse plan, string question, bool needsPlan = false)
    {
        cli.ShowEffects(plan.Preview);
        request = request with { Tasks = plan.Changed + plan.Unchanged + plan.Refused };
        if (!cli.Asks && !needsPlan)
            return (await cli.Api.SendAsync<ChangeTasksResponse>(request)).Data;
        if (plan.Plan is not { } token)
        {
            throw CommandException.Usage(
                $"these are too many for a question; use narrower filters{(needsPlan ? "" : ", or add --yes")}");
        }

        await cli.ConfirmAsync(question);
        return (await cli.Api.CarryOutAsync<ChangeTasksResponse>(request with { IsRepeatable = true }, token)).Data;
    }
}
