using Google.Protobuf;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.State;
using XCron.Proto.Cluster;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>Sends the requests of testCallback and testAlert, and measures how long they take.</summary>
internal sealed class TestCalls(
    FiringPipeline firing, AlertLoop alerts, ILocalNode raft, IPeerDialer dialer, PeerOptions peer,
    TimeProvider time)
{
    private readonly Lock _gate = new();
    private long _lastId;

    public TestSender ToSender() => new()
    {
        TestCallback = (definition, cancellationToken) => CallAsync(definition, NextId(), cancellationToken),
        TestOnAllNodes = (definition, cancellationToken) => Task.WhenAll((raft.Status?.Membership.Members ?? []).Select(
            async member => (member.Address, await AskAsync(member, definition, cancellationToken)))),
        AlertTargets = () => [.. alerts.Addresses.Select(TargetOf)],
    };

    /// <summary>Sends a test callback for another node.</summary>
    public async Task<TestReply> AnswerAsync(TestRequest request, CancellationToken cancellationToken)
    {
        var definition = TaskDefinition.Parser.ParseFrom(request.Definition);
        var test = await CallAsync(definition, new TaskId(request.TaskId), cancellationToken);
        return new TestReply
        {
            Ok = test.IsOk,
            HttpStatus = test.HttpStatus,
            Error = test.Error,
            DurationMs = (long)test.Duration.TotalMilliseconds,
            Answer = test.Answer,
            HungUp = test.HasHungUp,
        };
    }

    /// <summary>
    /// The task id for a test: the Unix time in milliseconds. Real ids are larger, so a receiver that drops run ids
    /// which it has seen does not mistake the test for a real run.
    /// </summary>
    private TaskId NextId()
    {
        lock (_gate)
            return new TaskId(_lastId = Math.Max(_lastId + 1, time.GetUtcNow().ToUnixTimeMilliseconds()));
    }

    private async Task<CallbackTest> CallAsync(TaskDefinition definition, TaskId id, CancellationToken aborted)
    {
        var started = time.GetTimestamp();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        return TestOf(await firing.SendTestAsync(id, definition, nowMs, aborted), started);
    }

    /// <summary>Lets one member send the test callback. That can be this node.</summary>
    private async Task<CallbackTest> AskAsync(Member member, TaskDefinition definition, CancellationToken aborted)
    {
        if (member.Id == raft.Self)
            return await CallAsync(definition, NextId(), aborted);

        var started = time.GetTimestamp();
        var callbackLimit = TimeSpan.FromMilliseconds(definition.TimeoutMs);
        using var timeout = new CancellationTokenSource(callbackLimit + (2 * peer.ConnectTimeout), time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, aborted);
        var request = new TestRequest
        {
            SharedSecret = peer.Secrets.Presented,
            Definition = definition.ToByteString(),
            TaskId = NextId().Value,
        };
        try
        {
            var reply = await dialer.TestCallbackAsync(member.Address, request, either.Token);
            var duration = TimeSpan.FromMilliseconds(reply.DurationMs);
            return new(reply.Ok, reply.HttpStatus, reply.Error, duration, reply.Answer) { HasHungUp = reply.HungUp };
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            return TestOf(new CallbackAnswer { IsOk = false, Error = "that node has not answered" }, started);
        }
    }

    private AlertDestination TargetOf(AlertAddress to) =>
        new(to.ToString(), to.Hash, to.Tasks, async cancellationToken =>
    {
        var started = time.GetTimestamp();
        return await alerts.TestAsync(to, cancellationToken) is { } answer ? TestOf(answer, started) : null;
    });

    private CallbackTest TestOf(CallbackAnswer answer, long started) =>
        new(answer.IsOk, answer.HttpStatus, answer.Error, time.GetElapsedTime(started), answer.Text)
        {
            HasHungUp = answer.WarnsOfHangUp,
        };
}
