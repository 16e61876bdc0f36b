using System.Globalization;
using System.Net;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Declares the fields of open and finished runs in the lines of a backup or an export. Each entry has a name, a getter
/// and a setter. A field that a run stores needs an entry here, or a restore loses it.
/// </summary>
internal static class RunTables
{
    /// <summary>Much more than a run can have, and too few to cause an overflow.</summary>
    private const int MaxAttempts = 1_000_000_000;

    private const int MaxHttpStatus = 999;
    private const int MaxMessage = ReportRules.MaxMessageBytes;
    private const int MaxQueueName = 128;

    public static readonly string[] Statuses =
        Array.ConvertAll(Enum.GetNames<RunStatus>(), static name => name.ToLowerInvariant());

    /// <summary>The names of the values of <see cref="Work"/>, by number.</summary>
    public static readonly string[] Works = ["none", "not_started", "failed", "unknown", "in_doubt"];

    public static LineTable<FinishedRunMessage> Finished(string prefix) => new LineTable<FinishedRunMessage>(prefix)
        .Count("run_sequence", run => run.Sequence, (run, value) => run.Sequence = value)
            .Doc("The number in the run id. Missing for due times that were skipped.")
        .Time("scheduled_time", run => run.ScheduledMs, (run, value) => run.ScheduledMs = value)
        .Integer("attempt", MaxAttempts, run => run.Attempt, (run, value) => run.Attempt = value)
        .Choice("status", Statuses, run => run.Status, (run, value) => run.Status = value).Required()
        .Integer("http_status", MaxHttpStatus, run => run.HttpStatus, (run, value) => run.HttpStatus = value)
        .Text("error", RunEnding.MaxErrorCharacters, run => run.Error, (run, value) => run.Error = value)
        .Text("response", RunEnding.MaxAnswerCharacters, run => run.Answer, (run, value) => run.Answer = value)
        .Time("start_time", run => run.StartMs, (run, value) => run.StartMs = value)
        .Time("end_time", run => run.EndMs, (run, value) => run.EndMs = value)
        .Node("node", run => run.NodeId, (run, value) => run.NodeId = value)
        .Secrets("secrets", run => run.Secrets, (run, value) => run.Secrets = value)
        .Run("after_run_id", run => run.AfterRun, (run, value) => run.AfterRun = value)
        .Text("message", MaxMessage, run => run.Message, (run, value) => run.Message = value)
        .Flag("hung_up", run => run.HungUp, (run, value) => run.HungUp = value)
            .Doc("Whether the response was still open at the timeout.")
        .Choice("work", Works, run => run.Work, (run, value) => run.Work = value).WrittenIf(run => run.Work != 0)
            .Doc("What the service may have done. runFailed holds a run with in_doubt back.")
        .Integer("progress_millionths", FinishedRun.Whole, run => run.Progress, (run, value) => run.Progress = value)
        .Object(
            "deciding_attempt", Deciding($"{prefix}deciding_attempt."),
            run => run.DecidingAttempt, (run, value) => run.DecidingAttempt = value)
            .Doc("The earlier attempt that work is due to.")
        .Count("missed", run => run.Missed, (run, value) => run.Missed = value)
            .Doc("How many due times were skipped together.")
        .Time("missed_until", run => run.MissedUntilMs, (run, value) => run.MissedUntilMs = value)
        .Flag("url_changed", run => run.UrlChanged, (run, value) => run.UrlChanged = value)
        .Marks(run => run.Marks, (run, value) => run.Marks = value)
        .Address(run => run.Address, (run, value) => run.Address = value)
        .Text("worker", ReportRules.MaxWorkerBytes, run => run.Worker, (run, value) => run.Worker = value)
        .Text("log", ReportRules.MaxLogBytes, run => run.Log, (run, value) => run.Log = value)
        .Seconds("waited", UnixTime.LastMs, run => run.WaitedMs, (run, value) => run.WaitedMs = value)
            .Doc("How long the run had waited for a retry when it ended.");

