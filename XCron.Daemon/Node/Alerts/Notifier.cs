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
    private readonly UnsteadyTasks _unsteady = new(tasks, to.Tasks, options, time);
    private bool _isSender;

    // When this node first saw news that waits for a message. Null if none waits.
    private long? _newsSince;

    // When the last message failed, and how long this node waits after that. Null and zero after a success.
    private long? _waitsSince;
    private TimeSpan _wait;

    // The newest event that is not for this address, and when this node saw it. See SkipsAfter.
    private (long News, long Since)? _toSkip;

    // The first message that the address has refused, and the last event that it had received then.
    private (long? Received, AlertMessage Message)? _refused;

    // The result of the last message, until it is in the log. No other message is sent before that.
    private RecordAlert? _unrecorded;

    private bool IsForPeople => to.Product != AlertProduct.Webhook;

    /// <summary>The session that now sends the messages for an address.</summary>
    public static OwnerSession SenderOf(ulong address, ITaskReader tasks) =>
        AlertTurns.SenderOf(address, tasks.Alerts, tasks.Ownership);

    /// <summary>Sends a message if necessary. Call this about once a second, from one thread at a time.</summary>
    public async Task TurnAsync(CancellationToken stopping)
    {
        // Record this even if another node now sends the messages, because that node relies on the log.
        if (_unrecorded is not null)
        {
            await RecordAsync(_unrecorded);
            return;
        }

        if (SenderOf(to.Hash, tasks) != self)
        {
            StopBeingSender();
            return;
        }

        var state = ReadState();
        if (!_isSender && IsForPeople)
        {
            _families.Recall(state, to.Hash);
            _unsteady.Recall(state, to.Hash);
        }

        _isSender = true;
        if (state.Addresses.Count == 0)
        {
            // Until it knows an address, the state forgets an incident as soon as it ends.
            await RecordAsync(RecordOf(0));
            return;
        }

        var received = LastReceivedOf(state);
        var unsteady = FindUnsteady(state, received);
        if (AlertMessage.Compose(state, received, options, unsteady: unsteady)?.WithoutHeld() is not { } waiting)
        {
            _newsSince = null;

            // There is nothing to send. A record without a message makes a new address known to the state. It also
            // clears the last failure of the address, whose message is no longer needed.
            if (received is null || AlertTurns.LastFailure(to.Hash, state) is not null)
                await RecordAsync(RecordOf(received ?? state.News));
            else
                await SkipAsync(state.News, unsteady, received.Value);
            return;
        }

        if (MustWait(state, waiting, received))
            return;

        // Another node may have taken over and sent the message. Only the log shows this.
        if (!await replica.ReadBarrierAsync(stopping) || SenderOf(to.Hash, tasks) != self)
            return;
        state = ReadState();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        received = LastReceivedOf(state);
        unsteady = FindUnsteady(state, received);
        var message = AlertMessage.Compose(state, received, options, tasks, nowMs, to.Tasks, unsteady);
        if (message?.WithoutHeld() is not null)
            await DeliverAsync(message, received, stopping);
    }

    private List<UnsteadyNews> FindUnsteady(AlertState state, long? received) =>
        IsForPeople ? _unsteady.Review(state, received) : [];

    private void StopBeingSender()
    {
        _isSender = false;
        _newsSince = null;

        // Another node has delivered, so earlier failures must not delay the next message.
        if (_waitsSince is not null && AlertTurns.LastFailure(to.Hash, tasks.Alerts) is null)
        {
            _waitsSince = null;
            _wait = TimeSpan.Zero;
        }
    }

    /// <summary>
    /// Whether it is too early for this message. For example, one task fails at second 0 and another at second 4. The
    /// message waits until second 10, and names both.
    /// </summary>
    private bool MustWait(AlertState state, AlertMessage message, long? received)
    {
        _newsSince ??= time.GetTimestamp();
        var pause = AlertTurns.LastFailure(to.Hash, state) is { } failure
            ? TimeSpan.FromMilliseconds(failure.WaitMs)
            : Together;
        var isPauseOver =
            time.GetElapsedTime(_newsSince.Value) >= pause || WaitedByLog(state, message, received ?? 0) > pause;
        if (!isPauseOver || IsBackingOff())
            return true;
        if (IsFeishuBusy() || IsRobotBusy())
            return true;
        return IsForPeople && (_families.Delays(message) || _families.Gathers(message));
    }

    /// <summary>
    /// Returns the state with the incidents for this address. With a prefix, these are those of its tasks, its
    /// shares, and the fact that the table is full, because its tasks can then fail without being named. A share is the
    /// part of a problem that concerns one team, and is stored for one address.
    /// </summary>
    private AlertState ReadState()
    {
        var state = tasks.Alerts;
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
        return new AlertState
        {
            News = state.News,
            Incidents = { incidents.OfType<Incident>() },
            Addresses = { state.Addresses },
            Messages = { state.Messages },
            Routes = { state.Routes },
        };
    }

    /// <summary>
    /// Records events as received that are not for this address, so that the state can forget them. It stops before the
    /// first event that is only held.
    /// </summary>
    private async Task SkipAsync(long lastNews, List<UnsteadyNews> held, long received)
    {
        var news = held.Select(static one => one.Incident.LastNews() - 1).Append(lastNews).Min();
        if (news <= received)
            return;
        _toSkip ??= (news, time.GetTimestamp());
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
        AlertMessage message, long? received, CancellationToken stopping)
    {
        var answer = await send(message, IdOf(message), stopping);
        if (!IsRefusal(answer))
            return (message, answer);
        if (_refused is not { } first || first.Received != received)
        {
            _refused = (received, message);
            return (message, answer);
        }

        foreach (var (index, form) in first.Message.ShorterForms().Index())
        {
            var next = await send(form, $"{IdOf(first.Message)}-short{index + 1}", stopping);
            if (next.IsOk)
                logger.AlertShortened(to.ToString(), answer.Error);
            if (!IsRefusal(next))
                return (form, next);
        }

        return (message, answer);
    }

    /// <summary>
    /// The time makes the id unique if clusters share an address, because each counts from 1. That a task has settled
    /// is no event of the state, so such a message can have the same number as the one before it.
    /// </summary>
    private static string IdOf(AlertMessage message)
    {
        var id = $"alert-{message.Incidents[0].BeganMs}-{message.UpTo}";
        var settled = message.Unsteady.FirstOrDefault(static news => news.Trend != Trend.ComesAndGoes);
        return settled is null ? id : $"{id}-{settled.Incident.Subject}";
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

    private async Task DeliverAsync(AlertMessage news, long? received, CancellationToken stopping)
    {
        var (message, answer) = await OfferAsync(news, received, stopping);
        if (answer.IsCutOff)
            return;
        var record = RecordOf(answer.IsOk ? message.UpTo : 0);
        record.SentMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        record.Title = message.Summary;
        record.Error = answer.Error;
        if (answer.IsOk)
        {
            _newsSince = null;
            _waitsSince = null;
            _refused = null;
            _wait = TimeSpan.Zero;
            if (IsForPeople)
            {
                _families.NoteSent(message);
                _unsteady.NoteSent(message);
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
        var isFirstFailure = _wait == TimeSpan.Zero;
        var nodesTakeTurns = record.NodeId != 0;

        // A first failure without a response may be due to this node's network, so the next node tries at once. After
        // any other failure all nodes wait, to stay within the rate limit of the address.
        var nextNodeTriesAtOnce = isFirstFailure && answer.HttpStatus == 0;
        if (nodesTakeTurns && !nextNodeTriesAtOnce)
            record.WaitMs = (long)Math.Max(asked.TotalMilliseconds, Together.TotalMilliseconds);

        _waitsSince = time.GetTimestamp();
        _newsSince = _waitsSince;
        var doubled = isFirstFailure ? Together : _wait * 2;
        _wait = TimeSpan.FromTicks(Math.Min(Math.Max(doubled.Ticks, asked.Ticks), LongestWait.Ticks));
        logger.AlertFailed(to.ToString(), answer.Error, _wait.TotalSeconds);
    }

    /// <summary>
    /// The time since the oldest event or the last message, whichever is later. This includes the time in which other
    /// nodes were the sender, so restarts do not postpone a message. It is too short if this node's clock is behind, so
    /// <see cref="MustWait"/> has a timer of its own too.
    /// </summary>
    private TimeSpan WaitedByLog(AlertState state, AlertMessage message, long received)
    {
        var eventMs = message.Incidents.Min(incident =>
            incident.Opened > received ? incident.BeganMs : Math.Max(incident.EndedMs, incident.RenewedMs));
        var sentMs = state.Messages.LastOrDefault(sent => sent.Address == to.Hash)?.SentMs ?? 0;
        return TimeSpan.FromMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds() - Math.Max(eventMs, sentMs));
    }

    private bool IsBackingOff() => _waitsSince is { } since && time.GetElapsedTime(since) < _wait;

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
        return IsForPeople && sharing.Length > 1 && sharing[period % sharing.Length] != to.Hash;
    }

    /// <summary>The last event that this address has received. Null if the state does not know the address.</summary>
    private long? LastReceivedOf(AlertState state) =>
        state.Addresses.FirstOrDefault(known => known.Hash == to.Hash)?.Told;

    /// <param name="received">The last event that the address has now received. 0 adds nothing to what it has.</param>
    private RecordAlert RecordOf(long received) =>
        new() { Address = to.Hash, Told = received, NodeId = self.Node.Value };

    private async Task RecordAsync(RecordAlert record)
    {
        if (await replica.ProposeAsync(TaskCommands.EncodeAlert(record)) is ProposeOutcome.Applied)
            _unrecorded = null;
    }
}
