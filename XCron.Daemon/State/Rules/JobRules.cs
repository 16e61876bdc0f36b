using Google.Protobuf;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.State.Rules;

/// <summary>
/// The rules for long jobs: tokens, acceptance, failure and expiry. In a long job, the service accepts a run with 202,
/// and its worker reports later with a token. An accepted run belongs to no session, so the loss of a node does not
/// send it again. The rules for claims, results and reports (<see cref="ReportRules"/>) call these pure functions.
/// </summary>
internal static class JobRules
{
    /// <summary>
    /// A run without a limit of attempts keeps the secrets of 100 tokens: the first and the latest 99.
    /// </summary>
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
            Secrets = SecretsAfterClaim(record, run.Job, secret),
            TimeoutMs = timeoutMs,
            HeartbeatMs = heartbeatMs,
            NodeId = run.ClaimedBy.Node.Value,
            IsInDoubt = isInDoubt,
        };
        return record with { Runs = record.Runs.With(run with { Job = job }) };
    }

    /// <summary>Records that a worker has the run, or may have it.</summary>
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

    /// <summary>Fails the attempt of a worker that is silent or has used up its time. Otherwise returns null.</summary>
    /// <remarks><paramref name="expireAtMs"/> is when the task is removed if this finishes it.</remarks>
    public static TaskRecord? Expire(
        TaskRecord record, OpenRun? run, long nowMs, long expireAtMs, ClusterVersion version, bool hasFallback)
    {
        if (run is not { Job: { } job })
            return null;

        // The owner has allowed for an outage of the cluster before it proposed this, so none is counted here.
        var canExpire = run.CanExpire || (run.IsHeldInDoubt && version.Has(Rule.HeldJobsExpire));
        if (!canExpire || job.ExpiryMs(outageEndMs: 0) > nowMs)
            return null;

        // The error names the limit that was reached first.
        var isSilent = job.HeartbeatMs != 0 && job.SilentSinceMs + job.HeartbeatMs < job.AcceptedMs + job.TimeoutMs;
        var since = DateTimeOffset.FromUnixTimeMilliseconds(job.SilentSinceMs).UtcDateTime;
        var error = isSilent
            ? RunErrors.JobSilent.With($"{since:s}Z", job.HeartbeatMs / 1000.0)
            : RunErrors.JobTimeout.With(job.TimeoutMs / 1000.0);
        var mayRetry = !(IsOnlyAnswered(run) && version.Has(Rule.UnreportedJobsEnd));
        var retryAtMs = mayRetry ? PlanRetry(record, run, Work.InDoubt, nowMs, version, hasFallback) : 0;
        return Fail(record, run, error, Work.InDoubt, retryAtMs, nowMs, expireAtMs);
    }

    /// <summary>
    /// Ends a worker's attempt as failed. The run ends too if <paramref name="retryAtMs"/> is 0. If a person has
    /// cancelled the job, the run ends as cancelled.
    /// </summary>
    public static TaskRecord Fail(
        TaskRecord record, OpenRun run, string error, Work work, long retryAtMs, long nowMs, long expireAtMs)
    {
        if (run.State == RunState.Stopping)
            return RunEnding.End(record, run.EndedAs(RunStatus.Cancelled, nowMs) with { Work = work }, expireAtMs);

        var failure = run.EndedAs(RunStatus.Failed, nowMs) with
        {
            Error = RunEnding.Cut(error, RunEnding.MaxErrorCharacters),
            Address = run.Job!.Address,
            Work = work,
            ProgressMillionths = (int)Math.Round((run.Job.Progress ?? 0) * FinishedRun.Whole),
        };

        return retryAtMs != 0
            ? record.WithRun(WorkRules.Fail(run, failure).AwaitRetry(retryAtMs, mayBeAccepted: false))
            : RunEnding.End(record, failure, expireAtMs);
    }

    /// <summary>The time of the next attempt after a worker has failed, or 0 if there is none.</summary>
    /// <param name="hasFallback">Only for <see cref="FormerJobRetry"/>.</param>
    public static long PlanRetry(
        TaskRecord record, OpenRun run, Work work, long nowMs, ClusterVersion version, bool hasFallback)
    {
        // The state has no random numbers, so the jitter is derived from the task's id and the time.
        const int Steps = 1000;
        var chance = (double)Jitter.DelayMs(record.Id.Value, nowMs, Steps) / Steps;
        var failed = new RetryTime.Attempt(StartMs: run.ClaimedMs, EndMs: nowMs)
        {
            IsOfWorker = true, MayHaveLeftWorker = work >= Work.Unknown,
        };
        var definition = EncodedDefinition.Decode(record.DefinitionBytes);
        return version.Has(Rule.OneBackoff)
            ? RetryTime.Of(definition, record, run, failed, chance, version)
            : FormerJobRetry.Of(definition, record, run, failed, chance, version, hasFallback);
    }

    /// <summary>
    /// Whether the current attempt has got a 2xx, and no worker has reported. The service may have done the work within
    /// the request. Such a run is still open only because an earlier attempt may have started a worker.
    /// </summary>
    private static bool IsOnlyAnswered(OpenRun run) =>
        !run.IsConfirmedByWorker && run.LastAttempt is { HttpStatus: >= 200 and < 300 };

    /// <summary>The secrets of all tokens of a run, oldest first, after another attempt was claimed.</summary>
    private static ByteString SecretsAfterClaim(TaskRecord record, LongJob? earlier, ByteString newSecret)
    {
        if (earlier is null)
            return newSecret;

        // A worker may have the newest token, so this attempt sends the same token again.
        if (!earlier.IsRevoked)
            return earlier.Secrets;

        var secrets = earlier.Secrets.Span;
        var hasUnlimitedAttempts = record.Ordering.HasEndlessRetries || record.Definition.RetryForMs != 0;
        if (!hasUnlimitedAttempts || secrets.Length < MaxSecretsBytes)
            return ByteString.CopyFrom([.. secrets, .. newSecret.Span]);

        // The second oldest secret makes room.
        var first = secrets[..ReportToken.SecretBytes];
        var latest = secrets[^(MaxSecretsBytes - (2 * ReportToken.SecretBytes))..];
        return ByteString.CopyFrom([.. first, .. latest, .. newSecret.Span]);
    }
}
