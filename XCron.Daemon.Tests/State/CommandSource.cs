using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

/// <summary>
/// Random commands from a seed, most of them such as a scheduler would propose for the state as it is, the others
/// stale, early, of the wrong session or nonsense.
/// </summary>
internal sealed class CommandSource(int seed, ITaskReader reader)
{
    private static readonly OwnerSession[] Sessions =
    [
        new(new NodeId(1), 11), new(new NodeId(1), 12), new(new NodeId(2), 21), new(new NodeId(3), 31),
    ];

    private readonly Random _random = new(seed);
    private readonly List<long> _ids = [];
    private long _lastCreated;
    private long _lastImported;
    private long _nowMs = 1_000_000;

    public byte[] Next()
    {
        // As the time is before 2020, creates get the ids 1, 2, 3.
        while (reader.Find(new TaskId(_lastCreated + 1)) is not null)
            _ids.Add(++_lastCreated);

        // Now and then the clock of whoever proposes is behind.
        _nowMs += _random.Next(0, 400);
        return _random.Next(100) switch
        {
            < 11 => Create(),
            < 12 => _random.Next(3) == 0 ? Queue() : Import(),
            < 15 => Delete(),
            < 53 => Claims(),
            < 83 => Finish(),
            < 86 => _random.Next(3) == 0 ? TaskCommands.EncodePause(default, AnyName()) : Pause(),
            < 90 => Resume(),
            < 93 => Run(),
            < 97 => Update(),
            < 98 => Alert(),
            _ => ChangeSessions(),
        };
    }

    /// <summary>A node reports how it is, or an address was told.</summary>
    private byte[] Alert()
    {
        if (_random.Next(2) == 0)
        {
            return TaskCommands.EncodeIncident(new ReportIncident
            {
                Kind = (IncidentKind)_random.Next(3, 6),
                NodeId = (ulong)_random.Next(1, 4),
                Over = _random.Next(2) == 0,
                NowMs = _nowMs,
            });
        }

        var record = new RecordAlert
        {
            Address = (ulong)_random.Next(1, 4),
            Told = Math.Max(0, reader.Alerts.News - _random.Next(3)),
            SentMs = _nowMs,
            Error = _random.Next(4) == 0 ? "refused" : "",
        };
        record.Configured.AddRange(Enumerable.Range(1, _random.Next(1, 4)).Select(static hash => (ulong)hash));
        return TaskCommands.EncodeAlert(record);
    }

    private byte[] Create()
    {
        var tasks = new CreateTask[_random.Next(4) == 0 ? _random.Next(1, 30) : 1];
        for (var i = 0; i < tasks.Length; i++)
        {
            tasks[i] = new CreateTask
            {
                CreateTimeMs = _nowMs,
                FirstDueMs = _random.Next(40) == 0 ? 0 : _nowMs + _random.Next(2000),
                MostDelayMs = AnyDelayMs(),
                Definition = ByteString.CopyFrom(
                    Definition(_random.Next(8) == 0 ? TaskType.OneShot : TaskType.Periodic)),
            };
        }

        return StateFixture.CreateCommand(tasks);
    }

    /// <summary>Some of its tasks have open runs, of which a few contradict themselves.</summary>
    private byte[] Import()
    {
        var id = _random.Next(10) == 0 && _ids.Count > 0 ? AnyId() : ++_lastImported * 4_194_301;
        _ids.Add(id);
        var task = new ImportTask
        {
            TaskId = id,
            CreateTimeMs = _nowMs,
            Definition = ByteString.CopyFrom(Definition(TaskType.Periodic)),
            NextDueMs = _random.Next(4) == 0 ? 0 : _nowMs + _random.Next(2000),
            QueuedDueMs = _random.Next(4) == 0 ? _nowMs - _random.Next(2000) : 0,
            Paused = _random.Next(8) == 0,
            RunSequence = _random.Next(6),
            RunsByHand = _random.Next(3),
        };
        for (var sequence = task.RunSequence; sequence > 0 && _random.Next(3) != 0; sequence--)
        {
            task.OpenRuns.Add(new ImportRun
            {
                Sequence = sequence,
                ScheduledMs = _nowMs - 20_000 + (sequence * 1000),
                Attempt = _random.Next(1, 4),
                Failures = _random.Next(2),
                RetryAtMs = _random.Next(2) == 0 ? 0 : _nowMs + _random.Next(500),
                ByHand = _random.Next(10) == 0,
            });
        }

        task.RunCount = task.RunSequence - task.OpenRuns.Count;
        return StateFixture.EncodeImport([task]);
    }

    private byte[] Definition(TaskType type) => StateFixture.Definition(
        type,
        _random.Next(2) == 0 ? "" : AnyName(),
        $"http://target/{_random.Next(2)}/{new string('x', _random.Next(200))}",
        (Overlap)_random.Next(3),
        _random.Next(20) == 0,
        _random.Next(4),
        _random.Next(2) == 0 ? "" : $"{{\"amount\":{_random.Next(3)}}}",
        _random.Next(5) == 0 ? AnyQueue() : "");

