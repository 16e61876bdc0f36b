using XCron.Daemon.Contract;
using XCron.Daemon.Hosting;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

internal static class SchedulerProblems
{
    /// <summary>The problems of status, without letting time pass for a request.</summary>
    public static Finding[] FindProblems(this Scheduler node, NamePrefix? team = null)
    {
        var finders = new Finders(team is null ? node.ApiParts.Problems : node.ApiParts.Problems.For(team));
        var cluster = node.ApiParts.Cluster.Read();
        return cluster.IsUpToDate ? finders.FindForStatus(cluster).Problems : finders.FindWithoutState(cluster);
    }

    public static int CountProblems(this Scheduler node, NamePrefix? team = null) =>
        node.FindProblems(team).Count(static found => found.CausedBy is null);
}
