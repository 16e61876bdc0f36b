using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Reports that the tasks use most of their memory, and whose they are. The owner of <see cref="Notifier.Shard"/> does
/// this. It keeps nothing in memory, so another node can take over at any time.
/// </summary>
internal sealed class MemoryWatch(
    ITaskReader tasks, IReplica replica, OwnerSession self, Func<long> limitBytes, TimeProvider time)
{
    private const int BeginsAtPercent = 80;
    private const int EndsBelowPercent = 75;

    /// <summary>
    /// Tasks that are done make room by themselves from 90 % on, so a busy cluster can stay there for ever. They are
    /// left out of the use, but only up to this much of the limit.
    /// </summary>
    private const int MaxDonePercent = 16;

    /// <summary>When the use has changed by this much, the tasks are looked at again.</summary>
    private const int StepPercent = 5;

    private const int MaxNamed = 3;
    private const string Used = " % of the limit";
    private const string MostBy = ", most of it for ";
    private const string Unnamed = "tasks without a name";

    /// <summary>Call this about once a second. A report that fails is repeated by the next call.</summary>
    public async Task TurnAsync()
    {
        if (!tasks.Version.Has(Rule.MoreNodeIncidents) || tasks.Ownership.Of(Notifier.Shard) != self)
            return;

        var percent = (long)(100.0 * tasks.TaskBytes / limitBytes());
        var open = tasks.OpenIncidents.FirstOrDefault(static one => one.Kind == IncidentKind.MemoryNearlyFull);
        var counters = tasks.Counters;
        var done = percent * (counters.Completed + counters.Expired) / Math.Max(1, counters.Tasks);
        var lasting = percent - Math.Min(done, MaxDonePercent);
        var isOver = lasting < EndsBelowPercent;
        var isNews = open is null
            ? lasting >= BeginsAtPercent
            : isOver || Math.Abs(percent - PercentOf(open.Detail)) >= StepPercent;
        if (!isNews)
            return;
        await replica.ProposeAsync(TaskCommands.EncodeIncident(new ReportIncident
        {
            Kind = IncidentKind.MemoryNearlyFull,
            Over = isOver,
            NowMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
            Detail = isOver ? "" : DetailOf(percent),
        }));
    }

    private static long PercentOf(string detail) =>
        long.TryParse(detail.Split(' ')[0], CultureInfo.InvariantCulture, out var percent) ? percent : 0;

    private string DetailOf(long percent)
    {
        var largest = string.Join(", ", PrefixShares.Of(tasks).Take(MaxNamed).Select(static one => string.Create(
            CultureInfo.InvariantCulture,
            $"{(one.Prefix.Length > 0 ? one.Prefix : Unnamed)} ({one.Share * 100:0} %)")));
        return string.Create(CultureInfo.InvariantCulture, $"{percent}{Used}{(largest.Length > 0 ? MostBy : "")}")
            + largest;
    }
}
