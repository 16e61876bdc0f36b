using System.Collections.Concurrent;
using System.Text;
using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks;

namespace XCron.Daemon.Firing;

/// <summary>
/// A cache of parsed schedules, because many tasks share few expressions. For one loop. Not thread-safe.
/// </summary>
internal sealed class ScheduleCache
{
    private const int MaxSchedules = 4096;
    private readonly Dictionary<(string Format, string Timezone), ISchedule?> _schedules = [];

    /// <summary>Returns the schedule, or null if this node cannot parse it.</summary>
    /// <param name="terms">The task's.</param>
    /// <param name="nextDueMs">The next due time of the task. Intervals count from there, so that they keep their phase
    /// after an update.</param>
    public ISchedule? Find(in ScheduleTerms terms, long nextDueMs)
    {
        // All schedules except @every are the same for every task.
        if (terms.Format.Contains("@every", StringComparison.OrdinalIgnoreCase))
            return Parse(terms, nextDueMs);
        var key = (terms.Format, terms.Timezone);
        if (_schedules.TryGetValue(key, out var schedule))
            return schedule;
        if (_schedules.Count >= MaxSchedules)
            _schedules.Clear();
        schedule = Parse(terms, nextDueMs);
        _schedules.Add(key, schedule);
        return schedule;
    }

    private static ISchedule? Parse(in ScheduleTerms terms, long startMs) =>
        (ScheduleParser.Parse(terms.Format, terms.Timezone, startMs) as ScheduleParse.Parsed)?.Schedule;
}

/// <summary>
/// The tasks of this node whose time zone is missing on this machine, for example because another node has newer time
/// zone data. They cannot run here. This is reported as soon as this node owns their shard, and not only when they are
/// due. The node then gives its shards to others, for as long as such a task exists.
/// </summary>
internal sealed class UnknownZones(ITaskReader tasks)
{
    private const int MostKept = 1000;

    // Written by the timing loop. Read and cleared by other threads.
    private readonly ConcurrentDictionary<TaskId, string> _found = new();

    // The last zone that was looked up, because most tasks have the same one. Only for the timing loop.
    private byte[] _known = [];

    /// <summary>The timing loop calls this for each task that this node has to run.</summary>
    public void Look(TaskId task, ReadOnlySpan<byte> definition, bool isFinished)
    {
        try
        {
            var zone = EncodedDefinition.TimezoneOf(definition);
            if (zone.IsEmpty || zone.SequenceEqual(_known))
                return;
            var name = Encoding.UTF8.GetString(zone);
            if (ZoneCatalog.TryFind(name, out _))
                _known = zone.ToArray();
            else if (!isFinished && _found.Count < MostKept)
                _found[task] = name;
        }
        catch (InvalidDataException)
        {
            // The definition is invalid. This is reported when the task is due.
        }
    }

    /// <summary>The problem to report, or null if all time zones are known.</summary>
    public string? Why()
    {
        foreach (var (id, zone) in _found)
        {
            if (tasks.Find(id) is { IsFinished: false } record
                && Encoding.UTF8.GetString(EncodedDefinition.TimezoneOf(record.Definition)) == zone
                && !ZoneCatalog.TryFind(zone, out _))
            {
                return $"task {id} cannot run here, because its time zone {zone} is not in this machine's time zone "
                    + "database; update the package tzdata and restart this node";
            }

            _found.TryRemove(id, out _);
        }

        return null;
    }
}
