using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Compatibility;

/// <summary>
/// The commands that xcron 0.2 understands: the last field of each of its messages, and the last value of each of its
/// enums. This describes a release, so a new field or value is never added here.
/// </summary>
internal static class CommandsOf02
{
    private static readonly MessageShape Session = new(2);
    private static readonly MessageShape Body = new(0) { IsNewText = TextsOf02.IsNewBody };

    private static readonly MessageShape Definition = new(23)
    {
        [TaskDefinition.TypeFieldNumber] = new(2),
        [TaskDefinition.FormatFieldNumber] = new(0) { IsNewText = TextsOf02.IsNewFormat },
        [TaskDefinition.TimezoneFieldNumber] = new(0) { IsNewText = TextsOf02.IsNewTimezone },
        [TaskDefinition.BodyFieldNumber] = Body,
        [TaskDefinition.HeadersFieldNumber] = new(2),
        [TaskDefinition.MisfireFieldNumber] = new(2),
        [TaskDefinition.TagsFieldNumber] = new(2),
        [TaskDefinition.OverlapFieldNumber] = new(2),
    };

    private static readonly MessageShape Claim = new(12)
    {
        [ClaimRun.ActionFieldNumber] = new(10),
        [ClaimRun.ReasonFieldNumber] = new(4),
    };

    private static readonly MessageShape Command = new(21, unused: [12, 13, 15, 18, 19])
    {
        [TaskCommand.CreateFieldNumber] = new(1)
        {
            [CreateTasks.TasksFieldNumber] = new(4) { [CreateTask.DefinitionFieldNumber] = Definition },
        },
        [TaskCommand.DeleteFieldNumber] = new(2),
        [TaskCommand.ClaimFieldNumber] = new(4)
        {
            [ClaimRuns.SessionFieldNumber] = Session,
            [ClaimRuns.ClaimsFieldNumber] = Claim,
            [ClaimRuns.WaitsFieldNumber] = new(2),
        },
        [TaskCommand.FinishFieldNumber] = new(2)
        {
            [FinishAttempts.SessionFieldNumber] = Session,
            [FinishAttempts.AttemptsFieldNumber] = new(14) { [FinishAttempt.OutcomeFieldNumber] = new(5) },
        },
        [TaskCommand.RenewFieldNumber] = new(14) { [RenewSession.SessionFieldNumber] = Session },
        [TaskCommand.PauseFieldNumber] = new(2),
        [TaskCommand.ResumeFieldNumber] = new(8),
        [TaskCommand.RunFieldNumber] = new(8),
        [TaskCommand.UpdateFieldNumber] = new(7) { [UpdateTask.DefinitionFieldNumber] = Definition },
        [TaskCommand.EndFieldNumber] = new(2) { [EndSession.SessionFieldNumber] = Session },
        [TaskCommand.DrainFieldNumber] = new(2),
        [TaskCommand.ImportFieldNumber] = new(1)
        {
            [ImportTasks.TasksFieldNumber] = new(12)
            {
                [ImportTask.DefinitionFieldNumber] = Definition,
                [ImportTask.OpenRunsFieldNumber] = new(8) { [ImportRun.BodyFieldNumber] = Body },
            },
        },
        [TaskCommand.SetQueueFieldNumber] = new(4),
        [TaskCommand.DeleteQueueFieldNumber] = new(1),
        [TaskCommand.IncidentFieldNumber] = new(6) { [ReportIncident.KindFieldNumber] = new(5) },
        [TaskCommand.AlertFieldNumber] = new(6),
    };

    /// <param name="command">An encoded TaskCommand.</param>
    public static bool Include(ReadOnlySpan<byte> command) => Command.Fits(command);
}
