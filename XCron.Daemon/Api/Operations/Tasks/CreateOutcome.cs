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

/// <summary>What a create has done with one task: created it, found it, replaced it or refused it.</summary>
/// <param name="Task">The id of the new task, or of the existing one with this name.</param>
/// <param name="IsExisting">Whether the same task already existed under this name.</param>
/// <param name="Error">The reason why it was not created, or null.</param>
internal readonly record struct CreateOutcome(TaskId Task, bool IsExisting, ApiError? Error)
{
    /// <summary>Whether the task was created, and its id is all that there is to say.</summary>
    public bool IsPlain => this is { Error: null, Warnings: null or [], IsExisting: false, IsReplaced: false };

    /// <summary>The warnings for the client. Null if the task was refused, or until they are added.</summary>
    public Wording[]? Warnings { get; init; }

    /// <summary>The state of the existing task.</summary>
    public string? State { get; private init; }

    /// <summary>Whether if_exists has changed or replaced a task.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>What a dry run would change. Null for a real call, and if the task stays as it is.</summary>
    public PlannedTask? Plan { get; init; }

    /// <summary>Whether a task with a different definition has this name.</summary>
    public bool IsNameTaken => Error is { Reason: ApiReason.NameTaken };

    /// <summary>
    /// The <see cref="ResultCode"/> of a refusal that has no <see cref="Error"/> yet, or 0. The message needs the
    /// task's definition, so <see cref="RepeatedCreate.Complete"/> makes it later.
    /// </summary>
    public int Unexplained { get; private init; }

    public CreateResponse ToResponse() => new()
    {
        TaskId = Task == default ? "" : Task.ToString(),
        Existing = IsExisting,
        State = State,
        Replaced = IsReplaced,
        Warnings = Warnings,
    };

    public CreateResponse ToDryRunResponse(StateAccess state) => ToResponse() with
    {
        DryRun = true,
        Changes = Plan is null ? [] : TaskDifference.OfOnly(Plan),
        NextRuns = NextRuns.Of(state, Plan?.After ?? state.Tasks.Find(Task)),
    };

    public static CreateOutcome Of(ApiError error) => new(Task: default, IsExisting: false, error);

    public static CreateOutcome OfExisting(TaskId task) => new(task, IsExisting: true, Error: null);

    /// <exception cref="InvalidDataException">The code is not possible for a valid task.</exception>
    public static CreateOutcome Of(ItemResult answer) => answer.Code switch
    {
        ResultCode.Ok => new CreateOutcome(answer.Id, answer.Existing, Error: null),
        ResultCode.NameTaken => new CreateOutcome(answer.Id, IsExisting: false, NameTaken(answer.Id)),
        ResultCode.NoSuchQueue or ResultCode.NoSuchCalendar or ResultCode.NoPredecessor
            or ResultCode.TooManyFollowers or ResultCode.Cycle or ResultCode.BreaksOrder or ResultCode.MayHaveRun =>
            new CreateOutcome(Task: default, IsExisting: false, Error: null) { Unexplained = answer.Code },
        _ => throw new InvalidDataException($"The state machine answered a create with code {answer.Code}."),
    };

    /// <summary>
    /// Adds the warnings about the task's definition. For a new task, it also logs them. For an existing task, it also
    /// adds the task's state.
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
            State = task is null ? null : TaskStates.Of(task, state.NowMs),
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
