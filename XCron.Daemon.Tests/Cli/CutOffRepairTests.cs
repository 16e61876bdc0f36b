using System.IO.Pipelines;
using System.Net;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>Which later success ends response_cut_off. The night of day 1 is cut off.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class CutOffRepairTests : IAsyncDisposable
{
    private const string Watched = """ "timezone": "UTC", "done_within": 3600, "retry": {"max_attempts": 1} """;
    private const string Night = "2027-01-16T04:00:00Z";
    private const string Again = $"xcron backfill job --from {Night} --to {Night} --again --yes";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };
    private readonly Desk _desk;

    public CutOffRepairTests() => _desk = new(_world);

    public async ValueTask DisposeAsync()
    {
        await _desk.DisposeAsync();
        _world.Dispose();
    }

    [TestCase(1)]
    [TestCase(20)]
    public async Task A_repetition_of_the_night_ends_the_problem(int keepRuns)
    {
        await CutOffAsync("0 4 * * *", $""", "keep_runs": {keepRuns}""");

        await TypeAsync(Again);

        Assert.That(await IsShownAsync(), Is.False);
        Assert.That(await IsShownAfterRestartAsync(), Is.False);
    }

    [Test]
    public async Task A_repetition_that_fails_does_not()
    {
        await CutOffAsync("0 4 * * *");
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);

        await TypeAsync(Again);

        Assert.That(await IsShownAsync(), Is.True);
    }

    [TestCase("0 4 * * *", true)]
    [TestCase("+20h", false)]
    public async Task A_run_by_hand_does_the_same_work_only_for_a_one_time_task(string format, bool isShown)
    {
        await CutOffAsync(format);

        await TypeAsync("xcron run job --yes");

        Assert.That(await IsShownAsync(), Is.EqualTo(isShown));
        Assert.That(await IsShownAfterRestartAsync(), Is.EqualTo(isShown));
    }

    [TestCase("", true)]
    [TestCase(""", "only_latest": true""", false)]
    public async Task A_later_time_makes_up_for_it_only_with_only_latest(string more, bool isShown)
    {
        await CutOffAsync("0 4,6 * * *", more);

        await _world.PassHoursAsync(2);

        Assert.That(_world.Calls, Has.Count.EqualTo(2));
        Assert.That(await IsShownAsync(), Is.EqualTo(isShown));
        Assert.That(await IsShownAfterRestartAsync(), Is.EqualTo(isShown));
    }

    [Test]
    public async Task A_repetition_of_one_time_leaves_another_that_was_cut_off()
    {
        await CutOffAsync("0 4,5,6 * * *");
        await _world.PassHoursAsync(1);
        await PassAndCutOffAsync(hours: 1);

        await TypeAsync(Again.Replace("T04", "T06", StringComparison.Ordinal));
        Assert.That(await IsShownAsync(), Is.True);
        Assert.That(await IsShownAfterRestartAsync(), Is.True);
        await TypeAsync(Again);

        Assert.That(await IsShownAsync(), Is.False);
    }

    private async Task CutOffAsync(string format, string more = "")
    {
        await _world.CreateAsync("job", format, format.StartsWith('+') ? "" : Watched + more);
        await PassAndCutOffAsync(hours: 20);
        Assert.That(await IsShownAsync(), Is.True);
    }

    private async Task PassAndCutOffAsync(int hours)
    {
        _world.Content = _ =>
        {
            _world.Clock.Advance(60_000);
            return new StreamContent(new Pipe().Reader.AsStream());
        };
        await _world.PassHoursAsync(hours);
        _world.Content = static _ => new StringContent("");
    }

    private async Task TypeAsync(string command)
    {
        var calls = _world.Calls.Count;
        var outcome = await _desk.TypeAsync(command);
        await _world.PassAsync(3);
        Assert.That((outcome.Exit, _world.Calls.Count), Is.EqualTo((0, calls + 1)), outcome.Errors);
    }

    private async Task<bool> IsShownAsync() =>
        (await _world.FindingsAsync()).Any(static found => found.GetProperty("kind").ValueEquals("response_cut_off"));

    private async Task<bool> IsShownAfterRestartAsync()
    {
        await _world.ReloadRunsAsync();
        await _world.PassAsync(3);
        return await IsShownAsync();
    }
}
