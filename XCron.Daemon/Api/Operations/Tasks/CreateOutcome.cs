using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>The outcome of one task of a create.</summary>
/// <param name="Task">The id of the new task, or of the existing one with this name.</param>
/// <param name="IsExisting">Whether the same task already existed under this name.</param>
/// <param name="Error">The reason why it was not created, or null.</param>
internal readonly record struct CreateOutcome(TaskId Task, bool IsExisting, ApiError? Error)
{
    /// <summary>Whether the task was created, and its id is all that there is to say.</summary>
    public bool IsPlain => this is { Error: null, Warnings: null or [], IsExisting: false, IsReplaced: false };

    /// <summary>Those of the task, or null if there is no task.</summary>
    public Wording[]? Warnings { get; init; }

    /// <summary>The state of the existing task.</summary>
    public string? State { get; private init; }

    /// <summary>Whether if_exists has changed or replaced a task.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>Of a dry run: what the call would change.</summary>
    public ApplyChange[]? Changes { get; init; }

    /// <summary>Whether a task with a different definition has this name.</summary>
    public bool IsNameTaken => Error is { Reason: ApiReason.NameTaken };

    /// <summary>The code of a refusal whose error needs the definition of the task, or 0.</summary>
    public int Unexplained { get; private init; }

    public CreateResponse ToResponse() => new()
    {
        TaskId = Task == default ? "" : Task.ToString(),
        Existing = IsExisting,
        State = State,
        Replaced = IsReplaced,
        Warnings = Warnings,
    };

    public static CreateOutcome Of(ApiError error) => new(default, false, error);

    public static CreateOutcome OfExisting(TaskId task) => new(task, true, null);

    /// <exception cref="InvalidDataException">The code is not possible for a valid task.</exception>
    public static CreateOutcome Of(StepResult answer) => answer.Code switch
    {
        ResultCode.Ok => new CreateOutcome(answer.Id, answer.Existing, null),
        ResultCode.NameTaken => new CreateOutcome(answer.Id, false, NameTaken(answer.Id)),
        ResultCode.NoSuchQueue or ResultCode.NoSuchCalendar or ResultCode.NoPredecessor
            or ResultCode.TooManyFollowers or ResultCode.Cycle or ResultCode.BreaksOrder or ResultCode.MayHaveRun =>
            new CreateOutcome(default, false, null) { Unexplained = answer.Code },
        _ => throw new InvalidDataException($"The state machine answered a create with code {answer.Code}."),
    };

    /// <summary>
    /// Adds the warnings of the task's definition, and logs them if the task is new. Adds the state of an existing one.
    /// </summary>
    public CreateOutcome WithWarnings(StateAccess state, WarningLog warningLog, EncodedDefinition definition)
    {
        if (Error is not null)
            return this;
        if (!IsExisting)
        {
            var own = warningLog.Report(Task, definition);
            var effects = ChangeEffects.OfCreate(state, Task, definition);
            return this with { Warnings = effects.Length == 0 ? own : [.. own, .. effects] };
        }

        var task = state.Tasks.Find(Task);
        var warnings = TaskWarnings.Of(definition);
        return this with
        {
            State = task is null ? null : TaskStates.Of(task, state.Time),
            Warnings = task switch
            {
                { IsFinished: true, Runs.IsEmpty: true } => [ChangeWarnings.HasFinished, .. warnings],
                { NextDueMs: 0, Runs.IsEmpty: false, Definition.Type: TaskType.OneShot } =>
                    [ChangeWarnings.HasBegun, .. warnings],
                _ => warnings,
            },
        };
    }

    private static ApiError NameTaken(TaskId holder) => new(
        ApiCode.Conflict,
        TaskRefusals.NameOfOtherContent(holder),
        ApiReason.NameTaken);
}
