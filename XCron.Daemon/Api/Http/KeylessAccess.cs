using System.Net;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Decides who may use the API and the console of a node that has neither keys nor a sign-in: its own machine, the
/// machines of its cluster, and [auth] trusted_networks. Thread-safe.
/// </summary>
internal sealed class KeylessAccess(AddressTrust trust, TimeProvider time, ILogger logger)
{
    /// <summary>A request that names more addresses is refused, because each can take a lookup.</summary>
    public const int MaxForwardedAddresses = 16;

    /// <summary>Every callback has this header. A task can neither remove it nor tell a proxy to.</summary>
    private const string CallbackHeader = "X-Xcron-Run-Id";

    private static readonly ApiError FromCallback = new(ApiCode.NotAllowed, NodeRefusals.CallbackWithoutKey);
    private static readonly ApiError ForUnknown = new(ApiCode.NotAllowed, NodeRefusals.ForwardedForUnknown);
    private static readonly ApiError KeysMissing = new(ApiCode.NotAllowed, NodeRefusals.KeysMissing);

    private static readonly ApiError NotCompared =
        new(ApiCode.NoLeader, NodeRefusals.KeysNotCompared, ApiReason.NotWritten);

    private readonly LogThrottle _logged = new(time);
    private readonly TaskCompletionSource _compared = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Written by the poll of the other members, read by requests.
    private volatile bool _isShut;

    /// <summary>Raised by <see cref="Compared"/> when it shuts the node, on its thread.</summary>
    public event Action? Shut;

    /// <summary>[auth] open.</summary>
    public bool IsOpenToAll { get; init; }

    /// <summary>Whether an address is one of this machine or of its cluster.</summary>
    public Func<IPAddress, ValueTask<bool>> KnowsMachine { get; init; } = static _ => ValueTask.FromResult(false);

    /// <summary>Whether the Raft node has started. Before that, the node has nothing to show.</summary>
    public Func<bool> HasData { get; init; } = static () => true;

    /// <summary>How long a request waits for the first call of <see cref="Compared"/>.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>Whether only the loopback is served, because other members have keys.</summary>
    public bool IsShut => _isShut;

    /// <summary>Whether the request comes from the loopback, and is forwarded for no other address.</summary>
    public static bool IsFromLoopback(HttpRequest request) =>
        CallersOf(request) is { } callers && Array.TrueForAll(callers, IPAddress.IsLoopback);

    /// <summary>Says whether other members have keys. Until the first call, other machines have to wait.</summary>
    public void Compared(bool mustShut)
    {
        var shutsNow = mustShut && !_isShut;
        _isShut = mustShut;
        _compared.TrySetResult();
        if (shutsNow)
            Shut?.Invoke();
    }

    /// <summary>For a call of the API that needs a role. Returns the error, or null.</summary>
    public ValueTask<ApiError?> RefuseCallAsync(HttpRequest request, ApiCall call)
    {
        // A callback comes from a trusted machine, but whoever wrote its task has chosen the request.
        if (request.Headers.ContainsKey(CallbackHeader))
            return ValueTask.FromResult<ApiError?>(FromCallback);
        return IsFromLoopback(request) ? default : RefuseOtherMachineAsync(request, call);
    }

    /// <summary>For a file of the console. Returns the error, or null.</summary>
    public ValueTask<ApiError?> RefusePageAsync(HttpRequest request) =>
        IsFromLoopback(request) ? default : RefuseOtherMachineAsync(request, call: null);

    /// <summary>Returns null if the request is forwarded, and it is not clear for whom.</summary>
    private static IPAddress[]? CallersOf(HttpRequest request)
    {
        // A request without an address has not come over a network.
        var sender = request.HttpContext.Connection.RemoteIpAddress ?? IPAddress.Loopback;
        return Forwarding.AddressesOf(request) switch
        {
            null => [Unmapped(sender)],
            { Length: 0 or > MaxForwardedAddresses } => null,
            var forwarded => [Unmapped(sender), .. forwarded.Select(Unmapped)],
        };
    }

    private static IPAddress Unmapped(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    private async ValueTask<ApiError?> RefuseOtherMachineAsync(HttpRequest request, ApiCall? call)
    {
        if (!IsOpenToAll && await RefuseStrangerAsync(request) is { } stranger)
            return stranger;

        // A call that needs the cluster would wait for the start, and get the data then.
        if (!_compared.Task.IsCompleted && call is not null && (HasData() || call.Codes.Contains(ApiCode.NoLeader)))
        {
            await _compared.Task.WaitAsync(RequestTimeout, time).ConfigureAwait(
                ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (!_compared.Task.IsCompleted)
                return NotCompared;
        }

        return _isShut ? KeysMissing : null;
    }

    private async ValueTask<ApiError?> RefuseStrangerAsync(HttpRequest request)
    {
        if (CallersOf(request) is not { } callers)
            return ForUnknown;

        // The sender comes first. So a stranger cannot put other addresses into the status.
        foreach (var caller in callers)
        {
            var isTrusted = IPAddress.IsLoopback(caller) || trust.IsInTrustedNetwork(caller)
                || await KnowsMachine(caller);
            trust.Note(caller, isTrusted);
            if (isTrusted)
                continue;

            if (_logged.MaySay($"{caller}"))
                logger.AddressRefused(request.Path, caller);
            return new ApiError(ApiCode.NotAllowed, NodeRefusals.AddressNotTrusted(caller));
        }

        return null;
    }
}
