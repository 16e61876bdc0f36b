using System.Globalization;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The tasks that the open alerts of one kind are about. A search keeps them apart however many other tasks are in
/// trouble, because an alert ends when no search finds its subject.
/// </summary>
internal sealed class AlertedTasks
{
    private readonly HashSet<TaskId> _ids = [];
    private readonly HashSet<string> _families = new(StringComparer.Ordinal);
    private readonly List<(string Text, byte[] Utf8)> _patterns = [];

    public AlertedTasks(IEnumerable<Finding> alerts)
    {
        foreach (var alert in alerts.Where(static alert => !alert.Rest))
        {
            Count++;
            if (alert.Match is { } pattern)
            {
                _patterns.Add((pattern, Encoding.UTF8.GetBytes(pattern)));
            }
            else if (alert.Family is { } family)
            {
                _families.Add(family);
            }
            else
            {
                // The alert about one order stays open for the other orders of its family.
                if (alert.Name is { } name)
                    _families.Add(Family.Of(name, url: ""));
                if ((alert.WaitsFor?.TaskId ?? alert.Tasks?.FirstOrDefault()?.TaskId) is { } id)
                    _ids.Add(new(long.Parse(id, CultureInfo.InvariantCulture)));
            }
        }
    }

    public int Count { get; }

    /// <summary>The name of the group under which an alert knows the task, or null if none does.</summary>
    public FamilyName? Find(TaskId id, EncodedDefinition task)
    {
        if (Count == 0)
            return null;

        foreach (var (text, utf8) in _patterns)
        {
            if (task.HasPattern(utf8, task.Type))
                return new(text, IsPattern: true);
        }

        var family = Encoding.UTF8.GetString(task.WriteFamily(stackalloc byte[Family.MaxBytes]));
        return _families.Contains(family) || _ids.Contains(id) ? new(family, IsPattern: false) : null;
    }
}
