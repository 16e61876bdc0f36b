using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.History;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Cluster;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.History;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.History;

/// <summary>One process with a history. In entry n of its log, the task n ends a run.</summary>
internal sealed class HistoryNode
{
    public static readonly Guid Cluster = new(1, 2, 3, new byte[8]);
    public static readonly OwnerSession Self = new(new NodeId(1), 1);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ManualClock _clock;

    public HistoryNode(IHistoryStore store, ManualClock clock, HistoryOptions options, Guid? cluster = null)
    {
        _clock = clock;
        Writer = new(store, options, Self, () => cluster ?? Cluster, Interval, clock, NullLogger.Instance);
        Reader = new(Writer, Interval, clock);
        var dialer = new KnownPeers
        {
            Copy = (address, request) =>
                Peers[address[0] - '0']?.Copier.AnswerAsync(request, CancellationToken.None),
        };
        Copier = new(
            Writer, Reader, () => Peers.Select((_, index) => new Member(new NodeId((ulong)index + 2), $"{index}:1")),
            dialer, new PeerOptions(), clock);
    }

    public HistoryWriter Writer { get; }

    public HistoryReader Reader { get; }

    public HistoryCopier Copier { get; }

    /// <summary>Null stands for one that is down.</summary>
    public List<HistoryNode?> Peers { get; } = [];

    public string? Trouble => Writer.FindTrouble(Copier.IsCopying)?.Kind;

    public static IEnumerable<long> Numbers(int first, int last) =>
        Enumerable.Range(first, last - first + 1).Select(static number => (long)number);

    public void Apply(int first, int last, int term = 1, string message = "", int rowsInEntry = 1)
    {
        foreach (var number in Numbers(first, last))
        {
            var definition = new TaskDefinition { Type = TaskType.OneShot, Name = $"order/{number}", Url = "http://a" };
            var task = new TaskRecord
            {
                Id = new TaskId(number), CreateTimeMs = 1, DefinitionBytes = definition.ToByteArray(), Revision = 1,
                Phase = TaskPhase.Scheduled,
            };
            Writer.Recorder.CommandBegins(new LogEntry(new LogIndex(number), new Term(term), default), null);
            for (var run = 1; run <= rowsInEntry; run++)
            {
                Writer.Recorder.RunEnded(task, new FinishedRun
                {
                    Sequence = run, ScheduledMs = _clock.NowMs, EndMs = _clock.NowMs, Attempt = 1, Message = message,
                    Status = number % 10 == 0 ? RunStatus.Failed : RunStatus.Ok,
                });
            }

            Writer.Recorder.CommandEnded();
        }
    }

    public void Restore(int index, int term = 1) => Writer.Recorder.SnapshotRestored(new(index), new(term));

    public Task RunOnceAsync() => Writer.RunOnceAsync(CancellationToken.None);

    /// <summary>Applies ten entries in each turn.</summary>
    public async Task WorkAsync(int first, int last, long turnMs = 1)
    {
        for (; first <= last; first += 10)
        {
            _clock.Advance(turnMs);
            Apply(first, Math.Min(last, first + 9));
            await RunOnceAsync();
        }
    }

    /// <summary>All pages, oldest row first, and whether they say that nothing is missing.</summary>
    public async Task<(List<HistoryRow> Rows, bool IsWhole)> ReadAsync(HistoryQuery? query = null, int limit = 1000)
    {
        var (rows, isWhole) = (new List<HistoryRow>(), true);
        for (Position? next = Position.Last; next is { } until;)
        {
            var page = (await Reader.FindAsync((query ?? new()) with { Until = until }, limit, default))!;
            rows.InsertRange(0, Enumerable.Reverse(page.Rows));
            (next, isWhole) = (page.Next, isWhole && page is { Error: null, Newest.After.Term: 0 });
        }

        return (rows, isWhole);
    }

    public async Task ExpectAsync(IEnumerable<long> tasks, bool isWhole, string? trouble = null)
    {
        var read = await ReadAsync();
        using var _ = Assert.EnterMultipleScope();
        Assert.That(read.Rows.Select(static row => row.TaskId), Is.EqualTo(tasks));
        Assert.That((read.IsWhole, Trouble), Is.EqualTo((isWhole, trouble)));
    }
}
