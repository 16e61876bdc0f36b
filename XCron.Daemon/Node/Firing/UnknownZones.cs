using System.Collections.Concurrent;
using System.Text;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// The tasks of this node whose time zone is missing on this machine, for example because another node has newer time
/// zone data. They cannot run here. This is reported as soon as this node owns their shard, and not only when they are
/// due. The node then gives its shards to others, for as long as such a task exists.
/// </summary>
internal sealed class UnknownZones(ITaskReader tasks)
{
    private const int MaxKept = 1000;

    // Written by the timing loop. Read and cleared by other threads.
    private readonly ConcurrentDictionary<TaskId, string> _found = new();

    // The last zone that was looked up, because most tasks have the same one. Only for the timing loop.
    private byte[] _known = [];

    /// <summary>The timing loop calls this for each task that this node has to run.</summary>
    public void Check(TaskId task, EncodedDefinition definition, bool isFinished)
    {
        try
        {
            var zone = definition.Timezone;
            if (zone.IsEmpty || zone.SequenceEqual(_known))
                return;
            var name = Encoding.UTF8.GetString(zone);
            if (ZoneCatalog.TryFind(name, out _))
                _known = zone.ToArray();
            else if (!isFinished && _found.Count < MaxKept)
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
                && Encoding.UTF8.GetString(record.Definition.Timezone) == zone
                && !ZoneCatalog.TryFind(zone, out _))
            {
                return $"task {id} cannot run here, because its time zone {zone} is not in this machine's time zone "
                    + "database; update the package tzdata";
            }

            _found.TryRemove(id, out _);
        }

        return null;
    }
}
