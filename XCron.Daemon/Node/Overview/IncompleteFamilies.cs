using System.Runtime.InteropServices;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Sorts the tasks with one kind of trouble into the items of status, in bounded memory. Every task is counted in
/// exactly one listed item: under its own name, in its family, or in the rest. Not thread-safe.
/// </summary>
/// <param name="isByEndpoint">Whether to list all endpoints, and not some families.</param>
internal sealed class IncompleteFamilies(ProblemLimits limits, AlertedTasks alerted, bool isByEndpoint = false)
{
    /// <summary>With so many open alerts for each place in the list, further problems only join the rest.</summary>
    private const int MaxAlertsPerPlace = 10;

    // Muted periodic tasks are kept apart, so that they do not take its name from a task that needs an alert.
    private readonly Dictionary<(bool IsPeriodic, bool IsQuiet), Table> _tables = [];
    private readonly Parts _rest = new();

    public void Add(TaskId id, EncodedDefinition task, IncompleteRun run) => Add(id, task, run, task.IsWithoutAlert);

    public void Add(TaskId id, EncodedDefinition task, IncompleteRun run, bool isMuted)
    {
        // Nothing reports on the suspended runs of a muted task. The figures of endpoints count all tasks.
        isMuted &= !isByEndpoint;
        if (isMuted && run.IsSuspended)
            return;
        var part = run switch
        {
            { IsSuspended: true } => IncompletePart.Suspended,
            _ when isMuted => IncompletePart.Muted,
            _ => run.IsProblem ? IncompletePart.Problem : IncompletePart.Notice,
        };

        var alertedAs = isMuted ? null : alerted.Find(id, task);
        if (alertedAs is not null)
            run = run with { Traits = run.Traits | IncompleteTraits.Alerted };

        var isPeriodic = task.Type == TaskType.Periodic;
        var table = CollectionsMarshal.GetValueRefOrAddDefault(_tables, (isPeriodic, isPeriodic && isMuted), out _)
            ??= new(new(isByEndpoint ? Grouping.ByEndpoint : Grouping.Merged, limits.MaxGroups));
        var group = table.Find(task, alertedAs);
        (group?.All ?? _rest).Of(part).Add(id, task, run);
        if (isPeriodic && !isByEndpoint)
            group?.FindSingle(id, task.Name, limits.MaxSingles)?.Of(part).Add(id, task, run);
    }

    /// <summary>The problems come first. Call it once.</summary>
    public IncompleteFamily[] Take()
    {
        List<Parts> items = [];
        foreach (var same in _tables.Values.SelectMany(Name).GroupBy(static item => item.Worst.Part))
        {
            var listed = isByEndpoint ? [.. same] : ChooseListed([.. same]);
            items.AddRange(listed);
            foreach (var item in InOrder(same.Except(listed)))
            {
                _rest.Add(item, maxNamed: 1);
                foreach (var family in item.Families)
                    family.IsUnlisted = true;
                if (item.IsAlerted)
                    items.Add(item);
            }
        }

        return [.. items.Append(_rest).SelectMany(static item => item.Families).OrderBy(static family => family.Part)];
    }

    private static IOrderedEnumerable<Parts> InOrder(IEnumerable<Parts> items) => items
        .OrderBy(static item => item.Worst.Rank.Class).ThenBy(static item => item.Worst.IsSingle)
        .ThenBy(static item => item.Worst.Rank.TimeMs).ThenBy(static item => item.Worst.Name, StringComparer.Ordinal);

    /// <summary>
    /// Half of the list is for the problems that people know of, or else the oldest. So a flood of new ones does not
    /// push out a lost night, and old ones that nobody repairs do not keep out a new one.
    /// </summary>
    private Parts[] ChooseListed(Parts[] items)
    {
        var kept = alerted.Count < MaxAlertsPerPlace * limits.MaxListed ? limits.MaxListed / 2 : limits.MaxListed;
        var oldest = InOrder(items).OrderBy(static item => (!item.IsAlerted, item.Worst.SinceMs)).Take(kept);
        return [.. InOrder(oldest.Union(InOrder(items)).Take(limits.MaxListed))];
    }

