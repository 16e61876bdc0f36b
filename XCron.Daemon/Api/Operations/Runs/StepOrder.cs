using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Sorts the branches of a backfill. A backfill sends one branch of a chain after the other. If "report" and "check"
/// both follow "import", and "report" needs "check", then the branch of "check" must come first.
/// </summary>
internal static class StepOrder
{
    /// <summary>Keeps the order of the followers where their needs allow it, or where no order meets them.</summary>
    public static List<TaskRecord> Sort(List<TaskRecord> followers, Order order)
    {
        if (followers.Count < 2)
            return followers;

        var left = followers.ConvertAll(first => Branch.Of(order.WithFollowers(first)));
        List<TaskRecord> sorted = [];
        while (left.Count > 0)
        {
            var next = left.Find(branch => !left.Exists(branch.Needs)) ?? left[0];
            left.Remove(next);
            sorted.Add(next.First);
        }

        return sorted;
    }

    private sealed record Branch(TaskRecord First, HashSet<string> Names, string[] NeededOutside)
    {
        public static Branch Of(List<TaskRecord> steps)
        {
            var names = steps.Select(static step => step.Definition.Name).ToHashSet();
            return new(steps[0], names, [.. steps.SelectMany(static step => step.Definition.Needs).Except(names)]);
        }

        public bool Needs(Branch other) => other.Names.Overlaps(NeededOutside);
    }
}
