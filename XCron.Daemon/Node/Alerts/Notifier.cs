using XCron.Daemon.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Sends alerts to one address. Each node has a notifier for each of its addresses, but only one node is the sender.
/// If it dies or cannot deliver, another node continues. The log contains which messages an address has received. So an
/// address gets a message twice only if the response is lost, or if a node stops being the sender before it has
/// recorded the message.
/// </summary>
internal sealed class Notifier(
    AlertAddress to,
    ITaskReader tasks,
    IReplica replica,
    OwnerSession self,
    AlertOptions options,
    Func<AlertMessage, string, CancellationToken, Task<CallbackAnswer>> send,
    TimeProvider time,
    ILogger logger)
{
    /// <summary>The owner of this shard watches the cluster. The choice of the shard does not matter.</summary>
    public static readonly ShardId Shard = new(0);

    /// <summary>
    /// All events within this time become one message. So an address gets at most six messages a minute. DingTalk and
    /// WeCom accept 20.
    /// </summary>
    public static readonly TimeSpan Together = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long an address waits before it records the events that are not for it as received. The state may forget an
    /// incident that any address has received, so the addresses that it is for must have time to get it.
    /// </summary>
    public static readonly TimeSpan SkipsAfter = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);

    private readonly FamilyPauses _families = new(tasks, time);
    private readonly FlapSuppressor _flapping = new(tasks, to.Tasks, options, time);
    private bool _isSender;

    // When this node first saw a notification that waits for a message. Null if none waits.
    private long? _pendingSince;

    // When the last message failed, and how long this node waits after that. Null after a success.
    private (long Since, TimeSpan Wait)? _backOff;

    // The newest event that is not for this address, and when this node saw it. See SkipsAfter.
    private (long Notification, long Since)? _toSkip;

    // The first message that the address has refused.
    private AlertMessage? _refused;

    // The result of the last message, until it is in the log. No other message is sent before that.
    private RecordAlert? _unrecorded;

    /// <summary>Returns the findings about the tasks of this address, so that a message has current counts.</summary>
    public Func<Finding[]> FindCurrent { private get; init; } = static () => [];

    private bool IsForPeople => to.Product != AlertProduct.Webhook;

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The session that now sends the messages for an address.</summary>
    public static OwnerSession SenderOf(ulong address, ITaskReader tasks) =>
        AlertFailover.SenderOf(address, tasks.Alerts, tasks.Ownership);

    /// <summary>Sends a message if necessary. Call this about once a second, from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        // Record this even if another node now sends the messages, because that node relies on the log.
        if (_unrecorded is not null)
        {
            await RecordAsync(_unrecorded);
            return;
        }

        var state = tasks.Alerts;
        var failure = AlertFailover.LastFailure(to.Hash, state);
        if (AlertFailover.SenderOf(to.Hash, state, tasks.Ownership) != self)
        {
            _isSender = false;
            _pendingSince = null;

            // Another node has delivered, so earlier failures must not delay the next message.
            if (failure is null)
                _backOff = null;
            return;
        }

        if (!_isSender && IsForPeople)
        {
            _families.Rebuild(IncidentsOf(state), state, to.Hash);
            _flapping.Rebuild(state, to.Hash);
        }

        _isSender = true;
        if (state.Addresses.Count == 0)
        {
            // Until it knows an address, the state forgets an incident as soon as it ends.
            await RecordAsync(RecordOf(0));
            return;
        }

        var pending = PendingOf(state);
        if (pending.FindUrgent().Length == 0)
        {
            _pendingSince = null;

            // There is nothing to send. A record without a message makes a new address known to the state. It also
            // clears the last failure of the address, whose message is no longer needed.
            if (pending.Received is null || failure is not null)
                await RecordAsync(RecordOf(pending.Received ?? pending.UpTo));
            else
                await SkipAsync(pending);
            return;
        }

        if (MustWait(pending, state, failure))
            return;

        // Another node may have taken over and sent the message. Only the log shows this.
        if (!await replica.ReadBarrierAsync(stopping) || SenderOf(to.Hash, tasks) != self)
            return;
        pending = PendingOf(tasks.Alerts);
        if (pending.FindUrgent().Length > 0)
            await DeliverAsync(new AlertMessage(pending, options, tasks, NowMs, to.Tasks, FindCurrent), stopping);
    }

    private PendingNotifications PendingOf(AlertState state)
    {
        var incidents = IncidentsOf(state);
        var received = state.Addresses.FirstOrDefault(known => known.Hash == to.Hash)?.Told;
        return PendingNotifications.Of(
            incidents, received, state.News, IsForPeople ? _flapping.Review(incidents, received) : []);
    }

    /// <summary>
    /// Whether it is too early for this message. For example, one task fails at second 0 and another at second 4. The
    /// message waits until second 10, and names both.
    /// </summary>
    private bool MustWait(PendingNotifications pending, AlertState state, AlertRoute? failure)
    {
        _pendingSince ??= time.GetTimestamp();
        var pause = failure is null ? Together : TimeSpan.FromMilliseconds(failure.WaitMs);
        var isPauseOver = time.GetElapsedTime(_pendingSince.Value) >= pause || WaitedByLog(pending, state) > pause;
        var isBackingOff = _backOff is var (since, wait) && time.GetElapsedTime(since) < wait;
        if (!isPauseOver || isBackingOff)
            return true;
        return IsForPeople && (IsFeishuBusy() || IsRobotBusy() || _families.Delays(pending));
    }

    /// <summary>
    /// The incidents for this address. With a prefix, these are those of its tasks, its shares, and the fact that the
    /// table is full, because its tasks can then fail without being named. A share is the part of a problem that
    /// concerns one team, and is stored for one address.
    /// </summary>
    private Incident[] IncidentsOf(AlertState state)
    {
        var team = to.Tasks;
        var incidents = state.Incidents.Select(incident => incident.Kind switch
        {
            _ when incident.IsShare() => incident.Name == StoredFindings.ShareOf(to.Hash) ? incident : null,
            _ when team is null || (incident.IsOfTask() && team.Covers(incident.Name)) => incident,
            IncidentKind.MoreFailing => new Incident
            {
                Kind = incident.Kind, Opened = incident.Opened, Closed = incident.Closed, BeganMs = incident.BeganMs,
                Renewed = incident.Renewed, RenewedMs = incident.RenewedMs,
            },
            _ => incident.ForTeams(),
        });
        return [.. incidents.OfType<Incident>()];
    }

    /// <summary>
    /// Records events as received that are not for this address, so that the state can forget them. It stops before the
    /// first event that is only suppressed.
    /// </summary>
    private async Task SkipAsync(PendingNotifications suppressed)
    {
        var last =
            suppressed.Incidents.Select(static incident => incident.LastNotification() - 1).Append(suppressed.UpTo)
                .Min();
        if (last <= suppressed.Received)
            return;
        _toSkip ??= (last, time.GetTimestamp());
        var (upTo, since) = _toSkip.Value;
        if (time.GetElapsedTime(since) < SkipsAfter)
            return;
        _toSkip = null;
        await RecordAsync(RecordOf(upTo));
    }

    /// <summary>
    /// Each message includes all that the address has not received. So one that it refuses for its content or its size
    /// would block all later ones. After the second refusal, the first message is offered in shorter forms, and later
    /// events get a message of their own. If the address refuses these too, it is broken, and nothing is given up.
    /// </summary>
    private async Task<(AlertMessage Sent, CallbackAnswer Answer)> OfferAsync(
        AlertMessage message, CancellationToken stopping)
    {
        var answer = await send(message, IdOf(message), stopping);
        if (!IsRefusal(answer))
            return (message, answer);
        if (_refused is not { } first || first.Pending.Received != message.Pending.Received)
        {
            _refused = message;
            return (message, answer);
        }

        foreach (var (index, form) in first.ShorterForms().Index())
        {
            var next = await send(form, $"{IdOf(first)}-short{index + 1}", stopping);
            if (next.IsOk)
                logger.AlertShortened(to.ToString(), answer.Error);
            if (!IsRefusal(next))
                return (form, next);
        }

        return (message, answer);
    }

    /// <summary>
    /// The time makes the id unique if clusters share an address, because each counts from 1. That a task is stable
    /// is no event of the state, so such a message can have the same number as the one before it.
    /// </summary>
    private static string IdOf(AlertMessage message)
    {
        var id = $"alert-{message.Pending.Incidents[0].BeganMs}-{message.Pending.UpTo}";
        var stable =
            message.Pending.Flapping.Values.FirstOrDefault(static notification => notification.Trend != Trend.Flapping);
        return stable is null ? id : $"{id}-{stable.Incident.Subject}";
    }

    /// <summary>Whether the address has read the message and said no. Some products do that with HTTP 200.</summary>
    private static bool IsRefusal(CallbackAnswer answer) => !answer.IsOk && answer.HttpStatus switch
    {
        0 => answer.IsFinal, // no HTTP response, as for a mail
        >= 200 and < 300 => true,
        408 or 429 => false,
        >= 400 and < 500 => true,
        _ => false,
    };

    private async Task DeliverAsync(AlertMessage whole, CancellationToken stopping)
    {
        var (message, answer) = await OfferAsync(whole, stopping);
        if (answer.IsCutOff)
            return;
        var record = RecordOf(answer.IsOk ? message.Pending.UpTo : 0);
        record.SentMs = NowMs;
        record.Title = message.Summary;
        record.Error = answer.Error;
        if (answer.IsOk)
        {
            _pendingSince = null;
            _backOff = null;
            _refused = null;
            if (IsForPeople)
            {
                _families.NoteSent(message.Pending);
                _flapping.NoteSent(message.Pending);
            }
        }
        else
        {
            BackOff(answer, record);
        }

        _unrecorded = record;
        await RecordAsync(record);
    }

    /// <summary>Doubles this node's wait after a failure, and notes in the record how long other nodes wait.</summary>
    private void BackOff(CallbackAnswer answer, RecordAlert record)
    {
        var asked = TimeSpan.FromMilliseconds(Math.Min(answer.RetryAfterMs, LongestWait.TotalMilliseconds));

        // A first failure without a response may be due to this node's network, so the next node tries at once. After
        // any other failure all nodes wait, to stay within the rate limit of the address.
        var nextNodeTriesAtOnce = _backOff is null && answer.HttpStatus == 0;
        if (!nextNodeTriesAtOnce)
            record.WaitMs = (long)Math.Max(asked.TotalMilliseconds, Together.TotalMilliseconds);

        var doubled = _backOff?.Wait * 2 ?? Together;
        var wait = TimeSpan.FromTicks(Math.Clamp(doubled.Ticks, asked.Ticks, LongestWait.Ticks));
        _pendingSince = time.GetTimestamp();
        _backOff = (_pendingSince.Value, wait);
        logger.AlertFailed(to.ToString(), answer.Error, wait.TotalSeconds);
    }

    /// <summary>
    /// The time since the oldest event or the last message, whichever is later. This includes the time in which other
    /// nodes were the sender, so restarts do not postpone a message. It is too short if this node's clock is behind, so
    /// <see cref="MustWait"/> has a timer of its own too.
    /// </summary>
    private TimeSpan WaitedByLog(PendingNotifications pending, AlertState state)
    {
        var eventMs = pending.FindUrgent().Min(incident =>
            pending.IsNew(incident) ? incident.BeganMs : Math.Max(incident.EndedMs, incident.RenewedMs));
        var sentMs = state.Messages.LastOrDefault(sent => sent.Address == to.Hash)?.SentMs ?? 0;
        return TimeSpan.FromMilliseconds(NowMs - Math.Max(eventMs, sentMs));
    }

    /// <summary>
    /// Feishu is overloaded right after each full and half hour, when many cron jobs run, and asks senders to avoid
    /// these times. Each address waits 20 to 60 seconds.
    /// </summary>
    private bool IsFeishuBusy()
    {
        const int HalfHour = 1800;
        const int Avoided = 20;
        const int Spread = 40;
        return to.Product == AlertProduct.Feishu
            && time.GetUtcNow().ToUnixTimeSeconds() % HalfHour < Avoided + (int)(to.Hash % Spread);
    }

    /// <summary>
    /// A chat robot can be listed several times, with different prefixes, and different nodes can send to it. These
    /// addresses take turns by the clock, so that together they send no more than one would.
    /// </summary>
    private bool IsRobotBusy()
    {
        ulong[] sharing =
            [.. options.To.Where(other => other.Url == to.Url).Select(static other => other.Hash).Order()];
        var period = time.GetUtcNow().ToUnixTimeSeconds() / (long)Together.TotalSeconds;
        return sharing.Length > 1 && sharing[period % sharing.Length] != to.Hash;
    }

    /// <param name="received">The last event that the address has now received. 0 adds nothing to what it has.</param>
    private RecordAlert RecordOf(long received) =>
        new() { Address = to.Hash, Told = received, NodeId = self.Node.Value };

    private async Task RecordAsync(RecordAlert record)
    {
        if (await replica.ProposeAsync(TaskCommands.EncodeAlert(record)) is ProposeOutcome.Applied)
            _unrecorded = null;
    }
}
