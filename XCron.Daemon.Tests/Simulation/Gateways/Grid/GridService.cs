namespace XCron.Daemon.Tests.Simulation.Gateways.Grid;

/// <summary>
/// The service of one cell, with its gateway. Its work goes on after the caller has left. Times count from 01:00.
/// </summary>
internal sealed class GridService(GridCell cell, SimulationWorld world, long startMs)
{
    private const int HeartbeatMs = 20_000;

    private readonly SimulatedClient _client = new(world);

    /// <summary>In the order in which it began.</summary>
    public List<GridWork> Work { get; } = [];

    private Gateway Gateway => cell.World.Gateway;

    private TroubleKind Trouble => cell.World.Trouble.Kind;

    private long NowMs => world.History.NowMs - startMs;

    /// <summary>What xcron gets: the status, or 0 for none ever, and how long it takes.</summary>
    public (int Status, int DelayMs) Answer(TargetCall call, int task)
    {
        if (cell.TroubleFromMs <= NowMs && NowMs < cell.TroubleToMs && AnswerInTrouble(task) is { } failure)
            return failure;

        // The libraries recognise the token of a job that they are working on.
        if (cell.Task.IsLongJob && Work.Exists(work => work.Token == call.Token && NowMs < work.EndMs))
            return (202, 1);

        var endsWork = Trouble is TroubleKind.Refused or TroubleKind.Silent or TroubleKind.Hanging;
        var isCutOff = endsWork && NowMs < cell.TroubleFromMs && cell.TroubleFromMs < NowMs + cell.WorkMs;
        var endMs = isCutOff ? cell.TroubleFromMs : NowMs + cell.WorkMs;
        var started = new GridWork(task, call.ScheduledMs - startMs, NowMs, endMs, IsDone: !isCutOff, call.Token);
        Work.Add(started);
        if (cell.Task.IsLongJob)
        {
            ReportLater(started);
            return (202, 1);
        }

        var tookMs = (int)(endMs - NowMs);
        if (tookMs >= Gateway.LimitMs || (isCutOff && Trouble != TroubleKind.Refused))
            return NoAnswer();
        return (isCutOff ? Gateway.Dropped : 200, tookMs);
    }

    /// <summary>Null if the service takes this call all the same.</summary>
    private (int Status, int DelayMs)? AnswerInTrouble(int task) => Trouble switch
    {
        TroubleKind.Refused => (Gateway.Refused.Status, Gateway.Refused.AfterMs),
        TroubleKind.Silent => (Gateway.Silent.Status, Gateway.Silent.AfterMs),
        TroubleKind.Hanging => NoAnswer(),
        TroubleKind.Error => (500, 5),
        TroubleKind.HalfBusy when world.Random.Next(2) == 0 => (503, 5),
        TroubleKind.BadItem when task == 0 => (500, 5),
        _ => null,
    };

    private (int Status, int DelayMs) NoAnswer() =>
        Gateway.LimitMs == Gateway.NoLimit ? (0, 0) : (Gateway.AtLimit, Gateway.LimitMs);

    private void ReportLater(GridWork work) => world.Agenda.After(Math.Min(HeartbeatMs, work.EndMs - NowMs), () =>
    {
        if (NowMs < work.EndMs)
        {
            _client.Ask("reportRun", 0, $$"""{"token":"{{work.Token}}","status":"running"}""", static _ => { });
            ReportLater(work);
        }
        else if (work.IsDone)
        {
            _client.Insist("reportRun", 0, $$"""{"token":"{{work.Token}}","status":"ok"}""", static () => { });
        }
    });
}

/// <param name="Task">The number of the task within its cell.</param>
/// <param name="IsDone">Whether it was finished, whether or not xcron heard of it.</param>
internal sealed record GridWork(int Task, long DueMs, long StartMs, long EndMs, bool IsDone, string Token);
