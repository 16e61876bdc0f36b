using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The state as a key with a prefix sees it: the tasks outside the prefix do not exist. Members that describe all tasks
/// together throw <see cref="OutsidePrefixException"/>. Some tables pass through unfiltered, and their comments say why
/// that is safe.
/// </summary>
internal sealed class GuardedTasks(ITaskReader all, NamePrefix prefix) : ITaskReader
{
    private readonly NameRange _ownNames = NameRange.Of(Encoding.UTF8.GetBytes(prefix.Text));

    public LogIndex Applied => all.Applied;

    public ClusterVersion Version => all.Version;

    public Ownership Ownership => all.Ownership;

    /// <summary>Only for finding the queue of a task. To list queues, use <see cref="VisibleQueues"/>.</summary>
    public QueueTable Queues => all.Queues;

    public CalendarTable Calendars => all.Calendars;

    /// <summary>It has only ids, and <see cref="Find"/> returns null for the id of a hidden task.</summary>
    public TaskIndex Sets => all.Sets;

    /// <inheritdoc cref="Sets"/>
    public TaskIndex Unlinked => all.Unlinked;

    public long SweptDueMs => all.SweptDueMs;

    /// <inheritdoc cref="Sets"/>
    public DebtTable Debts => all.Debts;

    /// <inheritdoc cref="Sets"/>
    public TaskIndex Needs => all.Needs;

    /// <inheritdoc cref="Sets"/>
    public TimeIndex Backfilling => all.Backfilling;

    /// <inheritdoc cref="Sets"/>
    public TimeIndex PauseEnds => all.PauseEnds;

    /// <inheritdoc cref="Sets"/>
    public TimeIndex Unresolved => all.Unresolved;

    /// <summary>Status says only whether the pause of a visible task holds further tasks, not how many.</summary>
    public SharedPauses Pauses => all.Pauses;

    /// <summary>Status uses the counts only to shorten its search among the visible tasks.</summary>
    public RestorePauses RestorePauses => all.RestorePauses;

    /// <summary>Code that shows a blocking time must check that the key sees the task of the blocking time.</summary>
    public Order Order => all.Order;

    public ManualRunCheck ManualRuns => all.ManualRuns;

    /// <summary>For questions about the runs of a task that the key sees.</summary>
    public FailureLog Failures => all.Failures;

    /// <summary>listChanges decides which entries the key sees.</summary>
    public Journal Journal => all.Journal;

    /// <summary>Status decides which dropped failures the key sees.</summary>
    public DroppedFailures Dropped => all.Dropped;

    /// <summary>For the limit of memory, which all keys share.</summary>
    public long TaskBytes => all.TaskBytes;

    /// <summary>
    /// The incidents of the key's own tasks, and of the findings about the cluster the part that a team may see.
    /// </summary>
    public IEnumerable<Incident> OpenIncidents => all.OpenIncidents
        .Select(incident => incident.IsOfTask() && Find(new((long)incident.Subject)) is not null
            ? incident
            : incident.ForTeams())
        .OfType<Incident>();

    public bool IsEmpty => Refuse<bool>();

    public StateCounters Counters => Refuse<StateCounters>();

    public StartTable Start => Refuse<StartTable>();

    public AlertState Alerts => Refuse<AlertState>();

    public TargetWaits TargetWaits => Refuse<TargetWaits>();

    public TaskRecord? Find(TaskId id) => Visible(all.Find(id));

    public TaskRecord? FindByName(string name) => Visible(all.FindByName(name));

    /// <summary>
    /// If all copied tasks are hidden, this copies the next ones, because the result 0 would tell the caller that the
    /// shard has no more tasks. A negative result (the buffer is too small) is passed on.
    /// </summary>
    public int CopyFrames(ShardId shard, TaskId after, Span<byte> frames, in ScanFilter filter)
    {
        while (true)
        {
            var copied = all.CopyFrames(shard, after, frames, filter);
            if (copied <= 0)
                return copied;

            // Move the visible frames to the front of the buffer.
            var kept = 0;
            for (var rest = frames[..copied]; !rest.IsEmpty;)
            {
                var frame = rest[..TaskFrame.LengthOf(rest)];
                var task = new TaskFrame(frame);
                after = task.Id;
                rest = rest[frame.Length..];
                if (!prefix.Covers(task.Definition.Utf8Name))
                    continue;
                frame.CopyTo(frames[kept..]);
                kept += frame.Length;
            }

            if (kept > 0)
                return kept;
        }
    }

    public bool TryFindNamed(ShardId shard, TaskId after, in ScanFilter filter, NameRange? names, List<TaskId> ids) =>
        all.TryFindNamed(shard, after, filter, names?.Within(_ownNames) ?? _ownNames, ids);

    public byte[]? FindName(NameRange names, int skipped) => all.FindName(names.Within(_ownNames), skipped);

    /// <summary>An entry does not show whose task it is.</summary>
    public bool TryOfferEntries(ShardId shard, in ScanFilter filter, Predicate<IndexEntry> take, List<TaskId> others) =>
        false;

    /// <summary>A group can have the tasks of several teams.</summary>
    public bool TryGroupAlike(ShardId shard, in ScanFilter filter, AlikeTasks found) => false;

    public FrozenTasks Freeze() => Refuse<FrozenTasks>();

    public StateView View()
    {
        var whole = all.View();
        var header = new SnapshotHeader
        {
            Queues = { whole.Header.Queues.Where(queue => prefix.Covers(queue.Name)) },
            Calendars = { whole.Header.Calendars },
            Version = whole.Header.Version,
        };
        return whole with { Header = header, Show = WithoutOtherFollowers };
    }

    private TaskRecord? Visible(TaskRecord? task) => prefix.Covers(task) ? task : null;

    /// <summary>
    /// Hides a task of another team, and the links to followers of other teams. A link to a follower that was deleted
    /// after the view was taken stays, because the view may still have that follower.
    /// </summary>
    private TaskRecord? WithoutOtherFollowers(TaskRecord task) => Visible(task) is null ? null : task with
    {
        Links = ChainLinks.Of(
            task.Predecessor, task.Followers.Where(id => all.Find(id) is not { } found || prefix.Covers(found))),
    };

    private T Refuse<T>() => throw OutsidePrefixException.OfWholeCluster(prefix);
}

/// <summary>A key with a prefix has asked for something that it may not do. Nothing was written.</summary>
internal sealed class OutsidePrefixException(ApiError error) : InvalidOperationException(error.Message)
{
    public ApiError Error => error;

    public static OutsidePrefixException OfWholeCluster(NamePrefix prefix) =>
        new(new(ApiCode.NotAllowed, NodeRefusals.WholeCluster(prefix)));
}