    /// <summary>Three queues that come and go; tasks name them whether they are there or not.</summary>
    private byte[] Queue()
    {
        if (_random.Next(6) == 0)
            return TaskCommands.EncodeDeleteQueue(AnyQueue());
        var queue = new SetQueue { Name = AnyQueue() };
        if (_random.Next(2) == 0)
            queue.MaxConcurrent = _random.Next(4);
        if (_random.Next(2) == 0)
            queue.Paused = _random.Next(4) == 0;
        return TaskCommands.EncodeQueue(queue);
    }

    private string AnyQueue() => $"queue-{_random.Next(3)}";

    private string AnyName() => $"name-{_random.Next(60)}";

    private long AnyDelayMs() => _random.Next(3) == 0 ? _random.Next(300) : 0;

    private byte[] Delete() => _random.Next(2) == 0 || _ids.Count == 0
        ? TaskCommands.EncodeDelete(AnyName())
        : TaskCommands.EncodeDelete(new TaskId(AnyId()));

    private byte[] Pause() => TaskCommands.EncodePause(new TaskId(_ids.Count == 0 ? 1 : AnyId()), null);

    /// <summary>A paused task, where one is met.</summary>
    private byte[] Resume()
    {
        TaskRecord? record = null;
        for (var looks = 0; looks < 40 && _ids.Count > 0 && record is not { Phase: TaskPhase.Paused }; looks++)
            record = reader.Find(new TaskId(AnyId()));
        var replacesDue = _random.Next(2) == 0;
        return TaskCommands.EncodeResume(new ResumeTask
        {
            TaskId = record?.Id.Value ?? 1,
            Revision = (record?.Revision ?? 1) - (_random.Next(20) == 0 ? 1 : 0),
            ReplacesDue = replacesDue,
            NextDueMs = replacesDue && _random.Next(5) != 0 ? _nowMs + _random.Next(-50, 900) : 0,
            NextDelayMs = replacesDue ? AnyDelayMs() : 0,
            Missed = replacesDue ? _random.Next(4) : 0,
            ExpireAtMs = _nowMs + _random.Next(500),
            NowMs = _nowMs,
        });
    }

    /// <summary>Now, or of a past time, or once more.</summary>
    private byte[] Run()
    {
        var id = new TaskId(_ids.Count == 0 ? 1 : AnyId());
        return _random.Next(4) switch
        {
            0 => TaskCommands.EncodeRun(id, null, _nowMs, _nowMs - _random.Next(-1, 5000)),
            1 => TaskCommands.EncodeRun(id, null, _nowMs, again: RunId.Format(id, AnyEndedRun(id))),
            _ => TaskCommands.EncodeRun(id, null, _nowMs),
        };
    }

    private long AnyEndedRun(TaskId id) => reader.Find(id)?.History?.ToList() is { Count: > 0 } runs
        ? runs[_random.Next(runs.Count)].Sequence
        : 1;

    private byte[] Update()
    {
        var record = _ids.Count == 0 ? null : reader.Find(new TaskId(AnyId()));
        var replacesDue = _random.Next(2) == 0;
        var type = record is null ? TaskType.Periodic : record.Definition.Type;
        return TaskCommands.EncodeUpdate(new UpdateTask
        {
            TaskId = record?.Id.Value ?? 1,
            Revision = (record?.Revision ?? 1) - (_random.Next(20) == 0 ? 1 : 0),
            Definition = ByteString.CopyFrom(Definition(_random.Next(20) == 0 ? TaskType.OneShot : type)),
            ReplacesDue = replacesDue,
            NextDueMs = replacesDue ? _nowMs + _random.Next(1, 900) : 0,
            NextDelayMs = replacesDue ? AnyDelayMs() : 0,
            DropsQueued = _random.Next(2) == 0,
        });
    }

    private byte[] Claims()
    {
        // A session claims for its own shards; take the owner of one of the tasks, so that many claims fit.
        var claims = new List<ClaimRun>();
        var session = AnySession();
        for (var i = _random.Next(1, 30); i > 0 && _ids.Count > 0; i--)
        {
            if (reader.Find(new TaskId(AnyId())) is not { } record)
                continue;
            if (claims.Count == 0 && _random.Next(20) != 0)
                session = reader.Ownership.Of(record);
            if (session != reader.Ownership.Of(record) && _random.Next(10) != 0)
                continue;
            claims.Add(ClaimFor(record, session));
        }

        return TaskCommands.EncodeClaims(session, _random.Next(30) == 0 ? _nowMs - 1500 : _nowMs, claims);
    }

