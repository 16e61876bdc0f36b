using System.Threading.Channels;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Records in the journal and the audit log that a node has joined or moved by itself. No call of the API is behind
/// such a change, so the leader that has admitted the node writes the entry. Thread-safe.
/// </summary>
/// <param name="tasks">The state, with the journal.</param>
/// <param name="time">The time of the cluster.</param>
/// <param name="audit">Null without [log] audit.</param>
internal sealed class ArrivalJournal(IRaftAccess raft, ITaskReader tasks, TimeProvider time, ILogger? audit)
{
    /// <summary>
    /// More than a cluster has members. An arrival that finds no room is logged, but not put in the journal.
    /// </summary>
    private const int MaxWaiting = 256;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly Channel<TaskCommand> _waiting = Channel.CreateBounded<TaskCommand>(MaxWaiting);

    /// <summary>Never blocks.</summary>
    public void Add(MemberArrival arrival)
    {
        // addPeer writes its own entry. A single node in a container has a new address after each start.
        var isAlone = raft.Membership.Members.Length == 1;
        if (arrival.Reason == AdmissionReason.Invited || (arrival.Reason == AdmissionReason.OwnAddress && isAlone))
            return;

        var note = NoteOf(arrival);
        audit?.NodeArrived(arrival.Id, arrival.Address, note);
        _waiting.Writer.TryWrite(new TaskCommand
        {
            Node = new() { Action = ChangeAction.Add, Host = arrival.Address },
            Author = new()
            {
                TimeMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
                // The time and the call identify an entry. There is no call, so the low 32 bits of the node's id stand
                // in for its number.
                Call = (long)(arrival.Id.Value & uint.MaxValue),
                By = $"node {arrival.Id}",
                Note = RunEnding.Cut(note, ApiLimits.MaxNoteCharacters),
            },
        });
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        // ReadAllAsync would go on in the thread pool, where a simulation cannot follow.
        while (true)
        {
            var command = await _waiting.Reader.ReadAsync(stopping);
            while (!await TryRecordAsync(command, stopping))
                await Task.Delay(RetryDelay, time, stopping);
        }
    }

    private static string NoteOf(MemberArrival arrival)
    {
        var change = arrival switch
        {
            { FormerAddress: { } former } => $"moved from {former}",
            _ when arrival.Replaced != NodeId.None => $"replaced node {arrival.Replaced}",
            _ => "joined",
        };
        return arrival.Reason == AdmissionReason.KnownAddress ? $"{change}; it answers at a known address" : change;
    }

    /// <summary>An earlier attempt may have worked although its outcome was unknown, so check first.</summary>
    private async Task<bool> TryRecordAsync(TaskCommand command, CancellationToken stopping)
    {
        if (!await raft.ReadBarrierAsync(stopping))
            return false;

        var author = command.Author;
        var isRecorded = tasks.Journal.Entries
            .Exists(entry => entry.Call == author.Call && entry.Decode().TimeMs == author.TimeMs);
        return isRecorded || await raft.ProposeAsync(command.ToByteArray()) is ProposeOutcome.Applied;
    }
}
