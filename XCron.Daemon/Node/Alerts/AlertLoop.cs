using XCron.Daemon.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// The alerts of this node: a notifier for each address, reminders, the heartbeat, and test messages.
/// </summary>
internal sealed class AlertLoop
{
    /// <summary>
    /// The highest number of test messages per minute and URL. With the six messages of a notifier, this stays below
    /// the 20 that DingTalk and WeCom accept.
    /// </summary>
    private const int MaxTestsInMinute = 10;

    private readonly AlertOptions _options;
    private readonly DeferredMails _deferredMails;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly AddressMonitor _addresses;
    private readonly DebtMonitor _debts;
    private readonly Reminders _reminders;
    private readonly Heartbeat _heartbeat;
    private readonly Func<AlertAddress, Notifier> _notifierOf;
    private readonly IClusterHealth _cluster;
    private readonly Lock _testsLock = new();
    private readonly Dictionary<Uri, Queue<long>> _tests = [];

    // Counted by notifiers and tests. Read by the metrics exporter.
    private long _arrived;
    private long _failed;

    /// <param name="replica">Writes incidents and sent messages to the log.</param>
    /// <param name="options">The addresses, and when runs are late.</param>
    /// <param name="send">Sends messages with the same rules as callbacks.</param>
    public AlertLoop(
        ITaskReader tasks,
        IReplica replica,
        OwnerSession self,
        AlertOptions options,
        IClusterHealth cluster,
        Func<Notice, CancellationToken, Task<CallbackAnswer>> send,
        TimeProvider time,
        ILogger logger)
    {
        _options = options;
        _deferredMails = new(send, time);
        _time = time;
        _logger = logger;
        _cluster = cluster;
        _addresses = new AddressMonitor(tasks, replica, self, options, cluster.IsMember, time);
        _debts = new DebtMonitor(tasks, replica, self, time);
        _reminders = new Reminders(tasks, replica, self, options, time);
        _heartbeat = new Heartbeat(options, tasks, replica, self, cluster, send, time, logger);
        _notifierOf = to => new Notifier(
            to, tasks, replica, self, options, (message, id, stop) => NotifyAsync(to, message, id, stop), time, logger)
        {
            FindCurrent = () => FindCurrent(to.Tasks),
        };
    }

    /// <summary>Returns the findings about the tasks of a team, or about all tasks, as they are now.</summary>
    public Func<NamePrefix?, Finding[]> FindCurrent { private get; init; } = static _ => [];

    public IReadOnlyList<AlertAddress> Addresses => _options.To;

    /// <summary>The messages of this process: how many arrived, and how many did not.</summary>
    public IEnumerable<(string Status, long Count)> Sent =>
        [("ok", Interlocked.Read(ref _arrived)), ("failed", Interlocked.Read(ref _failed))];

    /// <summary>
    /// Takes the reloadable settings. A removed address gets no further message, and the notifier of a new one starts
    /// within an iteration.
    /// </summary>
    public void Reload(AlertOptions newer)
    {
        _options.Reload(newer);
        lock (_testsLock)
        {
            foreach (var removed in _tests.Keys.Except(newer.To.Select(static to => to.Url)).ToArray())
                _tests.Remove(removed);
        }
    }

    /// <summary>Runs until it is stopped. A bug in alerts is logged, and stops neither a loop nor the node.</summary>
    public Task RunAsync(TimeSpan interval, CancellationToken stopping) => Task.WhenAll(
        Guard("Listing the alert addresses").RepeatAsync(IfUpToDate(_addresses.RunOnceAsync), interval, stopping),
        Guard("Watching done_within").RepeatAsync(IfUpToDate(() => _debts.RunOnceAsync(stopping)), interval, stopping),
        Guard("Reminding of incidents").RepeatAsync(IfUpToDate(_reminders.RunOnceAsync), interval, stopping),
        Guard("Sending deferred mails").RepeatAsync(
            () => _deferredMails.RunOnceAsync(Addresses.Select(static to => to.Url), stopping), interval, stopping),
        Guard("Requesting heartbeat_url").RepeatAsync(() => _heartbeat.RunOnceAsync(stopping), interval, stopping),
        RunNotifiersAsync(interval, stopping));

