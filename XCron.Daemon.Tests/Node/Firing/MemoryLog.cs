using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>The real state machine behind a log of one: what is applied is applied at once.</summary>
internal sealed class MemoryLog(ClusterVersion version = ClusterVersions.Newest)
{
    private readonly SchedulerState _state = new(version: version);
    private readonly List<LogEntry> _entries = [];

    /// <summary>The version before the first command.</summary>
    public ClusterVersion FirstVersion => version;

    public ITaskReader Tasks => _state;

    public LogIndex Applied => new(_entries.Count);

    public IReadOnlyList<LogEntry> Entries => _entries;

    public void Observe(IStateObserver observer) => _state.Observe(observer);

    public ProposeOutcome.Applied Apply(ReadOnlyMemory<byte> command)
    {
        var results = new ApplyResult[1];
        var entry = new LogEntry(new LogIndex(_entries.Count + 1), new Term(1), EntryKind.Command, command.ToArray());
        _entries.Add(entry);
        _state.Apply([entry], results);
        return new ProposeOutcome.Applied(entry.Index, entry.Term, results[0]);
    }

    /// <summary>It alone is alive and owns everything.</summary>
    public void AssignAll(OwnerSession owner) => ApplyAll(Sessions.Only(_state.Ownership, owner));

    /// <summary>It owns everything; those that did are alive.</summary>
    public void GiveAllTo(OwnerSession owner) => ApplyAll(Sessions.GiveAllTo(_state.Ownership, owner));

    /// <summary>They are alive, and those that are share the shards.</summary>
    public void Share(params IEnumerable<OwnerSession> owners) =>
        ApplyAll(owners.Select(static owner => Sessions.Renew(owner)));

    private void ApplyAll(IEnumerable<byte[]> commands)
    {
        foreach (var command in commands.ToArray())
            Apply(command);
    }

    public TaskId Create(long id, long firstDueMs, TaskDefinition definition, long createTimeMs = 1)
    {
        Apply(StateFixture.PutCommand(id, definition.ToByteArray(), firstDueMs, createTimeMs));
        return new TaskId(id);
    }

    public void Delete(TaskId id) => Apply(TaskCommands.EncodeDelete(id));
}
