using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Requests heartbeat_url while the cluster can write, so that a service outside can alert people when it cannot. The
/// nodes take turns as for an alert address.
/// </summary>
internal sealed class Heartbeat(
    AlertOptions options,
    ITaskReader tasks,
    IReplica replica,
    OwnerSession self,
    IClusterHealth cluster,
    Func<Notice, CancellationToken, Task<CallbackAnswer>> send,
    TimeProvider time,
    ILogger logger)
{
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    /// <summary>One lost request should not look like an outage.</summary>
    public static readonly TimeSpan AgainAfter = TimeSpan.FromSeconds(10);

    // When the last request began, and how long the next one waits. Null if the next one is due at once.
    private (long Since, TimeSpan Wait)? _last;
    private string _url = "";
    private bool _isFailing;

    /// <summary>Call this about once a second, from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        // A new URL is requested at once.
        if (options.HeartbeatUrl != _url)
        {
            _url = options.HeartbeatUrl;
            _last = null;
            _isFailing = false;
        }

        if (_url.Length == 0 || Notifier.SenderOf(AlertFailover.Heartbeat, tasks) != self)
        {
            // A node that gets the turn sends at once, unless its own last request has failed. A failure passes the
            // turn on, so if all nodes fail, they would otherwise send in a circle without a wait.
            if (!_isFailing)
                _last = null;
            return;
        }

        var start = time.GetTimestamp();
        if (_last is { } last && time.GetElapsedTime(last.Since) < last.Wait)
            return;

        // An empty cluster beside the backups of a lost cluster must not send the heartbeat of the lost cluster.
        if (cluster.MayHaveLostData)
            return;

        var canWrite = await replica.ProposeAsync(TaskCommands.EncodeProbe()) is ProposeOutcome.Applied;
        if (!canWrite)
            return;

        var answer = await send(new Notice(new Uri(_url), Body: default, Id: "heartbeat"), stopping);
        _last = (start, answer.IsOk ? Interval : AgainAfter);

        // The node is stopping and has aborted the request, which says nothing about the URL.
        if (answer.IsCutOff)
            return;

        // A redirect can repeat the secret of the URL, so only its status is logged.
        var error = answer.IsOk || answer.HttpStatus == 0 ? answer.Error : FailureText.OfStatus(answer.HttpStatus);
        if (!answer.IsOk && !_isFailing)
            logger.HeartbeatFailed(error);
        _isFailing = !answer.IsOk;

        // Only a failure, which passes the turn on, and the first success after it are written to the Raft log.
        if (_isFailing || AlertFailover.LastFailure(AlertFailover.Heartbeat, tasks.Alerts) is not null)
        {
            await replica.ProposeAsync(TaskCommands.EncodeAlert(
                new RecordAlert { Address = AlertFailover.Heartbeat, NodeId = self.Node.Value, Error = error }));
        }
    }
}
