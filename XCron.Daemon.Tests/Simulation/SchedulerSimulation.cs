namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whole schedulers in one thread, virtual time and one seed: logs, states, wheels, claims, callbacks and results of
/// the product, on simulated disks, network, clocks and targets, with a nemesis. What happened is then judged.
/// </summary>
internal sealed class SchedulerSimulation
{
    private const int Samples = 8;

    private readonly SimulationWorld _world;
    private readonly SimulationTurns _turns;
    private readonly Nemesis _nemesis;
    private readonly Workload _workload;
    private readonly AlertHook _alerts;

    public SchedulerSimulation(int seed, WorkloadKind kind = WorkloadKind.General)
    {
        var random = new Random(seed);
        Plan = kind switch
        {
            WorkloadKind.Ordered => SimulationPlan.DrawOrdered(seed, random),
            WorkloadKind.Backfills => SimulationPlan.DrawBackfills(seed, random),
            WorkloadKind.Outages => SimulationPlan.DrawOutages(seed, random),
            WorkloadKind.Days => SimulationPlan.DrawDays(seed, random),
            WorkloadKind.Hurried => SimulationPlan.DrawHurried(seed, random),
            WorkloadKind.Neglected => SimulationPlan.DrawNeglected(seed, random),
            WorkloadKind.Watched => SimulationPlan.Draw(seed, random).Watched(),
            _ => SimulationPlan.Draw(seed, random),
        };
        _world = new SimulationWorld(Plan, random);
        _turns = new SimulationTurns(_world);
        _nemesis = new Nemesis(Plan, _world);
        _workload = new Workload(Plan, _world, _nemesis);
        var remindAfter = TimeSpan.FromMilliseconds(Plan.IsWatched ? Plan.LengthMs / 10 : 0);
        _alerts = new AlertHook(_world, remindAfter, Plan.IsNeglected ? NeglectWorkload.Teams : []);
    }

    public SimulationPlan Plan { get; }

    public SimulationWorld World => _world;

    public History History => _world.History;

    public SimulationReport? Report { get; private set; }

    /// <summary>Runs to the end and judges; throws what the simulation itself found broken.</summary>
    public SimulationReport Run()
    {
        _alerts.Begin();
        foreach (var machine in _world.Machines)
            machine.TryStart();
        var ordered = Plan.IsOrdered ? new OrderWorkload(Plan, _world) : null;
        var backfills = Plan.HasBackfills ? new BackfillWorkload(Plan, _world) : null;
        var outages = Plan.HasOutages ? new OutageWorkload(Plan, _world) : null;
        var days = Plan.HasDays ? new DaysWorkload(Plan, _world) : null;
        var hurried = Plan.IsHurried ? new HurriedOperator(Plan, _world) : null;
        var neglect = Plan.IsNeglected ? new NeglectWorkload(Plan, _world) : null;
        if (neglect is not null)
            neglect.Begin();
        else if (hurried is not null)
            hurried.Begin();
        else if (days is not null)
            days.Begin();
        else if (outages is not null)
            outages.Begin();
        else if (backfills is not null)
            backfills.Begin();
        else if (ordered is not null)
            ordered.Begin();
        else if (Plan.IsWatched)
            new DebtWorkload(Plan, _world).Begin();
        else
            _workload.Begin();
        if (!Plan.IsCalm)
            _nemesis.Begin();
        for (var sample = 1; sample <= Samples && (Plan.HasSets || Plan.IsWatched); sample++)
            _world.Agenda.After(Plan.LengthMs * sample / Samples, TakeSample);
        _turns.GoOn(Plan.LengthMs);
        _nemesis.End();
        _world.History.Troubles.Add(new Trouble("end", default, History.NowMs, History.NowMs));
        _turns.GoOn(_world.Timeouts.RecoveryMs * 2);
        RequireSettled();
        ordered?.CatchUp(_turns);
        backfills?.CatchUp(_turns);
        outages?.CatchUp(_turns);
        days?.CatchUp(_turns);
        hurried?.CatchUp(_turns);
        var quietSinceMs = Plan.IsCalm ? History.StartMs : History.NowMs;
        if (neglect is not null)
            _turns.GoOn(2 * NeglectChecker.LastsMs);
        History.EndMs = History.NowMs;
        new EqualStates(_world, _turns).Require();
        var report = backfills is not null ? new BackfillChecker(History, backfills).Judge()
            : outages is not null ? new OutageChecker(History, outages, _world.Timeouts).Judge()
            : days is not null ? days.Judge()
            : hurried is not null ? new HurriedChecker(History, hurried).Judge()
            : neglect is not null ? new NeglectChecker(neglect, _alerts, quietSinceMs).Judge()
            : Plan.IsOrdered ? new OrderChecker(History, Plan, _world.Timeouts).Judge()
            : Plan.IsWatched ? new DebtChecker(History, Plan, _world.Timeouts, _alerts.Calls).Judge()
            : new HistoryChecker(History, Plan, _world.Timeouts, _alerts.Calls).Judge();
        report = report with { Wrongs = [.. report.Wrongs, .. _world.PastRuns.Judge(_turns)] };
        return Report = report with { Faults = _nemesis.Counts, Outcomes = _world.Outcomes };
    }

    private void TakeSample()
    {
        if (_world.Machines[_world.Random.Next(_world.Machines.Count)].Process is { } process)
            History.Samples.Add(StateSample.Of(process.State, History.NowMs));
    }

    /// <summary>An operator may have to ask more than once, of nodes that are none of the members too.</summary>
    private void RequireSettled()
    {
        const int MostRounds = 10;
        for (var round = 0; _nemesis.Unsettled() is { } unsettled; round++)
        {
            if (round == MostRounds)
                throw new InvalidOperationException(unsettled);
            _turns.GoOn(_world.Timeouts.RecoveryMs / 2);
        }
    }
}

internal enum WorkloadKind
{
    General,
    Watched,
    Ordered,
    Backfills,
    Outages,
    Days,
    Hurried,
    Neglected,
}
