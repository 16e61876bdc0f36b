namespace XCron.Daemon.Tests.Gateways;

/// <summary>
/// Judges a <see cref="ServiceRecord"/> by what a service may expect of tasks with default settings, directly or behind
/// a gateway that waits at least 10 s. It calls no product code, and its numbers are those of guarantees.md.
/// </summary>
internal sealed class Expectations(ServiceRecord record)
{
    private const long SecondMs = 1000;
    private const long MinuteMs = 60 * SecondMs;
    private const long HourMs = 60 * MinuteMs;

    /// <summary>If contact ends earlier, nobody can tell whether the work has begun.</summary>
    private const long ShortContactMs = 10 * SecondMs;

    private readonly ILookup<WantedRun, StartedWork> _work = record.Work.ToLookup(static work => work.Run);

    /// <summary>How late any call may be. A test with real programs on a busy machine needs more.</summary>
    public long SlackMs { get; init; } = 3 * SecondMs;

    /// <summary>One line for each expectation that a run has not met.</summary>
    public List<string> Judge() =>
    [
        .. record.Wanted.SelectMany(run =>
            new[] { Done(run), NotTwiceAtOnce(run), NotAgainAndAgain(run), Promptly(run), Explained(run) }
                .OfType<string>().Select(wrong => $"{wrong}: {Describe(run)}")),
        .. OldestFirst(),
    ];

    private static long RetryForMs(WantedRun run) => run.IsNightly ? HourMs : 24 * HourMs;

    private static long TimeoutMs(WantedRun run) => run.IsNightly ? 10 * MinuteMs : 2 * MinuteMs;

    private static bool IsConfirmed(StartedWork work) => work.IsDone && !(work.CallerLeftMs < work.EndMs);

    private static bool HasLostContact(StartedWork work) => work.CallerLeftMs - work.StartMs >= ShortContactMs;

    /// <summary>If the service is back well before the run's time is over, the run succeeds.</summary>
    private string? Done(WantedRun run)
    {
        var endMs = run.DueMs + RetryForMs(run);
        var lastTenthMs = endMs - (RetryForMs(run) / 10);
        var isDownAtEnd = record.Downtimes.Exists(down => down.FromMs < endMs && lastTenthMs < down.ToMs);
        var mustBeDone = run.Trait == Trait.Healthy && !isDownAtEnd && endMs + TimeoutMs(run) <= record.EndMs;
        return mustBeDone && !_work[run].Any(IsConfirmed) ? "not done" : null;
    }

    private string? NotTwiceAtOnce(WantedRun run)
    {
        if (run.Trait is Trait.OutlastsTimeout or Trait.OutlastsBoth)
            return null;
        var overlaps = _work[run].Any(earlier => !(earlier.CallerLeftMs - earlier.StartMs < ShortContactMs)
            && _work[run].Any(later => earlier.StartMs < later.StartMs && later.StartMs < earlier.EndMs));
        return overlaps ? "twice at once" : null;
    }

    private string? NotAgainAndAgain(WantedRun run)
    {
        if (run.Trait == Trait.Healthy)
            return null;
        if (run.Trait != Trait.Bad)
            return _work[run].Count(HasLostContact) > (run.IsNightly ? 6 : 40) ? "again and again" : null;

        // Waits that grow by half allow the logarithm of the time, and then one attempt in four to five minutes. That
        // begins when three other runs have succeeded. After any other trouble, the waits may begin again.
        const int Others = 3;
        const int FreeAttempts = 3;
        var successes = record.Work.FindAll(
            work => work.Run.Path == run.Path && work.StartMs > run.DueMs && IsConfirmed(work));
        if (successes.Count <= Others)
            return null;
        var fromMs = successes[Others - 1].StartMs;
        var toMs = successes[^1].StartMs;
        var seconds = 1 + ((toMs - fromMs) / SecondMs);
        var troubles = record.Downtimes.Count + record.DeadNodes.Count;
        var allowed = ((FreeAttempts + Math.Log(seconds, 1.5)) * (1 + troubles)) + (seconds / 240);
        var attempts = _work[run].Count(work => fromMs < work.StartMs && work.StartMs <= toMs);
        return attempts > allowed ? "a bad run again and again" : null;
    }