    public static LineTable<OwnBodyMessage> OwnBody(string prefix) => new LineTable<OwnBodyMessage>(prefix)
        .Time("scheduled_time", own => own.ScheduledMs, (own, value) => own.ScheduledMs = value).Required()
        .Body("body_text", own => own.Body, (own, value) => own.Body = value).Required()
        .Object("failure", Finished($"{prefix}failure."), own => own.Failure, (own, value) => own.Failure = value)
            .Doc("Its last failed run, unless that is repaired or dismissed.");

    public static LineTable<OpenRunMessage> Open(string prefix) => new LineTable<OpenRunMessage>(prefix)
        .Count("run_sequence", run => run.Sequence, (run, value) => run.Sequence = value).Required()
            .Doc("The number in the run id, from 1 to the task's run_sequence.")
        .Time("scheduled_time", run => run.ScheduledMs, (run, value) => run.ScheduledMs = value).Required()
        .Seconds("delay", UnixTime.LastMs, run => run.DelayMs, (run, value) => run.DelayMs = value)
            .Doc("How long the start of the run was delayed after its scheduled time.")
        .Integer("attempt", MaxAttempts, run => run.Attempt, (run, value) => run.Attempt = value).Required()
            .Doc("The number of its last attempt. 0 if runTask started the run and it still waits for its queue.")
        .Integer("failures", MaxAttempts, run => run.Failures, (run, value) => run.Failures = value)
            .Doc("How many of its attempts are known to have failed.")
        .Time("retry_time", run => run.RetryAtMs, (run, value) => run.RetryAtMs = value)
            .Doc("When its next attempt is due. If this is missing, an attempt was in progress, and it is repeated "
                + "immediately.")
        .Flag("by_hand", run => run.ByHand, (run, value) => run.ByHand = value)
            .Doc("Whether it was started by runTask.")
        .Body("body_text", run => run.HasBody ? run.Body : null, (run, value) => run.Body = value)
            .Doc("The body that it sends, if the task's body has changed since the run started.")
        .Flag("unsent", run => run.Unsent, (run, value) => run.Unsent = value)
            .Doc("Whether the run was certainly not sent yet. It is then sent even with max_attempts 1.")
        .Time("start_time", run => run.ClaimedMs, (run, value) => run.ClaimedMs = value).OnlyInBackups()
            .Doc("When its last attempt began.")
        .Object(
            "last_attempt", Finished($"{prefix}last_attempt."),
            run => run.LastAttempt, (run, value) => run.LastAttempt = value).OnlyInBackups()
            .Doc("The last attempt that failed.")
        .Object("job", Job($"{prefix}job."), run => run.Job, (run, value) => run.Job = value)
            .Doc("The tokens, the limits and the last report of a long job.")
        .Run("after_run_id", run => run.AfterRun, (run, value) => run.AfterRun = value)
            .Doc("The id of the run that it follows.")
        .Flag("overtaken", run => run.Overtaken, (run, value) => run.Overtaken = value)
            .Doc("Whether a later due time has come, so that it gets no further retry.")
        .Choice("work", Works, run => run.Work, (run, value) => run.Work = value).WrittenIf(run => run.Work != 0)
            .Doc("What the service may have done in the attempts that have ended.")
        .Object(
            "deciding_attempt", Deciding($"{prefix}deciding_attempt."),
            run => run.DecidingAttempt, (run, value) => run.DecidingAttempt = value)
            .Doc("The attempt that work is due to, unless that is last_attempt.")
        .Flag("returned", run => run.Returned, (run, value) => run.Returned = value)
            .Doc("Whether its node has given the current attempt back without sending it.")
        .Flag("reopened", run => run.Reopened, (run, value) => run.Reopened = value)
            .Doc("Whether retryRun has opened it again.")
        .Flag("url_changed", run => run.UrlChanged, (run, value) => run.UrlChanged = value)
            .Doc("Whether the task has got another URL since its last attempt began.")
        .Flag("held", run => run.Held, (run, value) => run.Held = value)
            .Doc("Whether it gets no attempt until its task is resumed.")
        .Time("failing_since", run => run.FailingSinceMs, (run, value) => run.FailingSinceMs = value)
            .Doc("When its first failed attempt began.")
        .Time("retry_since", run => run.RetrySinceMs, (run, value) => run.RetrySinceMs = value)
            .Doc("From when retry.for counts. If this is missing, it counts from the next failed attempt.")
        .Integer("unreported", MaxAttempts, run => run.Unreported, (run, value) => run.Unreported = value)
            .Doc("How many attempts have lost contact with the service.")
        .Time("earliest_retry_time", run => run.EarliestRetryMs, (run, value) => run.EarliestRetryMs = value)
            .OnlyInBackups()
            .Doc("The end of an outage can bring its next attempt forward, but not to before this time.")
        .Flag("lost_contact", run => run.LostContact, (run, value) => run.LostContact = value).OnlyInBackups()
            .Doc("Whether its last failed attempt has lost contact with the service.")
        .Flag("last_try", run => run.LastTry, (run, value) => run.LastTry = value).OnlyInBackups()
            .Doc("Whether its attempt follows a lost contact, and began when the next run was due.")
        .Marks(run => run.Marks, (run, value) => run.Marks = value);

