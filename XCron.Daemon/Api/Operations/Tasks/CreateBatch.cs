using System.Buffers;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// The tasks of a createTask or createTasks, after they were read. The valid tasks are encoded in one command, and the
/// refused tasks are kept beside it. So a task has an index in the request, and may have a lower one in the command.
/// </summary>
internal sealed class CreateBatch(MemoryBudget budget) : IDisposable
{
    // Null while they are empty, because most calls need neither.
    private List<RefusedCreate>? _refused;
    private List<ReplacingCreate>? _replacing;

    // By the index in the command. Only for tasks with a name, and only if they have chosen anything.
    private Dictionary<int, Chosen>? _chosen;

    // The tasks that have no type and a format such as "24h", with their index in the request.
    private List<(int Index, string Format)>? _bareDelays;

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

    /// <summary>
    /// Whether the log must record who has sent the call. It does not for plain creates of one-time tasks, which are
    /// most creates, and so stay cheap.
    /// </summary>
    public bool NeedsAuthor { get; private set; }

    /// <summary>
    /// Whether a later step may have to read the task's JSON again, to compare it with the task that has its name. That
    /// is so for a refusal that may be of a repeated create, and for a valid task with if_exists.
    /// </summary>
    public static bool NeedsJson(in TaskDraft task, ApiError? error) =>
        task.IsSet(TaskFields.Name) && (error is null ? Replaces(in task) : error.MayBeRepeatedCreate);

    /// <param name="task">The next task of the request.</param>
    /// <param name="error">Null if the task is in the command.</param>
    /// <param name="json">The task as it was sent. It is copied, and read only if <see cref="NeedsJson"/>.</param>
    public void Add(in TaskDraft task, ApiError? error, ReadOnlySpan<byte> json)
    {
        var index = Count;
        Count++;
        var copy = NeedsJson(in task, error) ? json.ToArray() : null;
        if (copy is not null && Replaces(in task))
        {
            NeedsAuthor = true;
            _replacing ??= [];
            _replacing.Add(new(index, task.Text(TaskFields.Name), copy));

            // The replacement now looks for the task with this name, so a refusal needs no JSON for that.
            copy = null;
        }

        if (TaskTypes.IsBareDelay(in task))
        {
            _bareDelays ??= [];
            _bareDelays.Add((index, task.Text(TaskFields.Format)));
        }

        if (error is not null)
        {
            _refused ??= [];
            _refused.Add(new(index, error, copy));
            return;
        }

        NeedsAuthor |= !task.IsOneShot || task.IsSet(TaskFields.Paused);
        var chosen = task.IsSet(TaskFields.Name) ? TaskDefaults.ChosenIn(in task) : Chosen.None;
        if (chosen != Chosen.None)
        {
            _chosen ??= [];
            _chosen[index - Refused.Count] = chosen;
        }
    }

    /// <summary>What the request of a task with a name has not left to a default.</summary>
    public Chosen ChosenAt(int indexInCommand) => _chosen?.GetValueOrDefault(indexInCommand) ?? Chosen.None;

    /// <summary>Warns of each accepted task that runs once, although its format looks like an interval.</summary>
    /// <param name="outcomes">Those of all tasks, in the order of the request.</param>
    public void WarnOfBareDelays(CreateOutcome[] outcomes)
    {
        if (_bareDelays is null)
            return;
        foreach (var (index, format) in _bareDelays)
        {
            var outcome = outcomes[index];
            if (outcome.Error is not null)
                continue;
            var runsOnce = GuessRefusals.RunsOnlyOnce(format);
            outcomes[index] = outcome with { Warnings = [.. outcome.Warnings ?? [], runsOnce] };
        }
    }

    /// <summary>Returns the outcomes of all tasks, in the order of the request.</summary>
    /// <param name="written">The outcomes of the tasks in the command.</param>
    /// <param name="refused">The outcomes of <see cref="Refused"/>.</param>
    public CreateOutcome[] Merge(CreateOutcome[] written, CreateOutcome[] refused)
    {
        if (_refused is null)
            return written;
        var outcomes = new CreateOutcome[Count];
        var nextRefused = 0;
        for (var index = 0; index < Count; index++)
        {
            var isRefused = nextRefused < _refused.Count && _refused[nextRefused].Index == index;
            outcomes[index] = isRefused ? refused[nextRefused] : written[index - nextRefused];
            if (isRefused)
                nextRefused++;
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

/// <param name="Index">The task's index in the request.</param>
/// <param name="Error">What the client gets, unless the same task exists already.</param>
/// <param name="Json">The task as it was sent, if an earlier call may have created it. Otherwise null.</param>
internal sealed record RefusedCreate(int Index, ApiError Error, byte[]? Json);

/// <summary>A task with if_exists = replace, and its index in the request.</summary>
internal sealed record ReplacingCreate(int Index, string Name, byte[] Json);
