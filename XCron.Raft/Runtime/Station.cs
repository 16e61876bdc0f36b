namespace XCron.Raft.Runtime;

/// <summary>
/// A part of a node with its own state and its own thread. It processes posted jobs in batches. A simulation does not
/// start the thread and calls <see cref="RunOnce"/> instead.
/// </summary>
internal abstract class Station<TJob>(string name, int capacity)
{
    private readonly Inbox<TJob> _inbox = new(capacity);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<TJob> _batch = [];
    private volatile bool _stopping;
    private bool _started;

    /// <summary>The number of waiting jobs.</summary>
    public int Waiting => _inbox.Count;

    /// <summary>How long the thread can sleep if there are no jobs, in ms. -1 means without limit.</summary>
    public virtual int SleepMs => Timeout.Infinite;

    /// <summary>Posts a job. False if the inbox is full or the station is stopping.</summary>
    public bool TryPost(TJob job) => _inbox.TryPost(job);

    /// <summary>How many patient jobs it takes to wake the thread. Any other job wakes it at once.</summary>
    protected virtual int PatientToWake => 1;

    /// <summary>Posts a job only if fewer than this many are waiting.</summary>
    protected bool TryPost(TJob job, int limit, bool isPatient = false) => _inbox.TryPost(job, limit, isPatient);

    /// <summary>Works on all that waits.</summary>
    public void RunOnce()
    {
        _inbox.Take(ref _batch);
        Work(_batch);
        _batch.Clear();
    }

    /// <summary>Starts the thread. If the work throws, the thread ends and calls <paramref name="failed"/>.</summary>
    public void Start(Action<Exception> failed)
    {
        _started = true;
        new Thread(() => Run(failed)) { Name = $"xcron-raft {name}", IsBackground = true }.Start();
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

    protected void Wake() => _inbox.Wake();

    /// <summary>The jobs that were not processed when the thread ended.</summary>
    protected void TakeRest(ref List<TJob> empty) => _inbox.Take(ref empty);

    private void Run(Action<Exception> failed)
    {
        try
        {
            while (!_stopping)
            {
                RunOnce();
                _inbox.Wait(SleepMs, PatientToWake);
            }
        }
        catch (Exception failure)
        {
            _inbox.Close();
            failed(failure);
        }
        finally
        {
            _ended.SetResult();
        }
    }
}

/// <summary>
/// A queue for many writers and one reader, which takes all items at once. So several items wake the reader only once.
/// The size is limited.
/// </summary>
internal sealed class Inbox<T>(int capacity)
{
    // A Monitor, because the reader waits on it with a timeout. System.Threading.Lock does not support this.
    private readonly object _gate = new();
    private List<T> _waiting = [];
    private bool _closed;
    private bool _isDue; // the reader is to look now
    private int _patientToWake = int.MaxValue; // lower only while the reader sleeps

    // Written under the gate by writers and the reader. Read without it by callers of Count.
    private volatile int _count;

    /// <summary>The number of waiting items, which can be outdated immediately.</summary>
    public int Count => _count;

    /// <summary>Adds an item. False if the inbox is full or closed.</summary>
    /// <param name="item">The item to add.</param>
    /// <param name="limit">Reject the item if this many are already waiting.</param>
    /// <param name="isPatient">Wake the reader only when it has as many items as it asked for.</param>
    public bool TryPost(T item, int limit = int.MaxValue, bool isPatient = false)
    {
        lock (_gate)
        {
            if (_closed || _waiting.Count >= Math.Min(capacity, limit))
                return false;

            _waiting.Add(item);
            _count = _waiting.Count;
            if (!isPatient || _waiting.Count >= _patientToWake)
                Rouse();
            return true;
        }
    }

    /// <summary>Takes all waiting items. The reader's list, which must be empty, is used for the next ones.</summary>
    public void Take(ref List<T> empty)
    {
        lock (_gate)
        {
            (_waiting, empty) = (empty, _waiting);
            _count = _waiting.Count;
            _isDue = false;
        }
    }

    /// <summary>Returns when an item is waiting, after a <see cref="Wake"/>, or after the timeout.</summary>
    /// <param name="timeoutMs">-1: no limit.</param>
    /// <param name="patientToWake">Fewer patient items do not end the wait.</param>
    public void Wait(int timeoutMs, int patientToWake = 1)
    {
        lock (_gate)
        {
            if (_closed || _isDue || timeoutMs == 0 || _waiting.Count >= patientToWake)
                return;

            _patientToWake = patientToWake;
            Monitor.Wait(_gate, timeoutMs);
            _patientToWake = int.MaxValue;
        }
    }

    /// <summary>Ends a wait without an item.</summary>
    public void Wake()
    {
        lock (_gate)
            Rouse();
    }

    /// <summary>Rejects new items. Waiting ones can still be taken.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _closed = true;
            Rouse();
        }
    }

    private void Rouse()
    {
        if (!_isDue)
            Monitor.Pulse(_gate);
        _isDue = true;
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
