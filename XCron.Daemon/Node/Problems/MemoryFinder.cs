using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Node.Problems;

/// <summary>Finds out that the tasks use most of their memory, and whose they are. Thread-safe.</summary>
internal sealed class MemoryFinder(ProblemScope scope)
{
    private const int BeginsAtPercent = 80;
    private const int EndsBelowPercent = 75;

    /// <summary>
    /// Completed and expired tasks are removed early from 90 % on, so a busy cluster can stay at that level without any
    /// harm. Their memory does not count as used, up to this percentage of the limit.
    /// </summary>
    private const int MaxDonePercent = 16;

    /// <summary>When the use has changed by this much, the figures are measured again.</summary>
    private const int StepPercent = 5;

    private const int MaxNamed = 3;

    // The last measurement, or null while all is well. Any caller may replace it.
    private volatile Finding? _measured;

    public Finding[] Find()
    {
        var percent = (long)(100.0 * scope.Tasks.TaskBytes / scope.MemoryLimitBytes());
        var counters = scope.Tasks.Counters;
        var done = percent * (counters.Completed + counters.Expired) / Math.Max(1, counters.Tasks);
        var lasting = percent - Math.Min(done, MaxDonePercent);
        if (lasting < EndsBelowPercent)
        {
            _measured = null;
            return [];
        }

        var severity = lasting >= BeginsAtPercent ? Severity.Problem : Severity.Fading;
        var found = _measured;
        var hasBegun = severity == Severity.Problem && found?.Severity != severity;
        if (found is null || hasBegun || Math.Abs(percent - found.Percent!.Value) >= StepPercent)
        {
            found = Measure(percent) with { Severity = severity };
            _measured = found;
        }

        return [found with { Severity = severity }];
    }

    private Finding Measure(long percent)
    {
        var shares = PrefixShares.Of(scope.Tasks).Take(MaxNamed).Select(static one =>
            new MemoryShare { Prefix = ResponseValue.OrNull(one.Prefix), Percent = (int)Math.Round(100 * one.Share) });
        var found = ClusterProblems.MemoryNearlyFull.About() with { Percent = percent, Shares = [.. shares] };
        return found with { Detail = FindingMessages.PhraseOf(found).English };
    }
}
