using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Makes the error or the warning for an <see cref="OrderFault"/>, which says why a task with in_order cannot rely on a
/// task that it needs or follows. For example, "report" needs "pay", and "pay" is not watched. "report" is then the
/// fault's Task, "pay" is its Other, and its Cause is the one that the request changes. The messages name only tasks
/// that the API key sees.
/// </summary>
internal static class OrderFaults
{
    /// <summary>How many faults one response names.</summary>
    public const int MaxShown = 100;

    /// <summary>The first error that one change would cause in the present state, or null.</summary>
    /// <param name="after">The new definition, or empty for a delete.</param>
    public static ApiError? Refuse(StateAccess state, TaskRecord? before, EncodedDefinition after) =>
        state.Tasks.Order.NewCheck().Change(before, after).Errors.FirstOrDefault() is { } fault
            ? ErrorOf(fault, state.Guard)
            : null;

    public static ApiError ErrorOf(OrderFault fault, PrefixGuard? guard)
    {
        var task = Show(fault.Task, guard);
        var other = Show(fault.Other, guard);
        var problem = ProblemOf(fault.Kind);
        var follows = fault.Kind == OrderFaultKind.PredecessorNotInOrder;

        // The changed task has the wrong link itself.
        if (fault.Cause == fault.Task)
            return ApiError.BadRequest(TaskRefusals.WrongLink(follows, other, problem, AdviceOf(fault.Kind)));

        // The change would break the link of another task.
        var message = TaskRefusals.BreaksLink(
            task, VerbOf(fault), other, problem, follows ? TaskRefusals.OrderOfFollower : TaskRefusals.NameInNeeds);
        return fault.Kind == OrderFaultKind.Cycle
            ? new ApiError(ApiCode.BadExpression, message)
            : new ApiError(ApiCode.Conflict, message, ApiReason.HasFollowers);
    }

    public static Wording WarningOf(OrderFault fault, PrefixGuard? guard) =>
        TaskRefusals.BrokenLink(
            Show(fault.Task, guard), VerbOf(fault), Show(fault.Other, guard), ProblemOf(fault.Kind),
            fault.Blocks ? TaskRefusals.RunsWait : TaskRefusals.ToCorrect, AdviceOf(fault.Kind));

    public static IEnumerable<Wording> WarningsOf(OrderCheck check, PrefixGuard? guard) =>
        check.NewFaults().Take(MaxShown).Select(fault => WarningOf(fault, guard));

    private static Wording Show(string name, PrefixGuard? guard)
    {
        var isHidden = guard is not null && !guard.Prefix.Covers(name);
        return isHidden ? TaskRefusals.UnseenTask : Wording.Same($"\"{name}\"");
    }

    private static Wording VerbOf(OrderFault fault) =>
        fault.Kind == OrderFaultKind.PredecessorNotInOrder ? TaskRefusals.FollowsInOrder : TaskRefusals.DependsOn;

    private static Wording ProblemOf(OrderFaultKind kind) => kind switch
    {
        OrderFaultKind.PredecessorNotInOrder => TaskRefusals.NotInOrder,
        OrderFaultKind.Missing => TaskRefusals.DoesNotExist,
        OrderFaultKind.ChainBroken => TaskRefusals.ChainBroken,
        OrderFaultKind.NotWatched => TaskRefusals.Unwatched,
        OrderFaultKind.OnlyLatest => TaskRefusals.HasOnlyLatest,
        OrderFaultKind.MovesToNextDay => TaskRefusals.MovesToNextDay,
        OrderFaultKind.Cycle => TaskRefusals.WaitsInTurn,
        OrderFaultKind.OtherCalendar => TaskRefusals.OtherCalendar,
    };

    private static Wording AdviceOf(OrderFaultKind kind) => kind switch
    {
        OrderFaultKind.PredecessorNotInOrder => TaskRefusals.OrderBoth,
        OrderFaultKind.Missing or OrderFaultKind.ChainBroken => TaskRefusals.CreateNeeded,
        OrderFaultKind.NotWatched => TaskRefusals.WatchNeeded,
        OrderFaultKind.OnlyLatest => TaskRefusals.RemoveOnlyLatest,
        OrderFaultKind.MovesToNextDay => TaskRefusals.DoNotMoveLater,
        OrderFaultKind.Cycle => TaskRefusals.RemoveLink,
        OrderFaultKind.OtherCalendar => TaskRefusals.UseSameCalendar,
    };
}
