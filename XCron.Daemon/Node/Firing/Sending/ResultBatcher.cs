using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Records the results of attempts. While one command is in progress, new results are collected for the next one. A
/// result is proposed again until it is recorded, or until the state shows that the attempt has ended. If too many
/// results are not recorded yet, further attempts have to wait.
/// </summary>
internal sealed class ResultBatcher(
    ITaskReader tasks,
    IReplica replica,
    OwnerSession self,
    FiringOptions options,
    AttemptInbox attempts,
    TimeProvider time,
    Random random,
    IFiringMetrics metrics,
    ILogger logger)
{
    /// <summary>A command with this many results shows that attempts end in quick succession.</summary>
    private const int ManyResults = 16;

    /// <summary>
    /// How long results are collected in a burst. A command costs every node a flush and several messages, so small
    /// ones would take the processor from the callbacks that are waiting.
    /// </summary>
    private static readonly TimeSpan CollectFor = TimeSpan.FromMilliseconds(20);

    private readonly FiringLoad _load = attempts.Load;
    private readonly CommandWindow _underWay = new(time, random);
    private readonly ChangeSignal _signal = new();
    private readonly Lock _gate = new();

    // Guarded by _gate: the results that are in no command, and how long to wait before the next command.
    // _load.UnrecordedResults changes only under _gate too.
    private readonly Queue<FinishAttempt> _waiting = new();
    private TimeSpan _wait;
    private bool _isComplete;

    // Guarded by _gate. Exists while attempts wait for room, and completes when results have been recorded.
    private TaskCompletionSource? _room;

    public CommandWindow UnderWay => _underWay;

    /// <inheritdoc cref="FiringLoad.UnrecordedResults"/>
    public int Waiting => _load.UnrecordedResults;

    /// <summary>Adds a result. Waits if there are too many.</summary>
    public async ValueTask AddAsync(FinishAttempt result, CancellationToken cancellationToken)
    {
        while (TryAdd(result) is { } room)
            await room.WaitAsync(cancellationToken);
    }

    /// <summary>There are no more results. <see cref="RunAsync"/> ends when all are recorded.</summary>
    public void Complete()
    {
        lock (_gate)
            _isComplete = true;
        _signal.Set();
    }

    public async Task RunAsync(CancellationToken aborting)
    {
        while (!IsDrained())
        {
            var wait = await RunOnceAsync();
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait, time, aborting);
            else if (!HasMore())
                await _signal.WaitAsync(aborting);
        }
    }

    /// <summary>
    /// Proposes waiting results in one command, and waits for it unless this takes too long. Returns how long to wait
    /// before the next one.
    /// </summary>
    public async Task<TimeSpan> RunOnceAsync()
    {
        var command = Next();
        if (command.Attempts.Count > 0)
            await _underWay.AddAsync(RecordAsync(command));
        lock (_gate)
        {
            var wait = _wait;
            _wait = TimeSpan.Zero;
            return wait;
        }
    }

    /// <summary>Returns null if the result was added. Otherwise, the task says when to try again.</summary>
    private Task? TryAdd(FinishAttempt result)
    {
        lock (_gate)
        {
            if (_load.UnrecordedResults >= options.MaxResultsWaiting)
            {
                _room ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
                return _room.Task;
            }

            _load.UnrecordedResults++;
            _waiting.Enqueue(result);
            if (_waiting.Count > 1)
                return null; // the first one has woken the loop
        }

        _signal.Set();
        return null;
    }

    private bool IsDrained()
    {
        lock (_gate)
            return _isComplete && _load.UnrecordedResults == 0;
    }

    private bool HasMore()
    {
        lock (_gate)
            return _waiting.Count > 0;
    }

    /// <summary>The oldest results that fit into one command.</summary>
    private FinishAttempts Next()
    {
        // An allowance for the tag and the length that protobuf writes before each result.
        const int Overhead = 8;
        var command = new FinishAttempts { Session = SessionMessage.Of(self) };
        var bytes = 0;
        lock (_gate)
        {
            while (command.Attempts.Count < options.MaxResultsPerCommand && _waiting.TryPeek(out var result))
            {
                bytes += result.CalculateSize() + Overhead;
                if (command.Attempts.Count > 0 && bytes > options.MaxCommandBytes)
                    break;
                command.Attempts.Add(_waiting.Dequeue());
            }
        }

        return command;
    }

    private async Task RecordAsync(FinishAttempts command)
    {
        var outcome = await replica.ProposeAsync(TaskCommands.EncodeFinish(command));
        var isApplied = outcome is ProposeOutcome.Applied;
        metrics.ResultsProposed(command.Attempts.Count, isApplied);
        var wait = TimeSpan.Zero;
        if (isApplied)
        {
            _underWay.Backoff.Reset();
            wait = ShouldCollect(command.Attempts.Count) ? CollectFor : TimeSpan.Zero;
        }
        else
        {
            wait = _underWay.Backoff.Next();
            logger.ResultsNotRecorded(command.Attempts.Count, OutcomeText.Of(outcome), wait.TotalMilliseconds);
        }

        var again = new List<FinishAttempt>();
        foreach (var result in command.Attempts)
        {
            if (isApplied || IsObsolete(result))
                attempts.Forget(result.TaskId, result.RunSequence, result.Attempt);
            else
                again.Add(result);
        }

        EndCommand(again, command.Attempts.Count - again.Count, wait);
    }

    /// <summary>Whether enough attempts are still to be made to fill a command that is not full yet.</summary>
    private bool ShouldCollect(int recorded)
    {
        var attemptsAndDueTasks = _load.OpenAttempts + _load.OverdueTasks;
        lock (_gate)
        {
            var isBurst = recorded >= ManyResults;
            var hasRoomInCommand = _waiting.Count < options.MaxResultsPerCommand;

            // An attempt stays open until its result is recorded. So those that have a result are subtracted.
            var areManyToCome = attemptsAndDueTasks - _load.UnrecordedResults >= options.MaxResultsPerCommand;
            return isBurst && hasRoomInCommand && areManyToCome && !_isComplete;
        }
    }

    private void EndCommand(List<FinishAttempt> again, int ended, TimeSpan wait)
    {
        lock (_gate)
        {
            _wait = wait;
            _load.UnrecordedResults -= ended;
            foreach (var result in again)
                _waiting.Enqueue(result);
            if (ended > 0)
            {
                _room?.SetResult();
                _room = null;
            }
        }

        _signal.Set();
    }

    /// <summary>Whether the state shows that the attempt has ended, or belongs to another session.</summary>
    private bool IsObsolete(FinishAttempt result) =>
        tasks.Find(new TaskId(result.TaskId))?.Runs.Find(result.RunSequence) is not { } run
        || run.Attempt != result.Attempt || run.ClaimedBy != self;
}
