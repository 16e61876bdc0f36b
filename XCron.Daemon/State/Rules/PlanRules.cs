using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Rules;

/// <summary>What the applier can do with the plan of a task that has a calendar. It cannot compute one.</summary>
internal static class PlanRules
{
    /// <summary>Returns a plan that makes the owner plan the task again.</summary>
    public static CalendarPlan? Outdate(CalendarPlan? plan) => plan is null ? null : new(plan) { CalendarHash = 0 };
}