    /// <summary>Sends a test message from this node, without retries.</summary>
    /// <returns>The result, or null if there were too many test messages to this address.</returns>
    public async Task<CallbackAnswer?> TestAsync(AlertAddress to, CancellationToken cancellationToken)
    {
        if (!MayTest(to))
            return null;
        var id = $"test-{_time.GetUtcNow().ToUnixTimeMilliseconds()}";
        return await SendAsync(to, AlertMessage.Test(_options), id, cancellationToken);
    }

    /// <summary>Keeps a loop for each address, so that a slow address does not delay the others.</summary>
    private async Task RunNotifiersAsync(TimeSpan interval, CancellationToken stopping)
    {
        Dictionary<AlertAddress, (CancellationTokenSource Ending, Task Loop)> running = [];
        var guard = Guard("Following the alert addresses");
        guard.Run(() => StartNew(Addresses));
        await guard.RepeatAsync(() => FollowAsync(Addresses), interval, stopping);
        await FollowAsync([]);

        async Task FollowAsync(IReadOnlyList<AlertAddress> addresses)
        {
            foreach (var (to, (ending, loop)) in running.Where(each => !addresses.Contains(each.Key)).ToArray())
            {
                if (!ending.IsCancellationRequested)
                    await ending.CancelAsync();
                await loop;
                ending.Dispose();
                running.Remove(to);
            }

            StartNew(addresses);
        }

        void StartNew(IReadOnlyList<AlertAddress> addresses)
        {
            foreach (var to in addresses.Where(to => !running.ContainsKey(to)))
            {
                var notifier = _notifierOf(to);
                var ending = CancellationTokenSource.CreateLinkedTokenSource(stopping);
                var stop = ending.Token;
                var loop = Guard("Sending alerts").RepeatAsync(() => notifier.RunOnceAsync(stop), interval, stop);
                running[to] = (ending, loop);
            }
        }
    }

    /// <summary>
    /// An address keeps its notifier if only its secret changes, so the secret is looked up here. If a reload has
    /// removed the address, the message counts as cut off, for which the notifier records no result.
    /// </summary>
    private Task<CallbackAnswer> NotifyAsync(
        AlertAddress to, AlertMessage message, string id, CancellationToken cancellationToken) =>
        Addresses.FirstOrDefault(to.Equals) is { } current
            ? SendAsync(current, message, id, cancellationToken)
            : Task.FromResult(new CallbackAnswer { IsOk = false, IsCutOff = true });

    private async Task<CallbackAnswer> SendAsync(
        AlertAddress to, AlertMessage message, string id, CancellationToken cancellationToken)
    {
        var sent = await _deferredMails.SendAsync(
            AlertFormat.Write(to, message, id, _time.GetUtcNow()), cancellationToken);
        var answer = AlertFormat.Judge(to, sent);
        Interlocked.Increment(ref answer.IsOk ? ref _arrived : ref _failed);
        return answer;
    }

    private bool MayTest(AlertAddress to)
    {
        lock (_testsLock)
        {
            if (!_tests.TryGetValue(to.Url, out var sent))
                _tests[to.Url] = sent = [];
            while (sent.TryPeek(out var first) && _time.GetElapsedTime(first) > TimeSpan.FromMinutes(1))
                sent.Dequeue();
            if (sent.Count >= MaxTestsInMinute)
                return false;
            sent.Enqueue(_time.GetTimestamp());
            return true;
        }
    }

    /// <summary>
    /// Skips a job while the state of this node can be stale. Such a node may believe that a job is still its own after
    /// another node has taken it over, and its commands could still reach the log.
    /// </summary>
    private Func<Task> IfUpToDate(Func<Task> turn) => () => _cluster.IsUpToDate ? turn() : Task.CompletedTask;

    private IterationGuard Guard(string job) => new(job, _time, _logger);
}

/// <summary>The log messages of alerts. Event ids 3100 to 3199.</summary>
internal static partial class AlertTrace
{
    [LoggerMessage(3100, LogLevel.Warning,
        "The alert to {Address} was not delivered ({Error}). This node waits {Seconds} s before it tries again.")]
    public static partial void AlertFailed(this ILogger logger, string address, string error, double seconds);

    [LoggerMessage(3103, LogLevel.Warning, "{Address} refused an alert ({Error}), and got it without its details.")]
    public static partial void AlertShortened(this ILogger logger, string address, string error);

    [LoggerMessage(3104, LogLevel.Warning,
        "The request to [alerts] heartbeat_url failed ({Error}). xcron keeps trying.")]
    public static partial void HeartbeatFailed(this ILogger logger, string error);
}
