using Google.Protobuf;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The rules of long jobs that do not depend on a report: tokens, acceptance, failure and expiry. An accepted run
/// belongs to no session, so nothing that happens to a node sends it again. Pure functions.
/// </summary>
internal static class JobRules
{
    /// <summary>A run without a limit of attempts keeps its first token and the latest ones.</summary>
    public const int MaxSecretsBytes = 100 * ReportToken.SecretBytes;

    /// <summary>Gives the attempt that was just claimed its token, which is new unless a worker may have one.</summary>
    /// <param name="record">The task after the claim.</param>
    /// <param name="secret">The secret for a new token.</param>
    /// <param name="isInDoubt">See <see cref="LongJob.IsInDoubt"/>.</param>
    public static TaskRecord WithToken(TaskRecord record, ByteString secret, bool isInDoubt)
    {
        if (secret.Length != ReportToken.SecretBytes)
            throw new InvalidDataException($"The secret of a token has {secret.Length} bytes.");

        var run = record.Run!;
        var (timeoutMs, heartbeatMs) = record.Definition.AsyncLimits;
        var job = new LongJob
        {
            Secrets = run.Job switch
            {
                null => secret,
                { IsRevoked: true } earlier =>
                    Append(
                        earlier.Secrets.Span, secret.Span, record.Ordering.HasEndlessRetries || record.RetriesForTime),
                var same => same.Secrets,
            },
            TimeoutMs = timeoutMs,
            HeartbeatMs = heartbeatMs,
            NodeId = run.ClaimedBy.Node.Value,
            IsInDoubt = isInDoubt,
        };
        return record with { Runs = record.Runs.With(run with { Job = job }) };
    }

    /// <summary>A worker has the run, or may have it.</summary>
    public static TaskRecord Accept(TaskRecord record, OpenRun run, long nowMs) =>
        record.WithRun(run.Accept(nowMs, record.Queue?.Name ?? ""));

    /// <summary>Adds the address of the current attempt, whose worker may already have reported a failure.</summary>
    public static OpenRun WithAddress(OpenRun run, string address) => run with
    {
        Job = run.Job! with { Address = address },
        LastAttempt = run.LastAttempt is { } last && last.Attempt == run.Attempt
            ? last with { Address = address }
            : run.LastAttempt,
    };

    /// <summary>The worker is silent or has used up its time. Returns null if this is not so.</summary>
    public static TaskRecord? Expire(
        TaskRecord record, OpenRun? run, long nowMs, long expireAtMs, ClusterVersion version)
    {
        if (run is not { Job: { } job } || !(run.CanExpire || (run.IsHeldInDoubt && version.Has(Rule.HeldJobsExpire)))
            || job.ExpiryMs(outageEndMs: 0) > nowMs)
            return null;

        var isSilent = job.HeartbeatMs != 0 && job.SilentSinceMs + job.HeartbeatMs < job.AcceptedMs + job.TimeoutMs;
        var since = DateTimeOffset.FromUnixTimeMilliseconds(job.SilentSinceMs).UtcDateTime;
        var error = isSilent
            ? RunErrors.JobSilent.With($"{since:s}Z", job.HeartbeatMs / 1000.0)
            : RunErrors.JobTimeout.With(job.TimeoutMs / 1000.0);
        return Fail(record, run, error, Work.InDoubt, MayRetry(record, run, version), nowMs, expireAtMs);
    }

    /// <summary>Ends the attempt of a worker. A run that was cancelled ends as that.</summary>
    public static TaskRecord Fail(
        TaskRecord record, OpenRun run, string error, Work work, bool mayRetry, long nowMs, long expireAtMs)
    {
        if (run.State == RunState.Stopping)
            return RunEnding.End(record, run.EndedAs(RunStatus.Cancelled, nowMs) with { Work = work }, expireAtMs);

        var failure = run.EndedAs(RunStatus.Failed, nowMs) with
        {
            Error = RunEnding.Cut(error, RunEnding.MostErrorCharacters),
            Address = run.Job!.Address,
            Work = work,
            ProgressMillionths = (int)Math.Round((run.Job.Progress ?? 0) * FinishedRun.Whole),
        };

        // The state has no random numbers, so the jitter follows from the run.
        const int Steps = 1000;
        var chance = (double)Jitter.DelayMs(record.Id.Value, nowMs, Steps) / Steps;
        var retryAtMs = mayRetry
            ? RetryTime.Of(
                EncodedDefinition.Decode(record.DefinitionBytes), record, run, new(run.ClaimedMs, nowMs), chance)
            : 0;
        return retryAtMs != 0
            ? record.WithRun(WorkRules.Fail(run, failure).AwaitRetry(retryAtMs, mayBeAccepted: false))
            : RunEnding.End(record, failure, expireAtMs);
    }

    /// <summary>A run is not retried after a later due time has come.</summary>
    public static bool MayRetry(TaskRecord record, OpenRun run, ClusterVersion version) =>
        !RunEnding.HasNextCome(record, run, version)
        && (version.Has(Rule.OvertakenRuns) || !HasLaterOneEnded(record, run));

    private static ByteString Append(ReadOnlySpan<byte> secrets, ReadOnlySpan<byte> secret, bool isLimited) =>
        ByteString.CopyFrom(isLimited && secrets.Length >= MaxSecretsBytes
            ? [.. secrets[..secret.Length], .. secrets[^(MaxSecretsBytes - (2 * secret.Length))..], .. secret]
            : [.. secrets, .. secret]);

    /// <summary>The rule of 0.3, which takes a manual run for a due time.</summary>
    private static bool HasLaterOneEnded(TaskRecord record, OpenRun run) =>
        run.IsFromSchedule && new RecordAccount(record).Rows.Exists(ended => ended.ScheduledMs > run.ScheduledMs);
}
