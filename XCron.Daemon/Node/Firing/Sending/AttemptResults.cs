using System.Net;
using System.Text;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>
/// Builds the result of an attempt for the log, with all that the state may not compute itself: the time, the next
/// retry, and the next due time. Each record that is passed in has the run of the attempt as its
/// <see cref="TaskRecord.Run"/>. Thread-safe.
/// </summary>
internal sealed class AttemptResults(ITaskReader tasks, Random random, FiringOptions options, TimeProvider time)
{
    private const int ShortErrorCharacters = 40;

    /// <summary>
    /// Retrying runs keep no new body of a response if such bodies would take more than this part of the memory for
    /// tasks. Otherwise an outage would store the same error page with each task.
    /// </summary>
    private const int ShareOfAnswers = 100;

    private readonly Lock _randomGate = new();

    public static FinishAttempt OfRequeued(in AttemptTicket ticket) => new()
    {
        TaskId = ticket.Task.Value,
        RunSequence = ticket.RunSequence,
        Attempt = ticket.Attempt,
        Outcome = AttemptOutcome.Returned,
    };

    public FinishAttempt Of(TaskRecord record, TaskDefinition definition, SendOutcome.Made made)
    {
        var answer = made.Answer;
        var job = record.Run!.Job;
        var outcome = OutcomeOf(answer, job);
        var result = EndedNow(record, outcome);
        result.StartMs = made.StartMs;
        result.HttpStatus = answer.HttpStatus;
        result.HungUp = answer.WarnsOfHangUp;
        if (outcome != AttemptOutcome.Succeeded)
            result.Address = made.Address?.ToString() ?? "";
        if (!answer.IsOk)
            AddFailure(result, record, definition, made);
        else if (answer.Text.Length > 0 && !options.IsSpaceScarce())
            result.Answer = WithoutSecrets(answer.Text, definition, job);
        return result;
    }

    public FinishAttempt OfSkipped(TaskRecord record)
    {
        var run = record.Run!;
        var latest = tasks.Find(record.Id) ?? record;
        var spec = latest.Definition.Spec;
        var schedule = spec.Type == TaskType.Periodic ? new ScheduleCache().Find(spec, run.ScheduledMs) : null;
        var result = EndedNow(record, AttemptOutcome.Skipped);
        (result.NextDueMs, result.NextDelayMs) = DuePlanner.Replacement(latest, run, spec, schedule);
        return result;
    }

    private static AttemptOutcome OutcomeOf(CallbackAnswer answer, LongJob? job)
    {
        if (!answer.IsOk)
            return AttemptOutcome.Failed;
        var startsLongJob = job is { IsRevoked: false } && answer.HttpStatus == (int)HttpStatusCode.Accepted;
        return startsLongJob ? AttemptOutcome.Accepted : AttemptOutcome.Succeeded;
    }