    /// <summary>Adds a flag for each bit of <see cref="RunFlags"/>.</summary>
    private static LineTable<T> Marks<T>(this LineTable<T> table, Func<T, int> get, Action<T, int> set)
        where T : class, new()
    {
        table = Add("dismissed", RunFlags.Dismissed).Doc("Whether its scheduled time was dismissed.");
        table = Add("extra", RunFlags.Extra).Doc("Whether it is a run of a watched task that pays no debt.");
        table = Add("own_body", RunFlags.OwnBody).Doc("Whether runTask has given it a body of its own.");
        table = Add("backfill", RunFlags.Backfill).Doc("Whether a backfill has opened it.");
        table = Add("repeats_success", RunFlags.RepeatsSuccess).Doc("Whether it repeats work that was done.");
        table = Add("off_schedule", RunFlags.OffSchedule).Doc("Whether its time was none of the schedule.");
        table = Add("repeats_steps", RunFlags.RepeatsSteps).Doc("Whether the followers repeat its time too.");
        return Add("had_failed", RunFlags.HadFailed).Doc("Whether it had failed before it was opened again.");

        LineTable<T> Add(string name, RunFlags mark) => table.Flag(
            name, run => (get(run) & (int)mark) != 0, (run, isSet) => set(run, get(run) | (isSet ? (int)mark : 0)));
    }

    private static LineTable<DecidingAttemptMessage> Deciding(string prefix) =>
        new LineTable<DecidingAttemptMessage>(prefix)
        .Count("run_sequence", one => one.Sequence, (one, value) => one.Sequence = value)
        .Time("scheduled_time", one => one.ScheduledMs, (one, value) => one.ScheduledMs = value)
        .Integer("attempt", MaxAttempts, one => one.Attempt, (one, value) => one.Attempt = value)
        .Choice("status", Statuses, one => one.Status, (one, value) => one.Status = value).Required()
        .Integer("http_status", MaxHttpStatus, one => one.HttpStatus, (one, value) => one.HttpStatus = value)
        .Text("error", RunEnding.MaxErrorCharacters, one => one.Error, (one, value) => one.Error = value)
        .Text("response", RunEnding.MaxErrorCharacters, one => one.Answer, (one, value) => one.Answer = value)
        .Time("start_time", one => one.StartMs, (one, value) => one.StartMs = value)
        .Time("end_time", one => one.EndMs, (one, value) => one.EndMs = value)
        .Node("node", one => one.NodeId, (one, value) => one.NodeId = value)
        .Text("message", MaxMessage, one => one.Message, (one, value) => one.Message = value)
        .Choice("work", Works, one => one.Work, (one, value) => one.Work = value)
        .Integer("progress_millionths", FinishedRun.Whole, one => one.Progress, (one, value) => one.Progress = value)
        .Address(one => one.Address, (one, value) => one.Address = value)
        .Text("worker", ReportRules.MaxWorkerBytes, one => one.Worker, (one, value) => one.Worker = value);

