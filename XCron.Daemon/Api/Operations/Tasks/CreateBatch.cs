using System.Buffers;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Commands;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>The tasks of a createTask or createTasks, after they were read.</summary>
internal sealed class CreateBatch(MemoryBudget budget) : IDisposable
{
    // Null while they are empty, because most calls need neither.
    private List<RefusedCreate>? _refused;
    private List<ReplacingCreate>? _replacing;

    // The positions in the command of the named tasks that have given retry, in ascending order.
    private List<int>? _withRetry;

    public int Count { get; private set; }

    /// <summary>Creates the valid tasks. Empty if there are none.</summary>
    public ArraySegment<byte> Command { get; set; }

    /// <summary>Whether the array of the command goes back to the shared pool.</summary>
    public bool IsRented { get; init; }

    /// <summary>The memory of the tasks in the command.</summary>
    public MemoryReservation Memory { get; } = new(budget);

    /// <summary>The tasks that are not in the command.</summary>
    public IReadOnlyList<RefusedCreate> Refused => _refused ?? (IReadOnlyList<RefusedCreate>)[];

    /// <summary>The tasks with if_exists = replace.</summary>
    public IReadOnlyList<ReplacingCreate> Replacing => _replacing ?? (IReadOnlyList<ReplacingCreate>)[];

    /// <summary>Most creates are of one-time tasks, which have no author and must not pay for one.</summary>
    public bool NeedsAuthor =>
        _replacing is not null || (Command.Count > 0 && new CreateCommand(Command).NeedsAuthor());

    /// <summary>Whether a later step may have to read the task again. It would find the task by its name.</summary>
    public static bool NeedsJson(in TaskDraft task, ApiError? error) =>
        task.IsSet(TaskFields.Name) && (error?.MayBeRepeatedCreate ?? Replaces(in task));

    /// <param name="task">The next task of the request.</param>
    /// <param name="error">Null if the task is in the command.</param>
    /// <param name="json">The task as it was sent. It is copied, and read only if <see cref="NeedsJson"/>.</param>
    public void Add(in TaskDraft task, ApiError? error, ReadOnlySpan<byte> json)
    {
        var place = Count++;
        var copy = NeedsJson(in task, error) ? json.ToArray() : null;
        if (copy is not null && Replaces(in task))
        {
            (_replacing ??= []).Add(new(place, task.Text(TaskFields.Name), copy));
            copy = null;
        }

        if (error is not null)
            (_refused ??= []).Add(new(place, error, copy));
        else if (task.IsSet(TaskFields.Name) && RetryOptions.AreGiven(in task))
            (_withRetry ??= []).Add(place - Refused.Count);
    }

    /// <summary>For a named task, by its position in the command: whether the request has given its retry.</summary>
    public bool HasRetry(int position) => _withRetry?.BinarySearch(position) >= 0;

    /// <summary>Returns the outcomes of all tasks, in the order of the request.</summary>
    /// <param name="written">Those of the tasks in the command.</param>
    /// <param name="refused">Those of <see cref="Refused"/>.</param>
    public CreateOutcome[] Merge(CreateOutcome[] written, CreateOutcome[] refused)
    {
        if (_refused is null)
            return written;
        var outcomes = new CreateOutcome[Count];
        var next = 0;
        for (var place = 0; place < Count; place++)
        {
            var isRefused = next < _refused.Count && _refused[next].Place == place;
            outcomes[place] = isRefused ? refused[next++] : written[place - next];
        }

        return outcomes;
    }

    public void Dispose()
    {
        Memory.Dispose();
        if (IsRented && Command.Array is { } rented)
            ArrayPool<byte>.Shared.Return(rented);
        Command = default;
    }

    private static bool Replaces(in TaskDraft task) => task.IsSet(TaskFields.IfExists) && task.IsSet(TaskFields.Name);
}

/// <param name="Place">Its position in the request.</param>
/// <param name="Error">The error, unless the task exists already.</param>
/// <param name="Json">Null unless an earlier call may have created it, when it was not too late or had memory.</param>
internal sealed record RefusedCreate(int Place, ApiError Error, byte[]? Json);

/// <summary>A task with if_exists = replace, and its position in the request.</summary>
internal sealed record ReplacingCreate(int Place, string Name, byte[] Json);
