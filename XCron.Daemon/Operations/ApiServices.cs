using XCron.Daemon.Contract;
using XCron.Daemon.Diagnostics;
using XCron.Daemon.Http;
using XCron.Daemon.Operations.Runs;
using XCron.Daemon.Overview;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations;

/// <summary>The services that the API uses. Set when the application starts.</summary>
internal sealed record ApiServices
{
    public const int DefaultMaxRequestBytes = 256 * 1024;

    public required IReplica Replica { get; init; }

    public required ITaskReader Tasks { get; init; }

    public required IClusterView Cluster { get; init; }

    /// <summary>The recent runs in the cluster.</summary>
    public required IRecentRuns Runs { get; init; }

    /// <summary>The future runs in the cluster.</summary>
    public required ComingRuns Coming { get; init; }

    /// <summary>
    /// The reason why xcron may not call a URL, or null. The result for a URL never changes while the process is
    /// running.
    /// </summary>
    public required Func<Uri, string?> RefuseTarget { get; init; }

    /// <summary>The API keys. If there are none, the API is open.</summary>
    public ApiKeys Keys { get; init; } = ApiKeys.Off;

    /// <summary>Null unless these services are limited to a prefix.</summary>
    public PrefixGuard? Guard { get; init; }

    /// <summary>The audit log, or null.</summary>
    public AuditTrail? Audit { get; init; }

    public required TimeProvider Time { get; init; }

    /// <summary>Completes when this node has compared its clock and its version with those of the others.</summary>
    public Task TimeSettled { get; init; } = Task.CompletedTask;

    /// <summary>How long a call waits for <see cref="TimeSettled"/>.</summary>
    public TimeSpan RequestTimeout { get; init; }

    /// <summary>Told of every exception that ended a request, with the request's uuid. Must not throw.</summary>
    public required Action<Guid, string, Exception> ReportDefect { get; init; }

    /// <summary>Told of each warning about a task, when the task gets it.</summary>
    public Action<TaskId, string> ReportWarning { get; init; } = static (_, _) => { };

    /// <summary>Called when the log has not taken the report of a worker, whose silence then proves nothing.</summary>
    public Action NoteOutage { get; init; } = static () => { };

    /// <summary>Changes the members of the cluster: the action, and the "host:port" of the member.</summary>
    public Func<MemberAction, string, CancellationToken, Task<MemberOutcome>> ChangeMembers { get; init; } =
        static (_, _, _) => Task.FromResult<MemberOutcome>(new MemberOutcome.NoLeader());

    /// <summary>Raises the cluster version, or says which members prevent that.</summary>
    public Func<CancellationToken, Task<MemberOutcome>> RaiseVersion { get; init; } =
        static _ => Task.FromResult<MemberOutcome>(new MemberOutcome.Done());

    /// <summary>Waits until no node can start an attempt of a deleted task any more.</summary>
    public Func<CancellationToken, Task> AwaitRecalls { get; init; } = static _ => Task.CompletedTask;

    /// <summary>
    /// The error if tasks could not grow once they have this many more bytes, or null. A call that makes them grow uses
    /// a <see cref="MemoryReservation"/>.
    /// </summary>
    public Func<long, ApiError?> RefuseGrowth { get; init; } = static _ => null;

    public ReservedMemory Reserved { get; init; } = new();

    /// <summary>The memory of tasks from which <see cref="RefuseGrowth"/> returns an error.</summary>
    public Func<long> MaxTaskBytes { get; init; } = static () => long.MaxValue;

    /// <summary>How many bytes of a worker's message there is memory for now.</summary>
    public Func<int> MaxMessageBytes { get; init; } = static () => ReportRules.MaxMessageBytes;

    /// <summary>Sends a callback once, with the same rules as for tasks.</summary>
    public Func<TaskDefinition, CancellationToken, Task<CallbackTest>> TestCallback { get; init; } =
        static (_, _) => Task.FromResult(new CallbackTest(false, 0, "this node does not send", TimeSpan.Zero, ""));

    /// <summary>The alert addresses in the order of the configuration.</summary>
    public IReadOnlyList<AlertTarget> AlertTargets { get; init; } = [];

    /// <summary>
    /// Sends a test message to the address at this position. Returns null if there were too many tests.
    /// </summary>
    public Func<int, CancellationToken, Task<CallbackTest?>> TestAlert { get; init; } =
        static (_, _) => Task.FromResult<CallbackTest?>(null);

    /// <summary>The current rates, or null if they are not known yet.</summary>
    public Func<RateFigures?> Rates { get; init; } = static () => null;

    /// <summary>Called for every response with the path, or "other" for unknown paths, and the code.</summary>
    public Action<string, int> RequestFinished { get; init; } = static (_, _) => { };

    /// <summary>The time zone of periodic tasks without a timezone: default_timezone, or that of the machine.</summary>
    public required string DefaultTimezone { get; init; }

    /// <summary>The product's version, as shown by stats.</summary>
    public required string Version { get; init; }

    /// <summary>How long a finished task can be queried.</summary>
    public TimeSpan CompletedRetention { get; init; } = TimeSpan.FromHours(24);

    /// <summary>The size of the largest body in bytes (max_request_bytes).</summary>
    public int MaxRequestBytes { get; init; } = DefaultMaxRequestBytes;

    /// <summary>Whether a response may mention this task, to which another task or a calendar refers.</summary>
    public bool Shows(TaskId task) => Guard is null || Tasks.Find(task) is not null;
}
