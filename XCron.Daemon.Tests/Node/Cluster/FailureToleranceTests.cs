using XCron.Daemon.Node.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Cluster;

internal sealed class FailureToleranceTests
{
    [TestCase(1, 1, "", ExpectedResult = 0)]
    [TestCase(3, 0, "", ExpectedResult = 0)]
    [TestCase(3, 2, "", ExpectedResult = 0)]
    [TestCase(3, 3, "", ExpectedResult = 1)]
    [TestCase(3, 3, "2>3", ExpectedResult = 0)]
    [TestCase(4, 4, "", ExpectedResult = 1)]
    [TestCase(5, 5, "1>2", ExpectedResult = 2)]
    [TestCase(5, 5, "1>2 3>1", ExpectedResult = 1)]
    [TestCase(5, 4, "1>2 3>1", ExpectedResult = 0)]
    [TestCase(15, 15, "", ExpectedResult = 7)]
    public int The_worst_choice_of_failures_counts(int voters, int working, string broken) => FailureTolerance.Of(
        voters, [.. Enumerable.Range(1, working).Select(static id => new NodeId((ulong)id))],
        (from, to) => broken.Split(' ').Contains($"{from.Value}>{to.Value}"));
}