    private IEnumerable<Parts> Name(Table table)
    {
        foreach (var (name, group) in table.Take())
        {
            var hasFew = group.Singles.Count > 0 && group.Singles.Count <= limits.MaxSingles;
            if (!hasFew)
                yield return group.All.Name(name, isSingle: false, mayHaveMore: name.IsPattern && table.HasOverflowed);
            foreach (var (_, single, parts) in hasFew ? group.Singles : [])
                yield return parts.Name(new(single, IsPattern: false), isSingle: true, mayHaveMore: false);
        }
    }

    /// <summary>The groups of one type of task.</summary>
    private sealed class Table(FamilyGroups<Group> families)
    {
        private readonly Dictionary<FamilyName, Group> _alerted = [];

        public bool HasOverflowed { get; private set; }

        /// <summary>Null if there is no room for a further group. One with an alert always has room.</summary>
        public Group? Find(EncodedDefinition task, FamilyName? alertedAs)
        {
            if (families.Find(task) is { } group)
                return group;
            if (alertedAs is { } name)
                return CollectionsMarshal.GetValueRefOrAddDefault(_alerted, name, out _) ??= new();
            HasOverflowed = true;
            return null;
        }

        public List<(FamilyName Name, Group Group)> Take()
        {
            var groups = families.Take();
            foreach (var (name, group) in _alerted)
            {
                if (groups.Find(one => one.Name.Text == name.Text).Group is { } same)
                    same.Add(group);
                else
                    groups.Add((name, group));
            }

            return groups;
        }
    }

    /// <summary>A family. Until it has too many periodic tasks, it also keeps each of them by itself.</summary>
    private sealed class Group : IFamilyGroup<Group>
    {
        public Parts All { get; } = new();

        public List<(TaskId Task, string Name, Parts Parts)> Singles { get; } = [];

        /// <summary>Null once there is one task more than the limit, which marks the family as large.</summary>
        public Parts? FindSingle(TaskId task, string name, int maxSingles)
        {
            if (Singles.Count > maxSingles)
                return null;
            if (Singles.Find(single => single.Task == task).Parts is { } known)
                return known;
            Singles.Add((task, name, new()));
            return Singles[^1].Parts;
        }

        public void Add(Group other)
        {
            All.Add(other.All);
            Singles.AddRange(other.Singles);
        }
    }

    /// <summary>
    /// The runs of one item. Its parts stay together while similar families are merged under a common name. In an
    /// outage, one run is late first, and many similar runs are still notices. The problem then has the common name
    /// from the start, and is not renamed when the others become late.
    /// </summary>
    private sealed class Parts
    {
        private readonly IncompleteFamily?[] _parts = new IncompleteFamily?[(int)IncompletePart.Suspended + 1];

        public IEnumerable<IncompleteFamily> Families => _parts.OfType<IncompleteFamily>();

        public IncompleteFamily Worst => Array.Find(_parts, static family => family is not null)!;

        public bool IsAlerted =>
            Array.Exists(_parts, static one => one?.Traits.HasFlag(IncompleteTraits.Alerted) == true);

        public IncompleteFamily Of(IncompletePart part) => _parts[(int)part] ??= new(part);

        public void Add(Parts other, int maxNamed = int.MaxValue)
        {
            foreach (var family in other.Families)
                Of(family.Part).Add(family, maxNamed);
        }

        public Parts Name(FamilyName name, bool isSingle, bool mayHaveMore)
        {
            foreach (var family in Families)
            {
                family.Name = name.Text;
                family.IsPattern = name.IsPattern;
                family.IsSingle = isSingle;
                family.MayHaveMore = mayHaveMore;
            }

            return this;
        }
    }
}
