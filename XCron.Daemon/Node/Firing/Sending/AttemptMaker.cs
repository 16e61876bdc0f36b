using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Makes one attempt: acquires a permit, sends the request, and settles the outcome. Thread-safe.
/// </summary>
internal sealed class AttemptMaker(
    SendCheck check,
    AttemptInbox inbox,
    CallbackSender sender,
    AttemptResults results,
    ResultBatcher batcher,
    TimeProvider time,
    IFiringMetrics metrics,
    ILogger logger)
{
    private readonly LogThrottle _notes = new(time);

    /// <summary>Finds out whether attempts fail because of this node. Set before the first attempt.</summary>
    public IAttemptMonitor? Watch { get; set; }

    /// <returns>The outcome. If the attempt is postponed, the caller keeps the ticket and tries again later.</returns>
    /// <exception cref="OperationCanceledException">This node stopped before there was room for the result.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<SendOutcome> MakeAsync(AttemptTicket ticket, OpenCall call, CancellationToken stopping)
    {
        var permit = new SendPermit(ticket, check, time);

        // AcquireAsync returns null if the request may be sent, and otherwise the outcome of the unsent attempt.
        var outcome = await permit.AcquireAsync(stopping) ?? await CallAsync(permit, stopping);
        permit.IsSlow = call.End();

        // A slow call has left its lane, so it cannot wait there for another try.
        if (permit.IsSlow && outcome is SendOutcome.Postponed)
            outcome = new SendOutcome.Requeued();
        await SettleAsync(permit, outcome, stopping);

        // The job is accepted, but its connection counts towards the limits of its target until the response ends.
        if (outcome is SendOutcome.Made { Answer.Rest: { } rest })
            await rest;
        return outcome;
    }

    /// <summary>Ends an attempt without trying it, because it is gone or is requeued.</summary>
    public ValueTask EndAsync(AttemptTicket ticket, SendOutcome outcome, CancellationToken stopping) =>
        SettleAsync(new SendPermit(ticket, check, time), outcome, stopping);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<SendOutcome> CallAsync(SendPermit permit, CancellationToken stopping)
    {
        var record = permit.Record;
        var definition = permit.Definition;
        var startMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var started = time.GetTimestamp();
        using var span = RunTrace.StartAttempt(record, definition);
        var traceParent = RunTrace.Parent(span, record.Id, record.Run!.Sequence);
        var route = new AttemptRoute(permit.MayWrite);
        var answer = await sender.SendAsync(record, definition, traceParent, route, stopping);
        RunTrace.End(span, answer);
        return answer switch
        {
            { IsCutOff: true } => new SendOutcome.CutOff(),
            { IsWithheld: true } => permit.Withheld,
            { IsShortage: true } => new SendOutcome.Postponed(IsShortage: true),
            _ => new SendOutcome.Made(answer, startMs, time.GetElapsedTime(started), permit.HasWritten, route.Address),
        };
    }

    /// <summary>
    /// Frees what the attempt holds at its queue and its endpoint, and passes its result on to the log.
    /// </summary>
    private ValueTask SettleAsync(SendPermit permit, SendOutcome outcome, CancellationToken stopping)
    {
        permit.Close(outcome);
        var ticket = permit.Ticket;
        if (ticket.Request is { } request)
            EndRequest(permit, request, outcome);
        if (outcome is not SendOutcome.Postponed && !permit.IsSlow)
            inbox.Endpoints.Close(ticket.Lane);
        switch (outcome)
        {
            case SendOutcome.Made made:
                Measure(permit.Record, made);
                Watch?.AttemptEnded(ticket.Lane.Endpoint.Id.Target, permit.Definition, made.Answer);
                var result = results.Of(permit.Record, permit.Definition, made);
                var failsWithoutReachingService = result is { Work: (int)Work.NotStarted, RetryAtMs: 0 };
                return Watch is not null && failsWithoutReachingService
                    ? FailOrRequeueAsync(permit, result, stopping)
                    : batcher.AddAsync(result, stopping);
            case SendOutcome.PastDeadline:
                return batcher.AddAsync(results.OfSkipped(permit.Record), stopping);
            case SendOutcome.Requeued:
                return batcher.AddAsync(AttemptResults.OfRequeued(ticket), stopping);
            case SendOutcome.Gone:
                inbox.Forget(ticket.Task.Value, ticket.RunSequence, ticket.Attempt);
                return ValueTask.CompletedTask;
            case SendOutcome.Postponed or SendOutcome.CutOff:
                return ValueTask.CompletedTask;
            default:
                throw new UnreachableException($"outcome {outcome}");
        }
    }

    /// <summary>
    /// If only this node cannot reach the service, another node gets the attempt, and the run goes on.
    /// </summary>
    private async ValueTask FailOrRequeueAsync(SendPermit permit, FinishAttempt failure, CancellationToken stopping)
    {
        var handsOver = await Watch!.HandsOverAsync(permit.Definition, stopping);
        await batcher.AddAsync(handsOver ? AttemptResults.OfRequeued(permit.Ticket) : failure, stopping);
    }

    private void EndRequest(SendPermit permit, in BegunRequest request, SendOutcome outcome)
    {
        // An attempt that is gone has no record.
        var queue = permit.Record?.Queue?.Name ?? "";
        var lane = permit.Ticket.Lane;
        var reply = ReplyOf(permit, outcome);

        // This success lets retries go before the log has it, so they must know their turns by then.
        if (reply.Kind == ReplyKind.Success && lane.Endpoint.IsDown)
        {
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            inbox.Load.Outages.NoteSuccess(permit.Record!, nowMs);
        }

        var change = inbox.Endpoints.End(lane, permit.IsSlow ? null : request, reply, queue);
        if (change == EndpointChange.None || outcome is not SendOutcome.Made made)
            return;
        var isDown = change == EndpointChange.WentDown;
        var endpoint = PlainText.Of(EndpointUrl.Of(Encoding.UTF8.GetBytes(permit.Definition.Url)));
        if (!_notes.MaySay($"{isDown} {endpoint}"))
            return;
        if (isDown)
            logger.EndpointDown(endpoint, PlainText.Of(made.Answer.Error));
        else
            logger.EndpointBack(endpoint);
    }

    private static Reply ReplyOf(SendPermit permit, SendOutcome outcome) => outcome is SendOutcome.Made made
        ? new(KindOf(made, permit), SlowCalls.SeenTimeoutMs(permit.Definition.TimeoutMs))
        : default;

    /// <summary>What an answer says about the health of the service, for its budgets and adaptive limits.</summary>
    private static ReplyKind KindOf(SendOutcome.Made made, SendPermit permit) => made.Answer switch
    {
        { IsOk: true } => permit.Record.Run!.Job is null ? ReplyKind.Success : ReplyKind.JobTaken,
        { ErrorType: "timeout" } or { HasHungUp: true } => ReplyKind.Timeout,
        // A response that forbids a retry fails the run, but shows that the service works.
        { IsFinal: true, IsInDoubt: false, IsUnreported: false, HttpStatus: not 0 } => ReplyKind.Success,
        _ => made.KindOf(permit.Definition.TimeoutMs) switch
        {
            FailureKind.NoConnection or FailureKind.Busy => ReplyKind.Refusal,
            FailureKind.LostContact when permit.IsSlow => ReplyKind.Timeout,
            FailureKind.GatewayError or FailureKind.LostContact => ReplyKind.GatewayError,
            FailureKind.ErrorResponse => ReplyKind.Failure,
        },
    };

    private void Measure(TaskRecord record, SendOutcome.Made made)
    {
        // A run in a queue, or after another run, may have to wait, so its lateness counts from its claim. With
        // if_past = run, a task can be due before it was created. The lateness then counts from the create.
        var run = record.Run!;
        var followsOtherRun = run.AfterRun.Length > 0;
        var followsOnlyClock = record.Queue is null && !followsOtherRun;
        var dueMs = followsOnlyClock ? run.ScheduledMs + run.DelayMs : run.ClaimedMs;
        if (run.Attempt == 1)
            metrics.Lateness((made.StartMs - Math.Max(dueMs, record.CreateTimeMs)) / 1000.0);
        metrics.AttemptFinished(made.Answer.IsOk, made.Took.TotalSeconds);
    }
}
