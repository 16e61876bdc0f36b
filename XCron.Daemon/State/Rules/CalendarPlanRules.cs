using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// A task with a calendar has a plan, which says by which calendar its due times were computed. The applier cannot
/// compute a plan, because that needs time zones. It can only mark the plan as outdated.
/// </summary>
internal static class CalendarPlanRules
{
    /// <summary>Clears the hash of the calendar, so that the owner sees a mismatch and plans the task again.</summary>
    public static CalendarPlan? Outdate(CalendarPlan? plan) => plan is null ? null : new(plan) { CalendarHash = 0 };
}
