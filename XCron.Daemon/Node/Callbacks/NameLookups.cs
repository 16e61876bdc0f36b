using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Resolves host names on separate threads. The system's DNS lookup blocks its thread until a DNS server responds. .NET
/// would use the thread pool, which is small and grows slowly, so a few dozen dead names would block all other
/// callbacks, the API and the heartbeats. If no DNS server responds, uses the last known addresses of a name (RFC
/// 8767). Thread-safe.
/// </summary>
internal sealed class NameLookups
{
    public const int MaxAtOnce = 64;
    private const int MaxRemembered = 4096;

    private static readonly TimeSpan Remembered = TimeSpan.FromHours(1);

    /// <summary>How long to wait for a free thread.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait if there are known addresses. This counts towards the timeout of a callback.</summary>
    private static readonly TimeSpan PatienceForKnown = TimeSpan.FromMilliseconds(300);

    private readonly Lock _gate = new();

    // The blocking lookup. It must end by itself, as the system's lookup does after its timeout.
    private readonly Func<string, IPAddress[]> _lookUp;

    // Each item is a place: the right to start one thread. Known names, which were found recently, have places of their
    // own, because clients can create tasks with many dead host names, and known names must not wait for these.
    private readonly Channel<bool> _places = NewPlaces();
    private readonly Channel<bool> _placesOfKnown = NewPlaces();

    // The lookups in progress. Invariant: one for each thread. If a name is already being looked up, further callers
    // wait for the same result.
    private readonly Dictionary<string, Task<IPAddress[]>> _underWay = new(StringComparer.OrdinalIgnoreCase);

    private readonly Dictionary<string, (IPAddress[] Addresses, long At)> _last = new(StringComparer.OrdinalIgnoreCase);
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly LogThrottle _seldom;

    public NameLookups(Func<string, IPAddress[]> lookUp, TimeProvider time, ILogger logger)
    {
        _lookUp = lookUp;
        _time = time;
        _logger = logger;
        _seldom = new LogThrottle(time);
    }

    /// <exception cref="SocketException">The name has no address, or no DNS server responded.</exception>
    /// <exception cref="ResourceExhaustedException">No thread was free or could be started.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled. The lookup continues.</exception>
    public async Task<IPAddress[]> FindAsync(string name, CancellationToken cancellationToken)
    {
        var last = LastOf(name);
        using var patience = new CancellationTokenSource(
            last is null ? Timeout.InfiniteTimeSpan : PatienceForKnown, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            return await AskAsync(name, last is null ? _places : _placesOfKnown, linked.Token);
        }
        catch (Exception failure) when (IsUnanswered(failure) && !cancellationToken.IsCancellationRequested)
        {
            if (_seldom.MaySay("unanswered"))
                _logger.NamesUnanswered(name);
            if (last is null)
                throw;
            return last;
        }
    }

    /// <summary>The result of the latest lookup, or null if there was none recently.</summary>
    public IPAddress[]? LastOf(string name)
    {
        lock (_gate)
        {
            return _last.TryGetValue(name, out var last) && _time.GetElapsedTime(last.At) < Remembered
                ? last.Addresses
                : null;
        }
    }

    /// <summary>No DNS server responded in time.</summary>
    private static bool IsUnanswered(Exception failure) => failure
        is OperationCanceledException
        or SocketException { SocketErrorCode: not (SocketError.HostNotFound or SocketError.NoData) };

    private async Task<IPAddress[]> AskAsync(
        string name, Channel<bool> places, CancellationToken cancellationToken)
    {
        if (FindUnderWay(name) is { } lookup)
            return await lookup.WaitAsync(cancellationToken);
        if (!places.Reader.TryRead(out _))
            await WaitForPlaceAsync(places, cancellationToken);
        return await Begin(name, places).WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Waits for a free thread. The target is not to blame if other names occupy all threads, so this is a shortage and
    /// not a failed attempt. For a known name the wait is only cancelled, and its last addresses are used.
    /// </summary>
    private async Task WaitForPlaceAsync(Channel<bool> places, CancellationToken cancellationToken)
    {
        using var patience = new CancellationTokenSource(Patience, _time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            await places.Reader.ReadAsync(linked.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && places == _places)
        {
            throw new ResourceExhaustedException(RunErrors.TooManyLookups.With(MaxAtOnce));
        }
    }

    private void Remember(string name, IPAddress[] addresses)
    {
        lock (_gate)
        {
            // The cache is full. With so many names in use, each one is soon looked up again anyway.
            if (_last.Count >= MaxRemembered)
                _last.Clear();
            _last[name] = (addresses, _time.GetTimestamp());
        }
    }

    private Task<IPAddress[]>? FindUnderWay(string name)
    {
        lock (_gate)
            return _underWay.GetValueOrDefault(name);
    }

    /// <summary>
    /// Starts a lookup on a new thread, for which the caller has taken a place. If another caller has started the same
    /// lookup meanwhile, gives the place back and returns that lookup.
    /// </summary>
    private Task<IPAddress[]> Begin(string name, Channel<bool> places)
    {
        var answer = new TaskCompletionSource<IPAddress[]>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_underWay.TryGetValue(name, out var lookup))
            {
                Requeue(places);
                return lookup;
            }

            _underWay.Add(name, answer.Task);
        }

        try
        {
            new Thread(() => LookUp(name, answer, places)) { IsBackground = true, Name = "xcron name lookup" }
                .UnsafeStart();
        }
        catch (Exception none) when (none is OutOfMemoryException or ThreadStartException)
        {
            End(name, places);
            answer.SetException(new ResourceExhaustedException(RunErrors.NoLookupThread.English, none));
        }

        return answer.Task;
    }

    private void LookUp(string name, TaskCompletionSource<IPAddress[]> answer, Channel<bool> places)
    {
        try
        {
            var addresses = _lookUp(name);
            Remember(name, addresses);
            End(name, places);
            answer.SetResult(addresses);
        }
        catch (Exception exception)
        {
            // Any exception is passed to the callers. All of them may have cancelled, so the last line reads it, which
            // keeps .NET from reporting it as unobserved.
            End(name, places);
            answer.SetException(exception);
            _ = answer.Task.Exception;
        }
    }

    private void End(string name, Channel<bool> places)
    {
        lock (_gate)
            _underWay.Remove(name);
        Requeue(places);
    }

    private static Channel<bool> NewPlaces()
    {
        var places = Channel.CreateBounded<bool>(MaxAtOnce);
        for (var place = 0; place < MaxAtOnce; place++)
            Requeue(places);
        return places;
    }

    private static void Requeue(Channel<bool> places)
    {
        if (!places.Writer.TryWrite(true))
            throw new UnreachableException("A place was given back that nobody had.");
    }
}
