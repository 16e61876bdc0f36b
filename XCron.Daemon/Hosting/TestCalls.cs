using XCron.Daemon.Alerts;
using XCron.Daemon.Callbacks;
using XCron.Daemon.Firing.Station;
using XCron.Daemon.Operations.Runs;
using XCron.Daemon.Tasks;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Hosting;

/// <summary>Sends the requests of testCallback and testAlert, and measures how long they take.</summary>
internal sealed class TestCalls(FiringStation firing, AlertStation alerts, TimeProvider time)
{
    public TestSender ToSender() => new()
    {
        TestCallback = CallAsync,
        AlertTargets = () => [.. alerts.Addresses.Select(TargetOf)],
    };

    private async Task<CallbackTest> CallAsync(TaskDefinition definition, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();

        // No task has an id as small as the time, so each test has a run id that the receiver has not seen.
        var answer = await firing.SendTestAsync(new TaskId(nowMs), definition, nowMs, cancellationToken);
        return TestOf(answer, started);
    }

    private AlertTarget TargetOf(AlertAddress to) => new(to.ToString(), to.Hash, to.Tasks, async cancellationToken =>
    {
        var started = time.GetTimestamp();
        return await alerts.TestAsync(to, cancellationToken) is { } answer ? TestOf(answer, started) : null;
    });

    private CallbackTest TestOf(CallbackAnswer answer, long started) =>
        new(answer.IsOk, answer.HttpStatus, answer.Error, time.GetElapsedTime(started), answer.Text)
        {
            HasHungUp = answer.HasHungUp,
        };
}
