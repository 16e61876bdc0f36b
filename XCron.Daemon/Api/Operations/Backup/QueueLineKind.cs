using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>A queue in a backup, with the fields of setQueue.</summary>
internal sealed class QueueLineKind : ILineKind
{
    private const string Name = BackupLines.QueueKey;

    private static readonly LineTable<QueueMessage> Queue = new LineTable<QueueMessage>($"{Name}.")
        .Text("name", FieldRefusals.OtherQueue(TaskQueue.Default), queue => queue.Name, TrySetName)
            .Required()
        .Integer(
            "max_concurrent", QueueLimits.MaxConcurrentLimit,
            queue => queue.MaxConcurrent, (queue, value) => queue.MaxConcurrent = value)
        .Number(
            "max_per_second", QueueLimits.MinPerSecondLimit, QueueLimits.MaxPerSecondLimit,
            queue => queue.MaxPerSecond, (queue, value) => queue.MaxPerSecond = value)
        .Flag("paused", queue => queue.Paused, (queue, value) => queue.Paused = value)
        .Time(
            "resume_time",
            queue => queue.Paused ? 0 : queue.RetriesFromMs, (queue, value) => queue.RetriesFromMs = value);

    private static readonly LineTable<RestoreItem> Line = new LineTable<RestoreItem>("")
        .Object(Name, Queue, item => item.Queue, (item, value) => item.Queue = value).Required();

    public string Key => Name;

    public string Plural => "queues";

    public FieldTable Fields => Line.Fields;

    public IEnumerable<RestoreItem> ItemsOf(StateView state) =>
        state.Header.Queues.Select(static queue => new RestoreItem { Queue = queue });

    public void Write(LineWriter line, RestoreItem item) => Line.Write(line, item);

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context) =>
        Line.ReadLine(line, out var item) is { } error ? LineContent.Of(error) : new LineContent(item);

    private static bool TrySetName(QueueMessage queue, string name)
    {
        queue.Name = name;
        return Names.IsName(Encoding.UTF8.GetBytes(name)) && name != TaskQueue.Default;
    }
}
