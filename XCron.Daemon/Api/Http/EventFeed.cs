using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Threading.Channels;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Feeds GET /xcron/events. It collects changes of the state, and sends them to all readers twice a second. Readers
/// without a filter get the same bytes. It collects nothing while there are no readers. A reader that is too slow
/// misses events and gets a reset, which is an event that asks it to load its data again. Thread-safe.
/// </summary>
internal sealed class EventFeed(
    StateAccess state, IClusterView clusterView, ApiSettings settings, ApiKeys keys, Func<StatsResponse> readStats,
    Action<Exception> reportDefect) : IStateObserver
{
    /// <summary>For each API key, so that no key can take the streams of the others.</summary>
    public const int MaxReaders = 300;

    /// <summary>How many messages can wait for a reader. This is about 10 seconds.</summary>
    private const int MaxWaiting = 20;

    /// <summary>
    /// The highest number of runs and of tasks in a message. If there are more, it has the newest runs and the first
    /// tasks, and ends with a reset.
    /// </summary>
    private const int MaxPerMessage = 25;

    /// <summary>How many of each are collected for a message before the filters of the readers are applied.</summary>
    private const int MaxGathered = 1000;

    private const int MaxGatheredBytes = 8 << 20;

    private const int InitialBytes = 4096;

    private static readonly TimeSpan Iteration = TimeSpan.FromMilliseconds(500);
    private static readonly byte[] Reset = ResetWith(waitSeconds: 0);
    private static readonly byte[] Alive = "event: alive\ndata: {}\n\n"u8.ToArray();

    private readonly RunPresenter _runPresenter = new(state, clusterView, settings);
    private readonly Lock _lock = new();

    // The following fields are guarded by the lock.
    private readonly List<Reader> _readers = [];
    private Dictionary<TaskId, TaskRecord?> _tasks = [];
    private Queue<(TaskRecord Before, FinishedRun Run)> _ended = [];
    private HashSet<(TaskId Task, NamePrefix Prefix)> _releasedNames = [];
    private long _gatheredBytes;
    private bool _hasNewReader;
    private Task _turning = Task.CompletedTask;
    private bool _isStopped;

    // Written under the lock, and read by the applier without it. The applier can thus miss a change while the first
    // stream is being opened. That does no harm, because the stream has not begun yet.
    private volatile bool _hasReaders;

    // The distinct prefixes of the readers. Written and read like _hasReaders.
    private volatile NamePrefix[] _prefixes = [];

    public TimeProvider Time => state.Time;

    public ApiKeys Keys => keys;

    /// <summary>Adds a reader. Null if its key has too many, or if this node is stopping.</summary>
    /// <param name="filter">Selects the tasks, or null for all.</param>
    /// <param name="prefix">The prefix of the reader's key, or null.</param>
    /// <param name="key">Identifies the reader's key. Null if the API has no keys.</param>
    public ChannelReader<ReadOnlyMemory<byte>>? TryOpen(
        TaskFilter? filter = null, NamePrefix? prefix = null, string? key = null)
    {
        lock (_lock)
        {
            if (_isStopped || _readers.Count(reader => reader.Key == key) == MaxReaders)
                return null;
            var reader = new Reader(Channel.CreateBounded<ReadOnlyMemory<byte>>(MaxWaiting), filter, prefix, key);
            _readers.Add(reader);
            NotePrefixes();
            _hasNewReader = true;
            if (!_hasReaders)
                _turning = RunOnceAsync(_turning);
            _hasReaders = true;
            return reader.Messages.Reader;
        }
    }

    public void Close(ChannelReader<ReadOnlyMemory<byte>> reader)
    {
        lock (_lock)
        {
            _readers.RemoveAll(known => known.Messages.Reader == reader);
            NotePrefixes();
            _hasReaders = _readers.Count > 0;
        }
    }

    /// <summary>Ends all streams and rejects new ones. The returned task completes soon.</summary>
    public Task StopAsync()
    {
        lock (_lock)
        {
            _isStopped = true;
        }

        EndStreams();
        return _turning;
    }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        if (!_hasReaders)
            return;
        lock (_lock)
        {
            if ((_tasks.Count < MaxGathered || _tasks.ContainsKey(id)) && TryCountBytes(record))
                _tasks[id] = record;
        }
    }

    /// <summary>
    /// Notes which prefixes cover the old name of a task that is deleted or renamed. The change itself no longer has
    /// that name, but the readers with such a prefix must learn of it.
    /// </summary>
    public void NameReleased(TaskId id, ReadOnlySpan<byte> name)
    {
        if (!_hasReaders || _prefixes.Length == 0)
            return;
        lock (_lock)
        {
            foreach (var prefix in _prefixes)
            {
                if (prefix.Covers(name) && (_tasks.Count < MaxGathered || _tasks.ContainsKey(id)))
                    _releasedNames.Add((id, prefix));
            }
        }
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        if (!_hasReaders)
            return;
        lock (_lock)
        {
            if (_ended.Count == MaxGathered)
                _gatheredBytes -= _ended.Dequeue().Before.EstimateBytes();
            if (TryCountBytes(before))
                _ended.Enqueue((before, run));
        }
    }

    public void StateReplaced()
    {
        lock (_lock)
        {
            foreach (var reader in _readers)
                reader.Send(Reset);
        }
    }

    private void NotePrefixes() =>
        _prefixes = [.. _readers.Select(static reader => reader.Prefix).OfType<NamePrefix>().Distinct()];

    /// <summary>
    /// Counts the record's bytes even if they exceed the limit, so that the iteration ends with a reset.
    /// </summary>
    private bool TryCountBytes(TaskRecord? record)
    {
        _gatheredBytes += record?.EstimateBytes() ?? 0;
        return _gatheredBytes <= MaxGatheredBytes;
    }

    /// <summary>
    /// Runs as long as there are readers. It first waits until the loop of earlier readers has ended.
    /// </summary>
    private async Task RunOnceAsync(Task earlierLoop)
    {
        // The caller holds the lock, so the loop must not continue on its stack.
        await earlierLoop.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var lastSummary = "";
            for (var iteration = 0L; TakeChanges() is { } changes; iteration++)
            {
                var common = new ArrayBufferWriter<byte>(InitialBytes);
                var cluster = clusterView.Read();
                var summary = SummaryOf(cluster);
                var hasClusterChanged = summary != lastSummary;
                lastSummary = summary;
                if (hasClusterChanged || changes.HasNewReader)
                {
                    cluster = await clusterView.AskAsync(CancellationToken.None);
                    Write(common, "cluster", ClusterOperation.ResponseOf(cluster));
                }

                // Once a second, each reader gets an event that shows that the stream is alive. It is "stats", or
                // "alive" for a key with a prefix, which may not see the stats.
                var isHeartbeatDue = iteration % 2 == 0;
                if (isHeartbeatDue)
                    Write(common, "stats", readStats());
                SendEach(changes, common.WrittenSpan, isHeartbeatDue ? Alive : []);
                await Task.Delay(Iteration, state.Time);
            }
        }
        catch (Exception exception)
        {
            reportDefect(exception);
            EndStreams();
        }
    }

    /// <summary>The changes since the last call. Null if there are no readers any more.</summary>
    private Changes? TakeChanges()
    {
        lock (_lock)
        {
            if (_isStopped || _readers.Count == 0)
                return null;
            var isCut = _gatheredBytes > MaxGatheredBytes || Math.Max(_ended.Count, _tasks.Count) == MaxGathered;
            var changes = new Changes(_tasks, _ended, _releasedNames, [.. _readers], _hasNewReader, isCut);
            _tasks = [];
            _ended = [];
            _releasedNames = [];
            _gatheredBytes = 0;
            _hasNewReader = false;
            return changes;
        }
    }

    /// <summary>Readers with the same prefix and without a filter get the same bytes.</summary>
    /// <param name="changes">The changes of this iteration.</param>
    /// <param name="common">The events about the whole cluster.</param>
    /// <param name="alive">What readers with a prefix get instead of the common events.</param>
    private void SendEach(Changes changes, ReadOnlySpan<byte> common, ReadOnlySpan<byte> alive)
    {
        foreach (var team in changes.Readers.GroupBy(static reader => reader.Prefix))
        {
            var visible = team.Key is { } prefix ? changes.Within(prefix) : changes;
            var ending = team.Key is null ? common : alive;
            ReadOnlyMemory<byte>? toAll = null;
            foreach (var reader in team)
            {
                if (reader.Filter is null)
                    toAll ??= Encode(visible, filter: null, ending);
                var message = reader.Filter is null ? toAll!.Value : Encode(visible, reader.Filter, ending);
                if (!message.IsEmpty)
                    reader.Send(message);
            }
        }
    }

    /// <summary>One message: the events of the changes, then the ending, and last a reset if any are missing.</summary>
    private ReadOnlyMemory<byte> Encode(Changes changes, TaskFilter? filter, ReadOnlySpan<byte> ending)
    {
        // The reader must load its data again anyway, so single events are left out.
        if (changes.IsCut && filter is null)
            return (byte[])[.. ending, .. BusyReset(changes)];

        var message = new ArrayBufferWriter<byte>(InitialBytes);
        var runs = changes.Ended.Where(ended => IsWanted(ended.Before)).ToList();
        foreach (var (before, run) in runs.TakeLast(MaxPerMessage))
            Write(message, "run", _runPresenter.Of(TaskRun.Of(before, run)));

        // A deleted task has no data that could be filtered.
        var tasks = changes.Tasks.Where(task => task.Value is null || IsWanted(task.Value)).ToList();
        foreach (var task in tasks.Take(MaxPerMessage))
        {
            if (task.Value is { } record)
            {
                foreach (var run in record.Runs)
                    Write(message, "run", _runPresenter.Of(TaskRun.Of(record, run)));
            }

            Write(message, "task", EventOf(task.Key, task.Value));
        }

        message.Write(ending);
        if (Math.Max(runs.Count, tasks.Count) > MaxPerMessage || changes.IsCut)
            message.Write(changes.IsCut ? BusyReset(changes) : Reset);
        return message.WrittenMemory;

        // Filters by the newest state of the task, even for an ended run.
        bool IsWanted(TaskRecord record) =>
            filter is null || filter.Matches(changes.Tasks.GetValueOrDefault(record.Id) ?? record);
    }

    /// <summary>Tells readers how long to wait between loads. With more readers, each waits longer.</summary>
    private static byte[] BusyReset(Changes changes)
    {
        const int SecondsPerReader = 3;
        const int MaxSeconds = 15;
        return ResetWith(Math.Min(MaxSeconds, SecondsPerReader * changes.Readers.Length));
    }

    private static byte[] ResetWith(int waitSeconds)
    {
        var message = new ArrayBufferWriter<byte>();
        Write(message, "reset", new ResetEvent { Wait = waitSeconds });
        return message.WrittenSpan.ToArray();
    }

    /// <summary>A text that changes whenever readers need a new cluster event.</summary>
    private static string SummaryOf(ClusterStats cluster) =>
        $"{cluster.Leader} {cluster.CanLose} {cluster.BrokenLinks.Count} " + string.Join(
            ' ',
            from member in cluster.Members
            let shown = member.Shown
            select $"{shown.Id} {shown.Host} {shown.Role} {shown.Up} {shown.Drained} {shown.NotReady is null} "
                + $"{shown.SettingsDiffer?.Count()}");

    private static void Write(ArrayBufferWriter<byte> message, string name, object data)
    {
        Encoding.ASCII.GetBytes($"event: {name}\ndata: ", message);
        using (var json = new Utf8JsonWriter(message, ResponseJson.WriterOptions))
            ResponseJson.Write(json, data);
        message.Write("\n\n"u8);
    }

    private TaskEvent EventOf(TaskId id, TaskRecord? record) => new()
    {
        TaskId = id.ToString(),
        Name = record is null ? null : ResponseValue.OrNull(record.Definition.Name),
        State = record is null ? null : TaskStates.Of(record, state.NowMs),
        NextRunTime = record is null ? null : Moment.OrNull(TaskStates.NextRunMs(record)),
    };

    private void EndStreams()
    {
        lock (_lock)
        {
            foreach (var reader in _readers)
                reader.Messages.Writer.TryComplete();
        }
    }

    /// <summary>
    /// What one iteration has collected. A null in Tasks is a deleted task. ReleasedNames has the tasks that had a name
    /// under a reader's prefix, and were deleted or renamed. IsCut means that a limit was reached, so changes may be
    /// missing.
    /// </summary>
    private sealed record Changes(
        Dictionary<TaskId, TaskRecord?> Tasks,
        Queue<(TaskRecord Before, FinishedRun Run)> Ended,
        HashSet<(TaskId Task, NamePrefix Prefix)> ReleasedNames,
        Reader[] Readers,
        bool HasNewReader,
        bool IsCut)
    {
        /// <summary>
        /// The changes that a key with a prefix sees. If "shop/pay" is renamed to "bank/pay", a key for "shop/" sees a
        /// deleted task.
        /// </summary>
        public Changes Within(NamePrefix prefix) => this with
        {
            Tasks = Tasks.Where(task => prefix.Covers(task.Value) || ReleasedNames.Contains((task.Key, prefix)))
                .ToDictionary(static task => task.Key, task => prefix.Covers(task.Value) ? task.Value : null),
            Ended = new(Ended.Where(ended => prefix.Covers(ended.Before))),
        };
    }

    private sealed record Reader(
        Channel<ReadOnlyMemory<byte>> Messages, TaskFilter? Filter, NamePrefix? Prefix, string? Key)
    {
        public void Send(ReadOnlyMemory<byte> message)
        {
            if (Messages.Writer.TryWrite(message))
                return;
            while (Messages.Reader.TryRead(out _))
            {
                // The reader has missed an event, so the waiting ones are useless too.
            }

            Messages.Writer.TryWrite(Reset);
        }
    }
}

