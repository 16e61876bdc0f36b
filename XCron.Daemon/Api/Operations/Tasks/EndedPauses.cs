using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Counts the tasks of a bulk resume by who has paused them, when and why. A person who ends their own pause of a
/// tenant then sees that one of its tasks was paused before. The pauses of restores count as one whatever their times
/// are, and so do those of HTTP 410.
/// </summary>
internal sealed class EndedPauses(StateAccess state, Intent intent)
{
    private const int MaxDescribed = 5;

    private readonly Dictionary<EndedPause, Group> _groups = [];

    /// <summary>Whether a person must say which of the pauses end.</summary>
    public bool AreDifferent => _groups.Count > 1;

    /// <param name="task">As it was before the resume.</param>
    public void Add(TaskRecord task)
    {
        var pause = new EndedPause
        {
            PausedBy = ResponseValue.OrNull(task.Pause?.By ?? ""),
            PauseUser = ResponseValue.OrNull(task.Pause?.User ?? ""),
            PauseNote = ResponseValue.OrNull(task.Pause?.Note ?? ""),
            PausedUntil = Moment.OrNull(task.Pause?.UntilMs ?? 0),
            PauseTime = Moment.OrNull(SharedPauses.TimeOf(task)),
        };
        if (_groups.Count >= ApiLimits.MaxShownTasks && !_groups.ContainsKey(pause))
            pause = new();

        var timeMs = task.Pause?.TimeMs ?? 0;
        if (!_groups.TryGetValue(pause, out var group))
            _groups[pause] = group = new(intent.NewDraft(state)) { TimeMs = timeMs };
        group.Count++;
        group.TimeMs = group.TimeMs == timeMs ? timeMs : 0;
        group.Draft?.Count(task);
    }

    public List<EndedPause>? ToList() => _groups.Count == 0 ? null :
    [
        .. from one in _groups
           orderby one.Value.Count descending
           select one.Key with
           {
               Count = one.Value.Count,
               PauseTime = Moment.OrNull(one.Value.TimeMs),
               Plan = AreDifferent ? one.Value.Draft?.Token : null,
           },
    ];

    /// <summary>The first few pauses, beginning with those that have a note.</summary>
    public Wording Describe() => Wording.Join(
        "; ",
        "；",
        _groups.OrderBy(static one => one.Key.PauseNote is null).Take(MaxDescribed).Select(static one =>
            ChangeWarnings.PausedBy(
                one.Value.Count,
                one.Key.PauseUser ?? one.Key.PausedBy ?? "?",
                one.Value.TimeMs == 0 ? "" : $", {UnixTime.Format(one.Value.TimeMs)}",
                one.Key.PauseNote is { } note ? $", {Shown.Text(note)}" : "")));

    private sealed record Group(PlanDraft? Draft)
    {
        public long Count { get; set; }

        /// <summary>When all its tasks were paused. 0 if they were paused at different times.</summary>
        public long TimeMs { get; set; }
    }
}
