using System.Runtime.ExceptionServices;

namespace XCron.Raft.Runtime;

/// <summary>
/// A part of a node with its own state and its own thread. It processes posted jobs in batches. A simulation does not
/// start the thread and calls <see cref="RunOnce"/> instead.
/// </summary>
/// <param name="name">For the thread.</param>
/// <param name="capacity">How many jobs can wait.</param>
/// <param name="clock">Needed for <see cref="TryPostAndWork"/>.</param>
internal abstract class SingleThreadExecutor<TJob>(string name, int capacity, LoopClock? clock = null)
{
    private readonly Inbox<TJob> _inbox = new(capacity);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<TJob> _batch = [];
    private volatile bool _stopping;
    private bool _started;

    // Like the executor's state, these may be accessed only by the thread that currently owns the inbox.
    private long _wakeAtMs;
    private ExceptionDispatchInfo? _borrowerFailure;

    // The empty context of the thread. A borrowed turn runs in it, so that the borrower's activity and logger scopes
    // reach neither the log messages nor the tasks of the node.
    private ExecutionContext? _context;

    /// <summary>The number of waiting jobs.</summary>
    public int Waiting => _inbox.Count;

    /// <summary>How long the thread can sleep if there are no jobs, in ms. -1 means without limit.</summary>
    public virtual int SleepMs => Timeout.Infinite;

    /// <summary>Posts a job. False if the inbox is full or the executor is stopping.</summary>
    public bool TryPost(TJob job) => _inbox.TryPost(job);

    /// <summary>How many patient jobs it takes to wake the thread. Any other job wakes it at once.</summary>
    protected virtual int PatientToWake => 1;

    /// <summary>Posts a job only if fewer than this many are waiting.</summary>
    protected bool TryPost(TJob job, int limit) => _inbox.TryPost(job, limit);

    /// <summary>
    /// Posts a job. If that would wake the thread, the caller does one turn of its work instead, which is faster.
    /// Only for an executor that never waits, and for callers that hold no lock of the node.
    /// </summary>
    protected bool TryPostAndWork(TJob job, int limit = int.MaxValue, bool isPatient = false)
    {
        if (!_inbox.TryPostAndBorrow(job, limit, isPatient, out var hasTurn))
            return false;
        if (!hasTurn)
            return true;

        try
        {
            ExecutionContext.Run(_context!, static executor => ((SingleThreadExecutor<TJob>)executor!).RunOnce(), this);
            _inbox.GiveBack(mustWake: WakeAtMs(SleepMs) < _wakeAtMs, PatientToWake);
        }
        catch (Exception failure)
        {
            _borrowerFailure = ExceptionDispatchInfo.Capture(failure);
            _inbox.GiveBack(mustWake: true, 1);
        }

        return true;
    }

    /// <summary>
    /// Takes all that waits as the next batch, unless there already is one. A simulation calls this early, so that
    /// other things happen while the executor is busy.
    /// </summary>
    /// <returns>Whether the batch has a job.</returns>
    public bool TakeBatch()
    {
        if (_batch.Count == 0)
            _inbox.Take(ref _batch);
        return _batch.Count > 0;
    }

    /// <summary>Works on the next batch.</summary>
    public void RunOnce()
    {
        TakeBatch();
        Work(_batch);
        _batch.Clear();
    }

    /// <summary>Starts the thread. If the work throws, the thread ends and calls <paramref name="failed"/>.</summary>
    public void Start(Action<Exception> failed)
    {
        _started = true;
        new Thread(() => Run(failed)) { Name = $"xcron-raft {name}", IsBackground = true }.UnsafeStart();
    }

    /// <summary>Ends the thread after its current work. New jobs are rejected.</summary>
    public Task StopAsync()
    {
        _stopping = true;
        _inbox.Close();
        return _started ? _ended.Task : Task.CompletedTask;
    }

    /// <summary>Processes all waiting jobs. Also called without jobs after a sleep or a wake.</summary>
    protected abstract void Work(List<TJob> batch);

    /// <summary>Called last on the thread, after a stop or a failure.</summary>
    protected virtual void End()
    {
    }

    protected void Wake() => _inbox.Wake();

    /// <summary>The jobs that were not processed when the thread ended.</summary>
    protected void TakeRest(ref List<TJob> empty) => _inbox.Take(ref empty);

    private long WakeAtMs(int sleepMs) => sleepMs < 0 || clock is null ? long.MaxValue : clock.NowMs + sleepMs;

    private void Run(Action<Exception> failed)
    {
        _context = ExecutionContext.Capture();
        try
        {
            while (!_stopping)
            {
                RunOnce();
                var sleepMs = SleepMs;
                _wakeAtMs = WakeAtMs(sleepMs);
                _inbox.Wait(sleepMs, PatientToWake);
                _borrowerFailure?.Throw();
            }
        }
        catch (Exception failure)
        {
            failed(failure);
        }
        finally
        {
            // After the report. A closed inbox makes the loop fail too, and that must not pass for the cause.
            _inbox.Close();
            End();
            _ended.SetResult();
        }
    }
}

/// <summary>
/// Milliseconds since the node started, by a monotonic clock. The core uses only this time. Thread-safe.
/// </summary>
internal sealed class LoopClock(TimeProvider time)
{
    private readonly long _start = time.GetTimestamp();

    public long NowMs => (long)time.GetElapsedTime(_start).TotalMilliseconds;
}
