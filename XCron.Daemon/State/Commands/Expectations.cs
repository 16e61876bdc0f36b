using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Lets an atomic batch notice that something has changed since its proposer read it. An expectation has the name of a
/// task, queue, calendar or set, and a hash of what the proposer saw. The hash is 0 if nothing had that name.
/// <see cref="BatchHandler"/> refuses the batch unless all expectations hold. The hash of a task covers only its id and
/// its definition, so a run or a pause does not refuse the batch.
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

    /// <summary>
    /// Only counts the tasks. With an expectation for each of them, this proves that the set has no others.
    /// </summary>
    public static Expectation OfSet(string name, TaskId[] tasks) => new() { Set = name, Hash = tasks.Length };

    public static bool Holds(Expectation expected, ITaskLookup state) => expected.Equals(CurrentOf(expected, state));

    /// <summary>What a proposer would expect of the same subject now. Null if the expectation has no subject.</summary>
    private static Expectation? CurrentOf(Expectation expected, ITaskLookup state) => expected.SubjectCase switch
    {
        Expectation.SubjectOneofCase.Task => OfTask(expected.Task, state.FindHolder(expected.Task)),
        Expectation.SubjectOneofCase.Queue => OfQueue(expected.Queue, state.Queues.Find(expected.Queue)?.Limits),
        Expectation.SubjectOneofCase.Calendar => OfCalendar(expected.Calendar, state.Calendars.Find(expected.Calendar)),
        Expectation.SubjectOneofCase.Set => OfSet(expected.Set, state.Sets.Of(expected.Set)),
        _ => null,
    };
}
