namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>The services of a day: they fail as its plan says, do long jobs, and keep records.</summary>
/// <param name="startMs">When the day begins, in Unix milliseconds.</param>
internal sealed class DayService(DayPlan plan, SimulationWorld world, long startMs)
{
    /// <summary>A task's number in its URL is that of its group times this, plus that of its item.</summary>
    private const int GroupStride = 10_000;

    private const int FailureMs = 40;
    private const long ReportEveryMs = 10_000;

    private readonly SimulatedClient _client = new(world);
    private readonly HashSet<ServiceFault> _spent = [];
    private readonly HashSet<string> _tokens = [];

    public string UrlOf(TaskGroup group, int item) =>
        $"http://{group.Host}/{group.Prefix.TrimEnd('/')}/{((plan.Groups.IndexOf(group) + 1) * GroupStride) + item}";

    /// <summary>Call this when the day begins.</summary>
    public void Begin()
    {
        world.Target.Shop = Answer;
        foreach (var fault in plan.Faults.Where(static fault => fault.Kind == FaultKind.Refusal))
        {
            foreach (var group in plan.Groups.Where(group => IsHit(group, fault)))
                world.Agenda.After(fault.FromMs, () => world.Target.Refuse(group.Host, fault.ToMs - fault.FromMs));
        }
    }

    public IEnumerable<ServiceCall> ReadRecords() =>
        from call in world.History.Calls
        let isUnanswered = call.AnsweredMs == 0
        let endMs = isUnanswered ? call.StartMs + (call.IsRefused ? 1 : DayPlan.TimeoutMs) : call.AnsweredMs
        select new ServiceCall(GroupOf(call), call.Story % GroupStride, call.ScheduledMs - startMs)
        {
            StartMs = call.StartMs - startMs,
            EndMs = endMs - startMs,
            Status = call.Status,
            RetryAfterMs = 1000L * call.RetryAfterSeconds,
        };

    private static bool IsHit(TaskGroup group, ServiceFault fault) =>
        group.Prefix.StartsWith(fault.Prefix, StringComparison.Ordinal);

    private TaskGroup GroupOf(TargetCall call) => plan.Groups[(call.Story / GroupStride) - 1];

    private (int Status, int DelayMs) Answer(TargetCall call)
    {
        var group = GroupOf(call);
        if (plan.Faults.Find(fault => IsHit(group, fault) && Fails(call, fault)) is { } fault)
        {
            _spent.Add(fault);
            call.RetryAfterSeconds = fault.RetryAfterSeconds;
            return (fault.Kind == FaultKind.Hang ? 0 : fault.Status, FailureMs);
        }

        if (group.JobMs == 0)
            return (200, group.WorkMs);
        if (_tokens.Add(call.Token))
            Work(call.Token, group.JobMs);
        return (202, group.WorkMs);
    }

    /// <summary>Chance depends only on the attempt, so that it does not matter in which order calls come.</summary>
    private bool Fails(TargetCall call, ServiceFault fault)
    {
        var atMs = call.StartMs - startMs;
        if (atMs < fault.FromMs || atMs >= fault.ToMs)
            return false;

        var ofItem = (long)DayDrawer.Mix(((long)plan.Seed << 32) + call.Story);
        var ofAttempt = DayDrawer.Mix(ofItem ^ (call.ScheduledMs + call.Attempt));
        return fault.Kind switch
        {
            FaultKind.SingleError => !_spent.Contains(fault),
            FaultKind.BadItems => call.Story % GroupStride == 0 || (int)((ulong)ofItem % 100) < fault.Percent,
            _ => (int)(ofAttempt % 100) < fault.Percent,
        };
    }

    private void Work(string token, long leftMs) => world.Agenda.After(Math.Min(leftMs, ReportEveryMs), () =>
    {
        if (leftMs <= ReportEveryMs)
        {
            _client.Insist("reportRun", 0, $$"""{"token":"{{token}}","status":"ok"}""", static () => { });
            return;
        }

        _client.Ask("reportRun", 0, $$"""{"token":"{{token}}","status":"running"}""", static _ => { });
        Work(token, leftMs - ReportEveryMs);
    });
}
