using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Keeps the tasks within the available memory: logs a warning, removes finished tasks early, and refuses new tasks.
/// Every member holds all tasks, so the lowest limit in the cluster applies. Renewals carry the limit of each member.
/// </summary>
internal sealed class TaskMemory(ITaskReader tasks, TaskMemory.Limit own, TimeProvider time, ILogger logger)
{
    private const double WarnsAt = 0.8;
    private const double SweepsAt = 0.9;
    private const double SweepsTo = 0.85;
    private const int ShortMessageBytes = 40;
    private const int UsualTaskBytes = 4096;

    /// <summary>
    /// Which part of the memory is freed in one step. The list of tasks to remove also needs memory, so they are not
    /// all removed at once.
    /// </summary>
    private const double SweptAtOnce = 0.1;

    /// <summary>How much the use must decrease before the log says that there is room again.</summary>
    private const double Ease = 0.05;

    /// <summary>
    /// Finding tasks to remove means reading all tasks. The pause after that is this many times as long.
    /// </summary>
    private const int PauseAfterCheck = 4;

    private readonly Limit _own = own;

    // Written by the loop, read by requests and metrics.
    private volatile Limit _limit = own;

    // The level of use that the log has reported last: 0, WarnsAt, or 1 for full.
    private double _loggedLevel;

    public long LimitBytes => _limit.Bytes;

    /// <summary>Whether tasks are close to their limit, so that they should not grow by long error texts.</summary>
    public bool IsScarce => tasks.TaskBytes > _limit.Bytes * WarnsAt;

    /// <summary>Whether a task of the usual size is refused.</summary>
    public bool IsFull => Refusal(UsualTaskBytes) is not null;

    /// <summary>
    /// How much is kept of the message in a worker's report. A report is never refused for lack of memory, so its
    /// message is cut instead.
    /// </summary>
    public int MaxMessageBytes
    {
        get
        {
            if (!IsScarce)
                return ReportRules.MaxMessageBytes;
            return tasks.TaskBytes < _limit.Bytes ? ShortMessageBytes : 0;
        }
    }

    /// <summary>Returns why tasks cannot be created or grow now; null if they can.</summary>
    /// <param name="moreBytes">What counts as used in addition to the stored tasks.</param>
    public ApiError? Refusal(long moreBytes)
    {
        var used = tasks.TaskBytes;
        var limit = _limit;
        return used + moreBytes < limit.Bytes ? null : new ApiError(
            ApiCode.Overloaded,
            used < limit.Bytes
                ? NodeRefusals.MemoryFull(isForecast: true, used + moreBytes, limit.Bytes, limit.Member)
                : NodeRefusals.MemoryFull(isForecast: false, used, limit.Bytes, limit.Member),
            ApiReason.MemoryFull)
        {
            MayBeRepeatedCreate = true,
        };
    }

    public async Task RunAsync(
        EarlySweep sweep, Func<IEnumerable<Limit>> others, TimeSpan interval, CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                var start = time.GetTimestamp();
                await CheckAsync(sweep, others(), stopping);
                var pause = time.GetElapsedTime(start) * PauseAfterCheck;
                await Task.Delay(pause > interval ? pause : interval, time, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // Stopping.
        }
    }

    public async Task CheckAsync(EarlySweep sweep, IEnumerable<Limit> others, CancellationToken stopping)
    {
        _limit = others.Append(_own).MinBy(static limit => limit.Bytes)!;
        ReportUse();
        var used = tasks.TaskBytes;
        if (used <= _limit.Bytes * SweepsAt || !HasFinished(tasks.Counters))
            return;

        var excess = used - (_limit.Bytes * SweepsTo);
        await sweep.RunAsync((long)Math.Ceiling(Math.Min(excess, _limit.Bytes * SweptAtOnce)), stopping);
    }

    private static bool HasFinished(StateCounters counters) =>
        counters.Completed + counters.Failed + counters.Expired > 0;

    private void ReportUse()
    {
        var share = (double)tasks.TaskBytes / _limit.Bytes;
        var reached = share switch
        {
            >= 1 => 1,
            >= WarnsAt => WarnsAt,
            _ => 0,
        };
        if (reached == _loggedLevel || (reached < _loggedLevel && share > _loggedLevel - Ease))
            return;

        if (reached == 1)
            logger.TaskMemoryFull(_limit.Bytes, _limit.Member);
        else if (reached > _loggedLevel)
            logger.TaskMemoryLow(share, _limit.Bytes, _limit.Member);
        else
            logger.TaskMemoryFree(share);
        _loggedLevel = reached;
    }

    /// <summary>How much memory tasks may use on one member.</summary>
    internal sealed record Limit(long Bytes, string Member);
}