    /// <summary>Adds the error, what the service may have done, and the time of the retry.</summary>
    private void AddFailure(FinishAttempt result, TaskRecord record, TaskDefinition definition, SendOutcome.Made made)
    {
        var answer = made.Answer;
        var job = record.Run!.Job;
        var kind = made.KindOf(definition.TimeoutMs, tasks.Version.Has(Rule.MoreGatewayErrors));
        var work = answer.IsInDoubt ? Work.InDoubt : answer.IsUnreported ? Work.Unknown : AttemptFailure.WorkOf(kind);
        result.Work = (int)work;
        var hasLostContact = kind == FailureKind.LostContact && job is null;
        var isScarce = options.IsSpaceScarce();
        result.Error = isScarce ? RunEnding.Cut(answer.Error, ShortErrorCharacters) : answer.Error;
        if (hasLostContact && answer.ErrorType != "timeout" && !isScarce)
            result.Error = RunErrors.LostContact.With(result.Error, Math.Round(made.Took.TotalSeconds));
        result.Answer = isScarce ? "" : WithoutSecrets(answer.Text, definition, job);
        if (job is not null)
        {
            result.Error = ReportToken.Mask(result.Error, job.Secrets.Span);
            result.InDoubt = (answer.HttpStatus == 0 && made.WasWritten) || kind == FailureKind.LostContact;
        }

        // 410 Gone pauses a periodic task.
        result.Pause = answer.IsGone && definition.Type == TaskType.Periodic;

        // The clock may have been set during the attempt.
        var startMs = hasLostContact ? result.EndMs - (long)made.Took.TotalMilliseconds : made.StartMs;
        var failed = new RetryTime.Attempt(startMs, result.EndMs, answer.RetryAfterMs)
        {
            BusyUntilMs = hasLostContact ? startMs + definition.TimeoutMs : 0,
            MayHaveLeftWorker = job is not null && AttemptFailure.MayGoOn(kind, work),
        };
        if (tasks.Version.Has(Rule.TasksWaitOutLostCalls))
            result.BusyUntilMs = failed.BusyUntilMs;

        // An update during the attempt may have given the task retry.for, or taken it away.
        var latest = Latest(record);
        if (latest.Definition.RetryForMs != definition.RetryForMs)
            definition = EncodedDefinition.Decode(latest.DefinitionBytes);
        if (!answer.IsFinal)
            result.RetryAtMs = RetryTime.Of(definition, latest, latest.Run!, failed, Chance(), tasks.Version);
        if (result.RetryAtMs != 0 && definition.RetryForMs != 0 && job is null)
            result.EarliestRetryMs = failed.EarliestMs(RetryTime.MaxRetryAfterMs);

        result.Error += isScarce ? "" : AboutRetryAfter(answer, definition, result);
        if (result.RetryAtMs != 0 && result.Answer.Length > 0 && !HasRoomFor(result.Answer, latest))
            result.Answer = "";
    }

    private double Chance()
    {
        lock (_randomGate)
            return random.NextDouble();
    }

    /// <summary>A run that has a body keeps one, so an alert can quote the service in any outage.</summary>
    private bool HasRoomFor(string answer, TaskRecord latest) =>
        answer.Length <= latest.Run!.LastAttempt?.Answer.Length
        || tasks.Counters.Retrying * Encoding.UTF8.GetByteCount(answer) <= options.MaxTaskBytes() / ShareOfAnswers;

    /// <summary>Returns an addition to the error if xcron does not follow the Retry-After of the response.</summary>
    private static string AboutRetryAfter(CallbackAnswer answer, TaskDefinition definition, FinishAttempt result)
    {
        if (answer is { RetryAfterMs: 0 } or { IsFinal: true })
            return "";
        if (result.RetryAtMs == 0)
            return definition.RetryForMs != 0 ? "; Retry-After ends after the last retry" : "";
        if (definition.RetryForMs != 0)
            return answer.RetryAfterMs > result.RetryAtMs - result.EndMs ? "; Retry-After was cut short" : "";
        return answer.RetryAfterMs > definition.MaxBackoffMs ? "; Retry-After was cut to retry.max_backoff" : "";
    }

    private static string WithoutSecrets(string text, TaskDefinition definition, LongJob? job)
    {
        text = FailureText.WithoutSecrets(text, definition);
        return job is null ? text : ReportToken.Mask(text, job.Secrets.Span);
    }

    private FinishAttempt EndedNow(TaskRecord record, AttemptOutcome outcome)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        return new FinishAttempt
        {
            TaskId = record.Id.Value,
            RunSequence = record.Run!.Sequence,
            Attempt = record.Run.Attempt,
            Outcome = outcome,
            EndMs = nowMs,

            // This is needed even with a retry: the applier may end the run instead, if the next due time has come.
            ExpireAtMs = options.ExpireAtMs(nowMs),
        };
    }

    /// <summary>The current record may show that the next due time has come during the attempt.</summary>
    private TaskRecord Latest(TaskRecord sent)
    {
        var latest = tasks.Find(sent.Id)?.WithCurrentRun(sent.Run!.Sequence);
        return latest?.Run is { } run && run.Attempt == sent.Run!.Attempt ? latest : sent;
    }
}
