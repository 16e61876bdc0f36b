namespace XCron.Raft.Runtime;

/// <summary>
/// A queue for many writers and one reader, which takes all items at once. So several items wake the reader only once.
/// The size is limited.
/// </summary>
/// <remarks>
/// One thread at a time has the turn to take items. It is the reader's while it is awake, nobody's while it sleeps, and
/// a writer's from <see cref="TryPostAndBorrow"/> to <see cref="GiveBack"/>. A reader that wakes then waits for it.
/// </remarks>
internal sealed class Inbox<T>(int capacity)
{
    // A Monitor, because the reader waits on it with a timeout. System.Threading.Lock does not support this.
    private readonly object _gate = new();
    private List<T> _waiting = [];
    private bool _closed;
    private bool _isDue; // the reader is to look now
    private bool _isAsleep;
    private bool _isLent;
    private int _patientToWake = int.MaxValue; // lower only while the reader sleeps

    // Written under the gate by writers and the reader. Read without it by callers of Count.
    private volatile int _count;

    /// <summary>The number of waiting items, which can be outdated immediately.</summary>
    public int Count => _count;

    /// <summary>Adds an item. False if the inbox is full or closed.</summary>
    /// <param name="item">The item to add.</param>
    /// <param name="limit">Reject the item if this many are already waiting.</param>
    /// <param name="isPatient">Wake the reader only when it has as many items as it asked for.</param>
    public bool TryPost(T item, int limit = int.MaxValue, bool isPatient = false) =>
        TryPost(item, limit, isPatient, mayBorrow: false, out _);

    /// <summary>The same, but the caller gets the turn if it would otherwise wake the reader.</summary>
    public bool TryPostAndBorrow(T item, int limit, bool isPatient, out bool hasTurn) =>
        TryPost(item, limit, isPatient, mayBorrow: true, out hasTurn);

    /// <summary>Ends a borrowed turn. The reader sleeps on, unless it must wake or has something to do.</summary>
    public void GiveBack(bool mustWake, int patientToWake)
    {
        lock (_gate)
        {
            _isLent = false;
            _isDue |= mustWake || _closed || !_isAsleep || _waiting.Count >= patientToWake;
            if (_isDue)
                Monitor.Pulse(_gate);
            else
                _patientToWake = patientToWake;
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

            (_isAsleep, _patientToWake) = (true, patientToWake);
            Monitor.Wait(_gate, timeoutMs);
            (_isAsleep, _patientToWake) = (false, int.MaxValue);
            while (_isLent)
                Monitor.Wait(_gate);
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

    private bool TryPost(T item, int limit, bool isPatient, bool mayBorrow, out bool hasTurn)
    {
        hasTurn = false;
        lock (_gate)
        {
            if (_closed || _waiting.Count >= Math.Min(capacity, limit))
                return false;

            _waiting.Add(item);
            _count = _waiting.Count;
            if (isPatient && _waiting.Count < _patientToWake)
                return true;
            hasTurn = mayBorrow && _isAsleep && !_isLent && !_isDue;
            if (hasTurn)
                (_isLent, _patientToWake) = (true, int.MaxValue);
            else
                Rouse();
            return true;
        }
    }

    private void Rouse()
    {
        if (!_isDue && !_isLent)
            Monitor.Pulse(_gate);
        _isDue = true;
    }
}
