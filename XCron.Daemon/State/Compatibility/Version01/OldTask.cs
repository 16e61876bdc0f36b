using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// The small steps by which <see cref="OldState"/> and <see cref="OldRunRules"/> change a task of version 0.1. The
/// record is today's message, with two differences: all open runs are in more_runs, and runs_by_hand also counts the
/// runs that were opened and then skipped.
/// </summary>
internal sealed class OldTask(TaskRecordMessage record)
{
    // The phases of a task, and the statuses of a finished run.
    public const int Scheduled = 0;
    public const int Paused = 1;
    public const int Completed = 2;
    public const int Failed = 3;
    public const int Expired = 4;
    public const int RunOk = 0;
    public const int RunFailed = 1;
    public const int RunSkipped = 2;

    public const int MaxOpenRuns = 16;

    private const int MaxEarlierRuns = 19;

    public TaskRecordMessage Record => record;

    /// <summary>The open runs. The one that was claimed or changed last is the first.</summary>
    public RepeatedField<OpenRunMessage> Runs => record.MoreRuns;

    /// <summary>What this change has added to the history, oldest first.</summary>
    public List<FinishedRunMessage> Ended { get; } = [];

    public TaskDefinition Definition => TaskDefinition.Parser.ParseFrom(record.Definition);

    public bool MayOverlap => Definition.Overlap == Overlap.Allow;

    public bool IsFinished => record.Phase >= Completed;

    public int ClaimedRuns => Runs.Count(static run => run.ClaimedBy is not null);

    public OpenRunMessage? Find(long sequence) => Runs.FirstOrDefault(run => run.Sequence == sequence);

    public void PutFirst(OpenRunMessage run)
    {
        Runs.Remove(run);
        Runs.Insert(0, run);
    }

    public OpenRunMessage Open(long scheduledMs, long delayMs, Session session, long nowMs)
    {
        record.RunSequence++;
        Runs.Insert(0, new OpenRunMessage
        {
            Sequence = record.RunSequence,
            ScheduledMs = scheduledMs,
            DelayMs = delayMs,
            Attempt = 1,
            ClaimedBy = session,
            ClaimedMs = nowMs,
        });
        return Runs[0];
    }

    /// <summary>Ends a run that was sent.</summary>
    public void Finish(OpenRunMessage run, FinishedRunMessage result)
    {
        Runs.Remove(run);
        Remember(result);
        record.RunCount++;
        record.FailCount += result.Status == RunFailed ? 1 : 0;
    }

    /// <summary>Adds a run to the history. A full history drops its oldest run.</summary>
    public void Remember(FinishedRunMessage run)
    {
        if (record.LastRun is { } last)
        {
            // Protobuf appends lists, so the earlier runs need not be decoded.
            using var reader = new CodedInputStream(record.EarlierRuns.ToByteArray());
            var keptBytes = 0;
            for (var count = 1; count < MaxEarlierRuns && reader.ReadTag() != 0; count++)
            {
                reader.SkipLastField();
                keptBytes = (int)reader.Position;
            }

            var newest = new RunHistoryMessage { Runs = { last } }.ToByteArray();
            byte[] earlier = [.. newest, .. record.EarlierRuns.Span[..keptBytes]];
            record.EarlierRuns = UnsafeByteOperations.UnsafeWrap(earlier);
        }

        record.LastRun = run;
        Ended.Add(run);
    }

    /// <summary>Remembers due times that got no run.</summary>
    public void RememberSkip(long scheduledMs, SkipReason reason, long count, long nowMs, ulong node) =>
        Remember(new FinishedRunMessage
        {
            ScheduledMs = scheduledMs,
            Status = RunSkipped,
            Error = WhySkipped(reason, count),
            EndMs = nowMs,
            NodeId = node,
        });

    public void SetDue(long dueMs, long delayMs)
    {
        record.NextDueMs = dueMs;
        record.NextDelayMs = delayMs;
    }

    /// <summary>
    /// A skipped run does not count towards max_runs. So if the task has no due time left, it gets this further due
    /// time, provided that it is after <paramref name="afterMs"/>.
    /// </summary>
    public void MakeUp(long afterMs, long dueMs, long delayMs)
    {
        if (record.NextDueMs == 0 && dueMs > afterMs)
            SetDue(dueMs, delayMs);
    }

    /// <summary>Finishes the task if it has nothing left to do.</summary>
    public void Settle(int phase, long expireAtMs)
    {
        if (Runs.Count == 0 && record is { NextDueMs: 0, QueuedDueMs: 0, Phase: Scheduled })
        {
            record.Phase = phase;
            record.ExpireAtMs = expireAtMs;
        }
    }

    /// <summary>The phase in which a skip would finish the task. Call this before the skip is remembered.</summary>
    public int PhaseAfterSkip()
    {
        if (record.RunCount == 0)
            return Expired;
        return record.LastRun?.Status == RunFailed ? Failed : Completed;
    }

    /// <summary>Makes a finished task a scheduled task again, because it has got new work.</summary>
    public void Reopen()
    {
        record.Phase = IsFinished ? Scheduled : record.Phase;
        record.ExpireAtMs = 0;
    }

    public static string WhySkipped(SkipReason reason, long count)
    {
        var why = reason switch
        {
            SkipReason.Misfire => "nobody could serve it in time (misfire skip)",
            SkipReason.Overlap => "the last run was still going on (overlap)",
            SkipReason.Deadline => "it could not start before its deadline",
            _ => "it could not start before end_at",
        };
        return count > 1 ? FormattableString.Invariant($"{why}; {count} due times up to now") : why;
    }
}
