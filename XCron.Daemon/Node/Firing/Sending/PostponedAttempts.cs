namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// The attempts that this session has claimed and cannot send now. They take no slot at their target, and the
/// dispatcher checks them again every second. Thread-safe.
/// </summary>
internal sealed class PostponedAttempts(TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>For this long after a shortage of file descriptors, ports or threads, it counts as recent.</summary>
    private static readonly TimeSpan ShortFor = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private List<AttemptTicket> _tickets = [];
    private long _lastCheck = time.GetTimestamp();
    private long? _lastShortage;

    public int Count
    {
        get
        {
            lock (_gate)
                return _tickets.Count;
        }
    }

    /// <summary>Whether recent attempts could not be sent because this machine lacked a resource.</summary>
    public bool WasShort
    {
        get
        {
            lock (_gate)
                return _lastShortage is { } last && time.GetElapsedTime(last) < ShortFor;
        }
    }

    /// <summary>Adds an attempt that was just tried.</summary>
    public void Add(AttemptTicket ticket, bool isShortage)
    {
        int count;
        lock (_gate)
        {
            if (isShortage)
            {
                ticket = ticket with { LackedResource = true };
                _lastShortage = time.GetTimestamp();
            }

            _tickets.Add(ticket);
            count = _tickets.Count;
        }

        // The sender has logged a shortage already.
        if (count == 1 && !ticket.LackedResource)
            logger.AttemptsParked(count);
    }

    /// <summary>Whether there are attempts and it is time to check them. True at most once a second.</summary>
    public bool IsCheckDue()
    {
        lock (_gate)
        {
            if (time.GetElapsedTime(_lastCheck) < PollInterval)
                return false;
            _lastCheck = time.GetTimestamp();
            return _tickets.Count > 0;
        }
    }

    public List<AttemptTicket> TakeAll()
    {
        lock (_gate)
        {
            var all = _tickets;
            _tickets = [];
            return all;
        }
    }

    /// <summary>Puts back an attempt that was taken and must wait further. This is not logged again.</summary>
    public void PutBack(in AttemptTicket ticket)
    {
        lock (_gate)
            _tickets.Add(ticket);
    }

    /// <summary>Copies the attempts that have waited longest.</summary>
    public List<AttemptTicket> First(int maxCount)
    {
        lock (_gate)
            return _tickets[..Math.Min(maxCount, _tickets.Count)];
    }
}