    private static LineTable<LongJobMessage> Job(string prefix) => new LineTable<LongJobMessage>(prefix)
        .Secrets("secrets", job => job.Secrets, (job, value) => job.Secrets = value).Required()
            .Doc("The secrets of its tokens, oldest first.")
        .Flag("revoked", job => job.Revoked, (job, value) => job.Revoked = value)
            .Doc("Whether the attempt of the newest token has failed.")
        .Flag("in_doubt", job => job.InDoubt, (job, value) => job.InDoubt = value)
            .Doc("Whether an earlier attempt with the newest token may have reached a worker.")
        .Seconds("timeout", UnixTime.LastMs, job => job.TimeoutMs, (job, value) => job.TimeoutMs = value).Required()
        .Seconds("heartbeat", UnixTime.LastMs, job => job.HeartbeatMs, (job, value) => job.HeartbeatMs = value)
        .Node("node", job => job.NodeId, (job, value) => job.NodeId = value)
        .Time("accept_time", job => job.AcceptedMs, (job, value) => job.AcceptedMs = value)
            .Doc("When the service accepted the run. It is then not sent again, but waits for reports.")
        .Time("heartbeat_time", job => job.HeardMs, (job, value) => job.HeardMs = value)
        .Text("queue", MaxQueueName, job => job.Queue, (job, value) => job.Queue = value)
            .Doc("The queue in which it holds a slot.")
        .Number("progress", 0, 1, job => job.Progress, (job, value) => job.Progress = value)
            .WrittenIf(job => job.HasProgress)
        .Text("message", MaxMessage, job => job.Message, (job, value) => job.Message = value)
        .Flag("stopping", job => job.Stopping, (job, value) => job.Stopping = value)
            .Doc("Whether the run was cancelled, and waits for its worker to stop.")
        .Address(job => job.Address, (job, value) => job.Address = value)
        .Text("worker", ReportRules.MaxWorkerBytes, job => job.Worker, (job, value) => job.Worker = value)
        .Text("log", ReportRules.MaxLogBytes, job => job.Log, (job, value) => job.Log = value);

    private static LineTable<T> Address<T>(this LineTable<T> table, Func<T, string> get, Action<T, string> set)
        where T : class, new() => table.Text("address", FieldRefusals.IpAddress, get, (target, text) =>
        {
            var isAddress = IPAddress.TryParse(text, out var address);
            set(target, address?.ToString() ?? "");
            return isAddress;
        });

    private static LineTable<T> Node<T>(this LineTable<T> table, string name, Func<T, ulong> get, Action<T, ulong> set)
        where T : class, new() => table.Text(
        name,
        FieldRefusals.NodeId,
        target => get(target) == 0 ? "" : get(target).ToString("x16", CultureInfo.InvariantCulture),
        (target, text) =>
        {
            var isId = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id);
            set(target, id);
            return isId;
        });

    private static LineTable<T> Secrets<T>(
        this LineTable<T> table, string name, Func<T, ByteString> get, Action<T, ByteString> set)
        where T : class, new() => table.Text(
        name,
        FieldRefusals.Secrets(2 * ReportToken.SecretBytes),
        target => Convert.ToHexStringLower(get(target).Span),
        (target, text) =>
        {
            var isHex = text.Length > 0 && text.Length % (2 * ReportToken.SecretBytes) == 0
                && text.All(char.IsAsciiHexDigit);
            set(target, isHex ? ByteString.CopyFrom(Convert.FromHexString(text)) : ByteString.Empty);
            return isHex;
        });

    private static LineTable<T> Run<T>(this LineTable<T> table, string name, Func<T, string> get, Action<T, string> set)
        where T : class, new() => table.Text(name, FieldRefusals.RunId, get, (target, text) =>
        {
            set(target, text);
            return RunId.IsValid(text);
        });
}
