using static XCron.Daemon.Tests.Simulation.Gateways.GatewayPlan;

namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>
/// Judges one cell by what guarantees.md and retries.md let a service expect. It calls no product code.
/// </summary>
internal sealed class GridJudge(GridResult result)
{
    /// <summary>If contact ends earlier, nobody can tell whether the work has begun.</summary>
    private const int ShortContactMs = 10_000;

    private GridCell Cell => result.Cell;

    private GridTask Task => Cell.Task;

    private GridTrouble Trouble => Cell.World.Trouble;

    private bool IsWithinTimeout => Task.IsLongJob || Cell.WorkMs < Task.TimeoutMs;

    /// <summary>Whether xcron hears of the success of a call that nothing disturbs.</summary>
    private bool IsHealthy => Task.IsLongJob || Cell.WorkMs < Math.Min(Task.TimeoutMs, Cell.World.Gateway.LimitMs);

    /// <summary>Whether the task's own settings let a run outlast the trouble.</summary>
    private bool OutlastsTrouble =>
        Task is { HasOneRun: true, DeadlineMs: null, MaxAttempts: null or >= 30 }
        && (Trouble.Ms < HourMs || Task.IsOneTime || Task.IsInOrder);

    /// <summary>One line for each expectation that the cell has not met.</summary>
    public IEnumerable<string> Judge() =>
        new[] { NotBeside(), NotLost(), SoonAfterwards(), NotTooOften(), NotAfterDeadline(), NotDisturbedByStop() }
            .OfType<string>().Select(wrong => $"{wrong}: {result}");

    private string? NotBeside()
    {
        var endsEarly = Trouble is { Kind: TroubleKind.Crash or TroubleKind.Freeze, Ms: < ShortContactMs };
        return result.Beside > 0 && IsWithinTimeout && !endsEarly ? "beside itself" : null;
    }

    private string? NotLost()
    {
        if (OutlastsTrouble)
            return result.Done < Cell.World.Tasks ? "lost" : null;

        // Without trouble at the service, only the deadline or max_attempts 1 can end a run that was tried.
        var isServiceWell = Trouble.Kind == TroubleKind.None || Trouble.HitsNode;
        return isServiceWell && result.Lost > 0 && Task is { DeadlineMs: null, MaxAttempts: not 1 } ? "lost" : null;
    }

    private string? SoonAfterwards()
    {
        var hasNextRun = !Task.HasOneRun && Task.PeriodMs < HourMs;
        if (!IsHealthy || !(OutlastsTrouble || hasNextRun) || Trouble.Kind == TroubleKind.HalfBusy)
            return null;

        // The longest waits of the manual, with their jitter. A task with fixed times waits for one timeout, and then
        // for its next time.
        var mayLoseContact = Trouble.Kind is not (TroubleKind.None or TroubleKind.Error or TroubleKind.BadItem);
        var waitMs = !mayLoseContact || Task.IsLongJob ? 5 * MinuteMs
            : Task.PeriodMs > 0 ? Task.TimeoutMs + Task.PeriodMs
            : Math.Min(HourMs, (6 * Task.TimeoutMs / 5) + Trouble.Ms);

        // In a queue of one, the runs also wait for each other, and for a call that hangs.
        var queueMs = Task.IsQueued && Cell.World.Tasks > 1 ? Task.TimeoutMs + (Cell.World.Tasks * Cell.WorkMs) : 0;
        return result.LateMs <= waitMs + queueMs + Cell.WorkMs + MinuteMs ? null : "late";
    }

    private string? NotTooOften()
    {
        // The attempt of a dead node does not count, unless there is only one.
        var maxStarts = Task switch
        {
            { MaxAttempts: 1 } => 1,
            _ when IsHealthy => 2,
            { MaxAttempts: { } attempts } => attempts + (Trouble.HitsNode ? 1 : 0),
            { IsOneTime: true } or { IsInOrder: true } => 40,
            _ => 6,
        };
        return result.Starts > maxStarts ? "again and again" : null;
    }

    private string? NotAfterDeadline() => result.LastCallMs > Task.DeadlineMs ? "after its deadline" : null;

    private string? NotDisturbedByStop()
    {
        const int RestartMs = 5000;
        if (Trouble.Kind != TroubleKind.Stop || !IsHealthy)
            return null;

        // A single node gives only 70 s to the calls that it began while it was stopping, and sends nothing then.
        if (result.Starts > 1 && (Task.HasOneRun || Cell.World.Nodes > 1))
            return "cut off by a stop";
        var maxDelayMs = RestartMs + (Cell.World.Nodes == 1 ? 70_000 : 0);
        return Cell.WorkMs == GridCell.InstantMs && result.DelayMs > maxDelayMs ? "delayed by a stop" : null;
    }
}
