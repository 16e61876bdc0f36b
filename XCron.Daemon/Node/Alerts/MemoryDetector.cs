using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Sees that the tasks use most of their memory, and whose they are. The owner of <see cref="Notifier.Shard"/> does
/// this.
/// </summary>
internal sealed class MemoryDetector(ITaskReader tasks, OwnerSession self, Func<long> limitBytes) : IDetector
{
    private const int BeginsAtPercent = 80;
    private const int EndsBelowPercent = 75;

    /// <summary>
    /// Completed and expired tasks are removed early from 90 % on, so a busy cluster can stay at that level without any
    /// harm. Their memory does not count as used, up to this percentage of the limit.
    /// </summary>
    private const int MaxDonePercent = 16;

    /// <summary>When the use has changed by this much, the detail is computed again.</summary>
    private const int StepPercent = 5;

    private const int MaxNamed = 3;
    private const string Used = " % of the limit";
    private const string MaxBy = ", most of it for ";
    private const string Unnamed = "tasks without a name";

    private (long Percent, string Detail) _measured = (0, "");

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            yield break;

        var percent = (long)(100.0 * tasks.TaskBytes / limitBytes());
        var counters = tasks.Counters;
        var done = percent * (counters.Completed + counters.Expired) / Math.Max(1, counters.Tasks);
        var lasting = percent - Math.Min(done, MaxDonePercent);
        var begins = lasting >= BeginsAtPercent;
        var ends = lasting < EndsBelowPercent;
        if (ends || !(begins || open.ContainsKey((IncidentKind.MemoryNearlyFull, 0))))
            _measured = (0, "");
        else if (Math.Abs(percent - _measured.Percent) >= StepPercent)
            _measured = (percent, DetailOf(percent));
        yield return new(IncidentKind.MemoryNearlyFull, 0, begins, ends) { Detail = _measured.Detail };
    }

    private string DetailOf(long percent)
    {
        var largest = string.Join(", ", PrefixShares.Of(tasks).Take(MaxNamed).Select(static one => string.Create(
            CultureInfo.InvariantCulture,
            $"{(one.Prefix.Length > 0 ? one.Prefix : Unnamed)} ({one.Share * 100:0} %)")));
        return string.Create(CultureInfo.InvariantCulture, $"{percent}{Used}{(largest.Length > 0 ? MaxBy : "")}")
            + largest;
    }
}