    /// <summary>
    /// Unless contact was lost, a run is on time. After trouble, it may have waited for half of its age, and for at
    /// most five minutes.
    /// </summary>
    private string? Promptly(WantedRun run)
    {
        const double Jitter = 1.2;
        const long FailoverMs = 6 * SecondMs;

        // The log does not show exactly when a node has died, so a call counts as open until the node is back.
        var hasLostContact = _work[run].Any(HasLostContact)
            || _work[run].Any(work => DeathOf(work)?.ToMs - work.StartMs >= ShortContactMs)
            || record.Downtimes.Exists(down => down.IsSilent && run.DueMs < down.ToMs + TimeoutMs(run));
        if (run.Trait != Trait.Healthy || run.IsQueued || hasLostContact || MayHaveBeenOnItsWay(run))
            return null;

        var latestMs = run.DueMs + SlackMs;
        var troubles = record.Downtimes.Select(static down => (down.FromMs, down.ToMs))
            .Concat(record.DeadNodes.Select(static dead => (dead.FromMs, ToMs: dead.ToMs + FailoverMs)));
        foreach (var (fromMs, toMs) in troubles.Order())
        {
            if (toMs < run.DueMs || latestMs + ShortContactMs < fromMs)
                continue;
            var waitMs = Math.Min(5 * MinuteMs, (toMs - run.DueMs) / 2);
            latestMs = Math.Max(latestMs, toMs + (long)(Jitter * waitMs) + ShortContactMs + SlackMs);
        }

        var isInTime = _work[run].Any(work => work.StartMs <= latestMs && (IsConfirmed(work) || IsOpen(work)));
        var hasTimeLeft = latestMs < run.DueMs + RetryForMs(run);
        return isInTime || !hasTimeLeft || record.EndMs < latestMs
            ? null
            : $"later than {(latestMs - run.DueMs) / 1000.0} s";
    }

    /// <summary>
    /// Whether the only node died just after the outage had ended, and before the service had received this run. After
    /// its restart, the node cannot know if the request arrived. So it may wait for the timeout before it retries.
    /// </summary>
    private bool MayHaveBeenOnItsWay(WantedRun run) => record.DeadNodes.Exists(dead =>
        dead.ToMs - dead.FromMs >= ShortContactMs && !_work[run].Any(work => work.StartMs <= dead.FromMs)
        && record.Downtimes.Exists(down =>
            run.DueMs < down.ToMs && down.ToMs <= dead.FromMs && dead.FromMs < down.ToMs + SlackMs));

    /// <summary>Of the pairs that one outage has held up, nine in ten end with the later run's result.</summary>
    private IEnumerable<string> OldestFirst()
    {
        foreach (var down in record.Downtimes.Where(static down => !down.IsSilent))
        {
            var pairs = record.Wanted.FindAll(run =>
                run.After is { } first && down.FromMs <= first.DueMs && run.DueMs <= down.ToMs);
            var overwritten = pairs.Count(run => LastDoneMs(run.After!) > LastDoneMs(run));

            // On each of three nodes, the call that finds the service back can be any.
            if (overwritten > Math.Max(3, pairs.Count / 10))
                yield return $"newest first: {overwritten} of {pairs.Count} pairs end with the earlier run";
        }
    }

    /// <summary>A person hears of work that is always too long, and what to do about it.</summary>
    private string? Explained(WantedRun run)
    {
        const long NoticeMs = 10 * MinuteMs;
        string[] words = run.Trait switch
        {
            Trait.OutlastsGateway or Trait.OutlastsBoth => ["gateway gave up", "may still be running", "long job"],
            Trait.OutlastsTimeout => ["callback.timeout", "may still be running", "long job"],
            _ => [],
        };

        // A call that a downtime or a death has ended does not show that its work is too long.
        var isOverdue = _work[run].Any(work => work.CallerLeftMs < work.EndMs && DeathOf(work) is null
            && work.CallerLeftMs + NoticeMs < record.EndMs);
        if (words.Length == 0 || !isOverdue)
            return null;

        string[] all = [run.Name.Split('/')[0], .. words];
        var isTold = record.Messages.Exists(text => all.All(word => text.Contains(word, StringComparison.Ordinal)));
        return isTold ? null : "nobody was told the cause";
    }

    /// <summary>The death of a node that has ended the call, or null.</summary>
    private (long FromMs, long ToMs)? DeathOf(StartedWork work) =>
        record.DeadNodes.FindAll(dead => dead.FromMs == work.CallerLeftMs) is [var death, ..] ? death : null;

    private bool IsOpen(StartedWork work) => work.CallerLeftMs is null && work.EndMs > record.EndMs;

    private long LastDoneMs(WantedRun run) =>
        _work[run].Where(static work => work.IsDone).Select(static work => work.EndMs).DefaultIfEmpty(0).Max();

    private string Describe(WantedRun run)
    {
        const int MaxShown = 15;
        var starts = _work[run].Take(MaxShown).Select(work => $"{(work.StartMs - run.DueMs) / 1000.0:0.#}");
        return $"{run.Name} was started {_work[run].Count()} times, at [{string.Join(", ", starts)}] s after its time";
    }
}
