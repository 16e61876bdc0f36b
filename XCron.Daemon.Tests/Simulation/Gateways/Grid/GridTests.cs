namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>Every combination of task, work, trouble and surroundings. <c>GridCommand</c> prints the cells.</summary>
[Category("Slow")]
[Parallelizable(ParallelScope.All)]
internal sealed class GridTests
{
    private static readonly string[] Sample = ["Hanging-30s 1 nginx 1", "Crash-15s 1 none 1", "Stop-15s 1 none 1"];

    private static IEnumerable<TestCaseData> Worlds =>
        from world in GridWorld.All
        let name = $"{world}".Replace('\t', ' ')
        let test = new TestCaseData(world).SetArgDisplayNames(name)
        select Sample.Contains(name) ? test.SetCategory("Smoke") : test;

    [TestCaseSource(nameof(Worlds))]
    public void Each_cell_meets_the_expectations(GridWorld world)
    {
        var results = GridStory.Run(world, GridCell.Of(world));

        Assert.That(results, Is.Not.Empty);
        Assert.That(string.Join('\n', results.SelectMany(static result => new GridJudge(result).Judge())), Is.Empty);
    }
}
