using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations;

/// <summary>The words for an <see cref="OrderFault"/>. They name only tasks that the key sees.</summary>
internal static class OrderFaults
{
    /// <summary>How many faults one response names.</summary>
    public const int MaxShown = 100;

    /// <summary>The error of one change in the present state, or null. The definition is empty for a delete.</summary>
    public static ApiError? Refuse(StateAccess state, TaskRecord? before, EncodedDefinition after) =>
        state.Tasks.Order.NewCheck().Change(before, after).Errors.FirstOrDefault() is { } fault
            ? ErrorOf(fault, state.Guard)
            : null;

    public static ApiError ErrorOf(OrderFault fault, PrefixGuard? guard)
    {
        var (task, other, problem) = (Show(fault.Task, guard), Show(fault.Other, guard), ProblemOf(fault.Kind));
        var follows = fault.Kind == OrderFaultKind.PredecessorNotInOrder;
        if (fault.Cause == fault.Task)
        {
            return ApiError.BadRequest(
                $"{(follows ? "in_order is set, but format follows" : "needs has")} {other}, which {problem}; "
                + AdviceOf(fault.Kind));
        }

        var message = $"{task} {VerbOf(fault)} {other}, which after this change {problem}; first remove "
            + (follows ? "in_order from that follower" : "the name from its needs");
        return fault.Kind == OrderFaultKind.Cycle
            ? new ApiError(ApiCode.BadExpression, message)
            : new ApiError(ApiCode.Conflict, message, ApiReason.HasFollowers);
    }

    public static string WarningOf(OrderFault fault, PrefixGuard? guard) =>
        $"{Show(fault.Task, guard)} {VerbOf(fault)} {Show(fault.Other, guard)}, which {ProblemOf(fault.Kind)}. "
        + (fault.Blocks ? "Its runs wait until you " : "To correct this, ") + $"{AdviceOf(fault.Kind)}.";

    public static IEnumerable<string> WarningsOf(OrderCheck check, PrefixGuard? guard) =>
        check.NewFaults().Take(MaxShown).Select(fault => WarningOf(fault, guard));

    private static string Show(string name, PrefixGuard? guard) =>
        guard?.Prefix.Covers(name) == false ? "a task that this key does not see" : $"\"{name}\"";

    private static string VerbOf(OrderFault fault) =>
        fault.Kind == OrderFaultKind.PredecessorNotInOrder ? "has in_order and follows" : "needs";

    private static string ProblemOf(OrderFaultKind kind) => kind switch
    {
        OrderFaultKind.PredecessorNotInOrder => "is not in order",
        OrderFaultKind.Missing => "does not exist",
        OrderFaultKind.ChainBroken => "runs after a task that does not exist",
        OrderFaultKind.NotWatched => "has no done_within",
        OrderFaultKind.OnlyLatest => "has only_latest, so not each of its runs must be done",
        OrderFaultKind.MovesToNextDay => "runs with day_off \"next\", so a day can move past the run that needs it",
        OrderFaultKind.Cycle => "waits for it in turn, in a cycle of needs and @after",
        OrderFaultKind.OtherCalendar =>
            "follows a calendar that it lacks. A run on a day off does not wait for the next working day",
    };

    private static string AdviceOf(OrderFaultKind kind) => kind switch
    {
        OrderFaultKind.PredecessorNotInOrder => "set in_order on the predecessor too, or remove it from the follower",
        OrderFaultKind.Missing or OrderFaultKind.ChainBroken => "create or restore the missing task, or change needs",
        OrderFaultKind.NotWatched => "set done_within on it, or on the first task of its chain of successes",
        OrderFaultKind.OnlyLatest => "remove only_latest from it, or from the first task of its chain",
        OrderFaultKind.MovesToNextDay => "use day_off \"skip\" or \"previous\" there",
        OrderFaultKind.Cycle => "remove one of these links",
        OrderFaultKind.OtherCalendar => "use the same calendar, with day_off \"next\" on the task that waits",
    };
}
