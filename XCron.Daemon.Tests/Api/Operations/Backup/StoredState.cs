using System.Collections;
using System.Globalization;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>
/// What a backup must keep: every field of a snapshot that is not listed in <see cref="LeftOut"/>. The fields come
/// from the descriptors, so a new one is compared without a change here.
/// </summary>
internal sealed class StoredState
{
    private static readonly Dictionary<string, string> LeftOut = new()
    {
        ["SnapshotHeader.live"] = "the processes of the old cluster",
        ["SnapshotHeader.owners"] = "the processes of the old cluster",
        ["SnapshotHeader.drained"] = "the nodes of the old cluster",
        ["SnapshotHeader.rules"] = "the processes of the old cluster",
        ["SnapshotHeader.target_waits"] = "what the processes of the old cluster were waiting for",
        ["SnapshotHeader.version"] = "it follows from the members",
        ["SnapshotHeader.counters"] = "they count since a cluster was formed",
        ["SnapshotHeader.last_task_id"] = "new ids follow the clock and avoid existing tasks",
        ["SnapshotHeader.alerts"] = "what the old cluster has told its addresses",
        ["SnapshotHeader.dropped"] = "like the alerts, it says what the old cluster has reported",
        ["SnapshotHeader.journal"] = "the restore adds an entry; JournalTests compares the others",
        ["SnapshotHeader.journal_has_forgotten"] = "as the journal",
        ["SnapshotHeader.journal_gaps"] = "as the journal",
        ["SnapshotHeader.swept_due_ms"] = "a restored cluster does not know the tasks since the backup either",
        ["SnapshotHeader.repaired_times"] = "they protect a cluster from its own older backups",
        ["SnapshotHeader.start"] = "when this cluster began, and which losses were accepted for it",
        ["QueueMessage.waiting"] = "the owner reports it again within a second",
        ["TaskRecordMessage.revision"] = "it only orders the changes in one log",
        ["Session.node_id"] = "a run stays claimed, but by no process",
        ["Session.incarnation"] = "a run stays claimed, but by no process",
    };

    /// <summary>The fields of type bytes that hold a message.</summary>
    private static readonly Dictionary<string, MessageDescriptor> Encoded = new()
    {
        ["TaskRecordMessage.definition"] = TaskDefinition.Descriptor,
        ["TaskRecordMessage.earlier_runs"] = RunHistoryMessage.Descriptor,
    };

    private readonly HashSet<string> _seen = [];

    /// <summary>The fields that had no value in any state so far. A backup could lose them unnoticed.</summary>
    public IEnumerable<string> NeverSet =>
        FieldsOf(SnapshotHeader.Descriptor).Union(FieldsOf(TaskRecordMessage.Descriptor)).Except(_seen);

    /// <summary>The header and the tasks of a snapshot, without the fields that are left out.</summary>
    public async Task<List<IMessage>> OfAsync(SchedulerState state)
    {
        using var snapshot = new MemoryStream(await StateFixture.SnapshotOf(state));
        var header = SnapshotHeader.Parser.ParseDelimitedFrom(snapshot);
        List<IMessage> messages = [header];
        while (snapshot.Position < snapshot.Length)
            messages.Add(WithStoppedBackfill(TaskRecordMessage.Parser.ParseDelimitedFrom(snapshot), state));
        messages.ForEach(Visit);
        return messages;
    }

    /// <summary>A restore stops a backfill, and takes back its run unless that may have been sent.</summary>
    private static TaskRecordMessage WithStoppedBackfill(TaskRecordMessage task, SchedulerState state) =>
        task.Backfill is null
            ? task
            : SnapshotFormat.MessageOf(BackfillRules.Withdraw(
                BackfillRules.Stop(state.Find(new TaskId(task.TaskId))!, TaskWords.PausedByRestore)));

    private static string NameOf(FieldDescriptor field) => $"{field.ContainingType.Name}.{field.Name}";

    private static IEnumerable<string> FieldsOf(MessageDescriptor message) =>
        from field in message.Fields.InFieldNumberOrder()
        where !LeftOut.ContainsKey(NameOf(field))
        let inner = field.FieldType == FieldType.Message ? field.MessageType : Encoded.GetValueOrDefault(NameOf(field))
        from name in (inner is null ? [] : FieldsOf(inner)).Append(NameOf(field))
        select name;

    private static bool IsSet(object? value) => value switch
    {
        null or "" or ByteString { IsEmpty: true } or ICollection { Count: 0 } => false,
        ValueType number => Convert.ToDouble(number, CultureInfo.InvariantCulture) != 0,
        _ => true,
    };

    private void Visit(IMessage message)
    {
        // "No time is left to name" is no time, so a backup leaves it out. The watch finds it out again.
        if (message is LedgerMessage { NextOwedMs: UnixTime.LastDueMs } ledger)
            ledger.NextOwedMs = 0;
        foreach (var field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            var (name, value) = (NameOf(field), field.Accessor.GetValue(message));
            if (LeftOut.ContainsKey(name))
            {
                field.Accessor.Clear(message);
                continue;
            }

            if (IsSet(value))
                _seen.Add(name);
            if (Encoded.TryGetValue(name, out var descriptor))
                value = descriptor.Parser.ParseFrom((ByteString)value!);
            foreach (var inner in (value as IList ?? new[] { value }).OfType<IMessage>())
                Visit(inner);
        }
    }
}
