using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Counts the tasks of a bulk resume by who has paused them and why. A person who ends their own pause of a tenant then
/// sees that one of its tasks was paused by somebody else.
/// </summary>
internal sealed class EndedPauses(bool listsIds)
{
    private const int MaxInWarning = 5;

    private readonly Dictionary<EndedPause, Group> _groups = [];

    /// <summary>Null unless the tasks have different pauses.</summary>
    public Wording? Warning
    {
        get
        {
            if (_groups.Count < 2)
                return null;
            var notesFirst = ToList()!.OrderBy(static pause => pause.PauseNote is null).Take(MaxInWarning);
            return ChangeWarnings.DifferentPauses(_groups.Count, Wording.Join(", ", "；", notesFirst.Select(Describe)));
        }
    }

    /// <param name="task">As it was before the resume.</param>
    public void Add(TaskRecord task)
    {
        var pause = new EndedPause
        {
            PausedBy = ResponseValue.OrNull(task.Pause?.By ?? ""),
            PauseUser = ResponseValue.OrNull(task.Pause?.User ?? ""),
            PauseNote = ResponseValue.OrNull(task.Pause?.Note ?? ""),
            PausedUntil = Moment.OrNull(task.Pause?.UntilMs ?? 0),
        };
        if (_groups.Count >= BulkRequest.MaxShown && !_groups.ContainsKey(pause))
            pause = new();
        if (!_groups.TryGetValue(pause, out var group))
            _groups[pause] = group = new();
        group.Count++;
        if (listsIds)
            group.Listed.Add(ListedTask.Of(task));
    }

    public List<EndedPause>? ToList() => _groups.Count == 0 ? null :
    [
        .. from one in _groups
           orderby one.Value.Count descending
           select one.Key with
           {
               Count = one.Value.Count,
               TaskIds = listsIds ? one.Value.Listed.Select(static task => task.ToString()) : null,
           },
    ];

    private static Wording Describe(EndedPause pause) => ChangeWarnings.PausedBy(
        pause.Count,
        pause.PauseUser ?? pause.PausedBy ?? "?",
        pause.PauseNote is { } note ? $" (\"{Shown.Text(note)}\")" : "");

    private sealed class Group
    {
        public long Count { get; set; }

        public List<ListedTask> Listed { get; } = [];
    }
}
