using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>Collects what a dry run counts, and makes the two fields plan and preview of its response.</summary>
internal sealed class PlanDraft(StateAccess state, PlanAction action)
{
    public const int MaxShownRuns = 200;

    private const int MaxEffects = 10;
    private const int MaxNamedSteps = 10;

    private readonly List<PlanItem> _items = [];
    private readonly List<PlannedRun> _runs = [];
    private readonly List<Wording> _effects = [];

    /// <summary>The <see cref="Confirmations"/> that the action needs.</summary>
    public List<string> Confirm { get; } = [];

    /// <summary>Whether it has counted more than a token can hold.</summary>
    public bool IsTooLarge { get; private set; }

    public string? Token => IsTooLarge ? null : PlanTokens.Write(action, _items, Confirm);

    public IEnumerable<string> Elements => PlanTokens.WriteElements(action, _items);

    /// <summary>Null if there is nothing to show.</summary>
    public PlanPreview? Preview => _runs.Count + _effects.Count + Confirm.Count == 0
        ? null
        : new() { Runs = _runs, Effects = _effects, Confirm = Confirm };

    public void Count(TaskRecord task)
    {
        if (!IsTooLarge)
            Count(PlanItem.Of(task, action));
    }

    public void Count(PlanItem item)
    {
        if (_items.Count < Plan.MaxItems)
            _items.Add(item);
        else
            IsTooLarge = true;
    }

    /// <summary>Counts scheduled times of a task, shows them, and says what follows from them.</summary>
    public void Count(TaskRecord task, IReadOnlyList<TimeView> times, int warnings)
    {
        var item = PlanItem.Of(task, action);
        foreach (var time in times)
        {
            Count(item.At(time.ScheduledMs, time.Latest, warnings));
            Show(task, time);
        }

        SayEffects(task, times);
    }

    /// <param name="leftOut">Why the action does not touch the time, or null.</param>
    public void Show(TaskRecord task, TimeView time, string? leftOut = null)
    {
        if (_runs.Count == MaxShownRuns)
            return;

        var result = time.Result;
        _runs.Add(new()
        {
            TaskId = task.Id.ToString(),
            Name = ResponseValue.OrNull(task.Definition.Name),
            ScheduledTime = new Moment(time.ScheduledMs),
            Work = time.Status switch
            {
                TimeStatus.Succeeded => "done",
                TimeStatus.Skipped => time.Work.Name() ?? Work.NotStarted.Name(),
                _ => time.Work.Name(),
            },
            WorkDetail = ResponseValue.OrNull(result?.WorkDetail ?? ""),
            OwnBody = time.HasOwnBody,
            UrlChanged = result?.IsUrlChanged == true,
            LeftOut = leftOut,
        });
    }

    /// <summary>Says what the action means for the next steps of a chain, and for the runs that are blocked.</summary>
    public void SayEffects(TaskRecord task, IReadOnlyList<TimeView> times)
    {
        if (_effects.Count >= MaxEffects)
            return;

        if (action != PlanAction.Dismiss && NextStepsOf(task, times) is [_, ..] steps)
            Say(RunEffects.NextSteps(DebtWarnings.NameOf(task), Wording.List(steps)));
        if (Backlog.Of(task, state.Tasks, state.NowMs) is { Waiting: > 0, Root: var root } backlog
            && root.Task?.Id == task.Id && times.Any(time => time.ScheduledMs == root.ScheduledMs))
        {
            var time = DebtCauses.Format(root.ScheduledMs, state.Tasks.ZoneOf(task) ?? Zone.Utc);
            Say(RunEffects.Blocks(DebtWarnings.NameOf(task), time, backlog.Waiting));
        }
    }

    public void Say(Wording effect)
    {
        if (!_effects.Contains(effect))
            _effects.Add(effect);
    }

    /// <summary>A follower of successes is left out if it has had or dismissed these times.</summary>
    private string[] NextStepsOf(TaskRecord task, IReadOnlyList<TimeView> times)
    {
        if (!task.Definition.IsManual && times.All(static time => time.HasOwnBody))
            return [];

        return [.. task.Followers.Select(state.Tasks.Find).OfType<TaskRecord>().Where(MayFollow)
            .Take(MaxNamedSteps).Select(DebtWarnings.NameOf)];

        bool MayFollow(TaskRecord step)
        {
            var view = new RecordRunsView(step);
            return step.Definition.After!.When != AfterWhen.Succeeds
                || !times.All(time => FollowerRules.IsDoneWith(view, time.ScheduledMs, state.Tasks.Version));
        }
    }
}
