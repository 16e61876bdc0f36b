using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>The part of a request that every action has: the fields dry_run and plan.</summary>
internal sealed class Intent(PlanAction action)
{
    public PlanAction Action { get; set; } = action;

    public bool IsDryRun { get; set; }

    /// <summary>Dropped once it is read, because it can be large.</summary>
    public string? Token { get; set; }

    /// <summary>What the call may touch. Set by <see cref="ReadPlan"/>.</summary>
    public Plan Plan { get; set; } = Plan.None;

    /// <summary>Whether the call must see all earlier writes, because it makes a plan or is checked by one.</summary>
    public bool IsPlanned => IsDryRun || Plan.IsWhole;

    /// <summary>Call this once the action is known. Returns the error, or null.</summary>
    public ApiError? ReadPlan()
    {
        var error = PlanTokens.Read(Token, Action, out var plan);
        Plan = plan;
        Token = null;
        return error;
    }

    /// <summary>Null in a real call.</summary>
    public PlanDraft? NewDraft(StateAccess state) => IsDryRun ? new(state, Action) : null;
}

internal static class IntentFields
{
    public static ObjectReader<TRequest> WithIntent<TRequest>(
        this ObjectReader<TRequest> reader, Func<TRequest, Intent> of)
        where TRequest : class => reader
        .Flag(
            "dry_run", "Changes nothing. Says what the call would do, and returns a plan.",
            (request, value) => of(request).IsDryRun = value)
        .Text(PlanTokens.Field, (request, token) => of(request).Token = token);
}