    private ClaimRun ClaimFor(TaskRecord record, OwnerSession session)
    {
        var scheduledMs = _random.Next(4) == 0 ? Math.Max(record.NextDueMs, _nowMs) : record.NextDueMs;
        return new ClaimRun
        {
            TaskId = record.Id.Value,
            Revision = record.Revision - (_random.Next(20) == 0 ? 1 : 0),
            Action = _random.Next(8) == 0 ? (ClaimAction)_random.Next(1, 11) : FittingAction(record, session),
            ScheduledMs = scheduledMs,
            NextDueMs = _random.Next(6) == 0 ? 0 : scheduledMs + _random.Next(-2, 800),
            Missed = _random.Next(3) == 0 ? _random.Next(5) : 0,
            NextDelayMs = AnyDelayMs(),
            DelayMs = _random.Next(5) == 0 ? _random.Next(200) : 0,
            RunSequence = AnyOpenRun(record),
            Reason = (SkipReason)_random.Next(5),
            ExpireAtMs = _nowMs + _random.Next(500),
        };
    }

    private ClaimAction FittingAction(TaskRecord record, OwnerSession session) => record switch
    {
        { Run: null, ExpireAtMs: not 0 } => ClaimAction.Sweep,
        { Run: null, QueuedDueMs: not 0 } =>
            _random.Next(6) == 0 ? ClaimAction.SkipQueued : ClaimAction.StartQueued,
        { Run: null } => _random.Next(6) == 0 ? ClaimAction.SkipDue : ClaimAction.Start,
        { Run.IsUnderWay: false } => _random.Next(2) == 0 ? ClaimAction.Retry : ClaimAction.Start,
        _ when record.Run.ClaimedBy != session =>
            ClaimRules.MaySendAgain(record, record.Run) ? ClaimAction.Reclaim : ClaimAction.GiveUp,
        _ => record.Definition.Overlap == Overlap.Allow
            ? ClaimAction.StartBeside
            : ClaimAction.Queue,
    };

    private long AnyOpenRun(TaskRecord record) => record.Runs.IsEmpty || _random.Next(3) == 0
        ? 0
        : record.Runs[_random.Next(record.Runs.Count)].Sequence;

    private byte[] Finish()
    {
        var attempts = new List<FinishAttempt>();
        var session = AnySession();
        for (var i = _random.Next(1, 30); i > 0 && _ids.Count > 0; i--)
        {
            if (reader.Find(new TaskId(AnyId())) is not { Runs: { IsEmpty: false } runs } record)
                continue;
            var run = runs[_random.Next(runs.Count)];
            if (attempts.Count == 0 && _random.Next(20) != 0)
                session = run.ClaimedBy;
            if (session != run.ClaimedBy && _random.Next(10) != 0)
                continue;
            attempts.Add(new FinishAttempt
            {
                TaskId = record.Id.Value,
                RunSequence = run.Sequence,
                Attempt = run.Attempt - (_random.Next(20) == 0 ? 1 : 0),
                Outcome = _random.Next(25) == 0 ? AttemptOutcome.Skipped
                    : run.IsUnsent && _random.Next(2) == 0 ? AttemptOutcome.Sending
                    : _random.Next(2) == 0 ? AttemptOutcome.Succeeded : AttemptOutcome.Failed,
                HttpStatus = 200 + _random.Next(300),
                Error = _random.Next(2) == 0 ? "" : "no route to host ü",
                StartMs = _nowMs - 5,
                EndMs = _nowMs,
                RetryAtMs = _random.Next(2) == 0 ? 0 : _nowMs + _random.Next(900),
                Pause = _random.Next(12) == 0,
                ExpireAtMs = _nowMs + _random.Next(500),
                NextDueMs = _random.Next(3) == 0 ? 0 : _nowMs + _random.Next(-500, 500),
            });
        }

        return TaskCommands.EncodeFinish(session, attempts);
    }

    private byte[] ChangeSessions()
    {
        var session = AnySession();
        if (session.IsNone || _random.Next(5) == 0)
            return TaskCommands.EncodeDrain(session.Node, _random.Next(4));
        if (reader.Ownership.Find(session.Node) is { } live && _random.Next(3) == 0)
            return TaskCommands.EncodeEnd(live);

        var renewal = Tests.State.Sessions.Of(session, _nowMs);
        renewal.Draining = _random.Next(6) == 0;
        renewal.Unfit = _random.Next(6) == 0;
        renewal.SlowestMs = _random.Next(4) == 0 ? _random.Next(3000) : 1;
        return TaskCommands.EncodeRenew(renewal);
    }

    /// <summary>One of the latest more often than others, so that tasks have a life.</summary>
    private long AnyId() => _ids[_random.Next(Math.Max(0, _ids.Count - 80), _ids.Count)];

    private OwnerSession AnySession() => Sessions[_random.Next(Sessions.Length)];
}