/// <summary>
/// GET /xcron/events: sends changes as server-sent events until the client leaves or this node stops.
/// </summary>
internal sealed class EventsEndpoint(EventFeed feed, NamePrefix? prefix) : IStreamEndpoint
{
    private static readonly ApiError NoMore = new(
        ApiCode.Overloaded,
        NodeRefusals.TooManyReaders(EventFeed.MaxReaders));

    public static readonly FieldTable Parameters = new("", [.. TaskFilter.Fields]);

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query)
    {
        if (TaskFilter.Read(query, feed.Time, out var filter) is { } error)
            return error;
        var key = feed.Keys.Find(context.Request)?.Id;
        if (feed.TryOpen(context.Request.QueryString.HasValue ? filter : null, prefix, key) is not { } events)
            return NoMore;

        // If all connections are in use, a stream gives way to other calls. Its reader can connect again.
        var connection = context.Features.Get<IClientConnection>();
        connection?.BeginWait();
        try
        {
            await ResponseWriter.BeginEventsAsync(context, requestId);
            var writer = context.Response.BodyWriter;
            while (await events.WaitToReadAsync(context.RequestAborted))
            {
                while (events.TryRead(out var message))
                    writer.Write(message.Span);
                await writer.FlushAsync(context.RequestAborted);
            }
        }
        finally
        {
            connection?.EndWait();
            feed.Close(events);
        }

        return null;
    }
}
