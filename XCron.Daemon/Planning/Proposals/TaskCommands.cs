using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Planning.Proposals;

/// <summary>
/// Encodes the commands of tasks.proto, except those that create tasks. Each method allocates one array of the right
/// size.
/// </summary>
internal static class TaskCommands
{
    public static byte[] EncodeDelete(TaskId id) =>
        new TaskCommand { Delete = new DeleteTask { TaskId = id.Value } }.ToByteArray();

    public static byte[] EncodeDelete(string name) =>
        new TaskCommand { Delete = new DeleteTask { Name = name } }.ToByteArray();

    /// <summary>Pauses the task with this id. If the id is the default, pauses the task with this name.</summary>
    public static byte[] EncodePause(TaskId id, string? name) =>
        new TaskCommand { Pause = new PauseTask { TaskId = id.Value, Name = name ?? "" } }.ToByteArray();

    public static byte[] EncodeResume(ResumeTask resume) => new TaskCommand { Resume = resume }.ToByteArray();

    /// <summary>Starts a run by hand.</summary>
    /// <param name="id">The id of the task, or the default to find the task by its name.</param>
    /// <param name="name">The name of the task, or null.</param>
    /// <param name="nowMs">When the client asked for the run.</param>
    /// <param name="scheduledMs">The past time for which to start the run, or 0 for now. There is only one run for each
    /// time.</param>
    /// <param name="again">The id of a run to repeat, or empty.</param>
    /// <param name="isOffSchedule">Whether the schedule will never run that past time.</param>
    public static byte[] EncodeRun(
        TaskId id, string? name, long nowMs, long scheduledMs = 0, string again = "", bool isOffSchedule = false)
    {
        var run = new RunTask
        {
            TaskId = id.Value, Name = name ?? "", NowMs = nowMs, ScheduledMs = scheduledMs, Again = again,
            OffSchedule = isOffSchedule,
        };
        return new TaskCommand { Run = run }.ToByteArray();
    }

    public static byte[] EncodeRun(RunTask run) => new TaskCommand { Run = run }.ToByteArray();

    public static byte[] EncodeUpdate(UpdateTask update) => new TaskCommand { Update = update }.ToByteArray();

    /// <summary>The data of a result with code 0 is read by <see cref="ItemResults"/>.</summary>
    public static byte[] EncodeBatch(Batch batch) => new TaskCommand { Batch = batch }.ToByteArray();

    public static byte[] EncodeQueue(SetQueue queue) => new TaskCommand { SetQueue = queue }.ToByteArray();

    public static byte[] EncodeDeleteQueue(string name) =>
        new TaskCommand { DeleteQueue = new DeleteQueue { Name = name } }.ToByteArray();

    public static byte[] EncodeCalendar(CalendarMessage calendar) =>
        new TaskCommand { SetCalendar = calendar }.ToByteArray();

    public static byte[] EncodeDeleteCalendar(string name) =>
        new TaskCommand { DeleteCalendar = new DeleteCalendar { Name = name } }.ToByteArray();

    /// <summary>The result has no ResultCode. Its code is the number of granted claims.</summary>
    public static byte[] EncodeClaims(OwnerSession session, long nowMs, IEnumerable<ClaimRun> claims)
    {
        var command = new ClaimRuns { Session = SessionMessage.Of(session), NowMs = nowMs };
        command.Claims.AddRange(claims);
        return EncodeClaims(command);
    }

    /// <inheritdoc cref="EncodeClaims(OwnerSession, long, IEnumerable{ClaimRun})"/>
    public static byte[] EncodeClaims(ClaimRuns command) => new TaskCommand { Claim = command }.ToByteArray();

    /// <summary>
    /// The result has no ResultCode. Its code is the number of recorded attempts. The other attempts were outdated.
    /// </summary>
    public static byte[] EncodeFinish(OwnerSession session, IEnumerable<FinishAttempt> attempts)
    {
        var command = new FinishAttempts { Session = SessionMessage.Of(session) };
        command.Attempts.AddRange(attempts);
        return EncodeFinish(command);
    }

    /// <inheritdoc cref="EncodeFinish(OwnerSession, IEnumerable{FinishAttempt})"/>
    public static byte[] EncodeFinish(FinishAttempts command) => new TaskCommand { Finish = command }.ToByteArray();

    /// <summary>The answer is read by <see cref="DecodeImported"/>.</summary>
    public static byte[] EncodeRestore(Restore restore) => new TaskCommand { Restore = restore }.ToByteArray();

    /// <summary>A <see cref="ResultCode"/> for each item of an import, in order.</summary>
    /// <exception cref="InvalidDataException">The bytes are no ImportTasksResult.</exception>
    public static IReadOnlyList<int> DecodeImported(ReadOnlySpan<byte> encoded)
    {
        try
        {
            return ImportTasksResult.Parser.ParseFrom(encoded).Codes;
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new InvalidDataException($"No ImportTasksResult: {exception.Message}", exception);
        }
    }

    public static byte[] EncodeReport(ReportRun report) => new TaskCommand { Report = report }.ToByteArray();

    public static byte[] EncodeRetry(RetryRun retry) => new TaskCommand { Retry = retry }.ToByteArray();

    public static byte[] EncodeWatch(WatchDebts watch) => new TaskCommand { Watch = watch }.ToByteArray();

    public static byte[] EncodeDismiss(DismissRun dismiss) => new TaskCommand { Dismiss = dismiss }.ToByteArray();

    public static byte[] EncodeRemind(RemindIncidents remind) => new TaskCommand { Remind = remind }.ToByteArray();

    /// <summary>Changes nothing, in any version. It shows whether the cluster takes ordinary writes.</summary>
    public static byte[] EncodeProbe() => new TaskCommand { Import = new() }.ToByteArray();

    public static byte[] EncodeCancel(CancelRun cancel) => new TaskCommand { Cancel = cancel }.ToByteArray();

    public static byte[] EncodeIncident(ReportIncident report) =>
        new TaskCommand { Incident = report }.ToByteArray();

    public static byte[] EncodeAlert(RecordAlert alert) => new TaskCommand { Alert = alert }.ToByteArray();

    /// <param name="version">The cluster version from now on, unless the cluster has a later one.</param>
    /// <param name="nowMs">The time of a cluster's first raise is taken for its beginning. 0 means none.</param>
    public static byte[] EncodeRaise(ClusterVersion version, long nowMs = 0) =>
        new TaskCommand { Raise = new RaiseVersion { Version = (uint)version, NowMs = nowMs } }.ToByteArray();

    public static byte[] EncodeRenew(RenewSession renewal) => new TaskCommand { Renew = renewal }.ToByteArray();

    /// <param name="session">The session as it was read from the state.</param>
    public static byte[] EncodeEnd(LiveSession session) => new TaskCommand
    {
        End = new EndSession { Session = session.LastRenewal.Session, Proposed = session.LastRenewal.Proposed },
    }.ToByteArray();

    /// <summary>Takes the shards away from a node, for this number of renewals.</summary>
    public static byte[] EncodeDrain(NodeId node, int renewals) =>
        new TaskCommand { Drain = new DrainSession { NodeId = node.Value, Renewals = renewals } }.ToByteArray();
}
