using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// What the proposer of an atomic batch has read. Runs and pauses of tasks are no part of it, so only a change by a
/// user makes an expectation fail.
/// </summary>
internal static class Expectations
{
    public static Expectation OfTask(string name, TaskRecord? task) => new()
    {
        Task = name, Hash = task is null ? 0 : StoredCalendar.HashOf(task.DefinitionBytes) ^ task.Id.Value,
    };

    public static Expectation OfQueue(string name, QueueLimits? limits) => new()
    {
        Queue = name,
        Hash = limits is null ? 0 : StoredCalendar.HashOf(new QueueMessage
        {
            MaxConcurrent = limits.MaxConcurrent, MaxPerSecond = limits.MaxPerSecond, Paused = limits.IsPaused,
        }.ToByteArray()),
    };

    public static Expectation OfCalendar(string name, StoredCalendar? calendar) =>
        new() { Calendar = name, Hash = calendar?.Hash ?? 0 };

    /// <summary>Together with an expectation for each of these tasks, it says that the set has no other.</summary>
    public static Expectation OfSet(string name, TaskId[] tasks) => new() { Set = name, Hash = tasks.Length };

    public static bool Holds(Expectation expected, ITaskLookup state) => expected.Equals(expected.SubjectCase switch
    {
        Expectation.SubjectOneofCase.Task => OfTask(expected.Task, state.FindHolder(expected.Task)),
        Expectation.SubjectOneofCase.Queue => OfQueue(expected.Queue, state.Queues.Find(expected.Queue)?.Limits),
        Expectation.SubjectOneofCase.Calendar => OfCalendar(expected.Calendar, state.Calendars.Find(expected.Calendar)),
        Expectation.SubjectOneofCase.Set => OfSet(expected.Set, state.Sets.Of(expected.Set)),
        _ => null,
    });
}
