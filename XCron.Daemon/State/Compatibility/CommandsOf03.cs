using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Compatibility;

/// <summary>
/// The commands that xcron 0.3 understands, in the same way as <see cref="CommandsOf02"/>. This describes a release, so
/// a new field or value is never added here.
/// </summary>
internal static class CommandsOf03
{
    private static readonly MessageShape Session = new(2);
    private static readonly MessageShape Plan = new(6);
    private static readonly MessageShape Calendar = new(5);
    private static readonly MessageShape FinishedRun = new(13);

    private static readonly MessageShape Definition = new(35, unused: [28, 32, 33])
    {
        [TaskDefinition.TypeFieldNumber] = new(2),
        [TaskDefinition.FormatFieldNumber] = new(0) { IsNewText = TextsOf04.IsNewFormat },
        [TaskDefinition.ExpectFieldNumber] = new(0) { IsNewText = TextsOf04.IsNewExpect },
        [TaskDefinition.HeadersFieldNumber] = new(2),
        [TaskDefinition.MisfireFieldNumber] = new(2),
        [TaskDefinition.TagsFieldNumber] = new(2),
        [TaskDefinition.OverlapFieldNumber] = new(2),
    };

    private static readonly MessageShape OpenRun = new(14)
    {
        [OpenRunMessage.ClaimedByFieldNumber] = Session,
        [OpenRunMessage.LastAttemptFieldNumber] = FinishedRun,
        [OpenRunMessage.JobFieldNumber] = new(11),
    };

    private static readonly MessageShape Record = new(22, unused: [15])
    {
        [TaskRecordMessage.DefinitionFieldNumber] = Definition,
        [TaskRecordMessage.OpenRunFieldNumber] = OpenRun,
        [TaskRecordMessage.LastRunFieldNumber] = FinishedRun,
        [TaskRecordMessage.MoreRunsFieldNumber] = OpenRun,
        [TaskRecordMessage.EarlierRunsFieldNumber] = new(1) { [RunHistoryMessage.RunsFieldNumber] = FinishedRun },
        [TaskRecordMessage.PlanFieldNumber] = Plan,
    };

    private static readonly MessageShape RestoredItem = new(4)
    {
        [RestoreItem.TaskFieldNumber] = Record,
        [RestoreItem.QueueFieldNumber] = new(5),
        [RestoreItem.FailureFieldNumber] = new(2)
        {
            [RestoreFailure.FailedFieldNumber] = new(3)
            {
                [FailedRun.DefinitionFieldNumber] = Definition,
                [FailedRun.RunFieldNumber] = FinishedRun,
            },
        },
        [RestoreItem.CalendarFieldNumber] = Calendar,
    };

    private static readonly MessageShape Command = CommandWith(
        batch: new(3) { [Batch.StepsFieldNumber] = CommandWith(batch: null), [Batch.ExpectedFieldNumber] = new(5) });

    /// <param name="command">An encoded TaskCommand.</param>
    public static bool Include(ReadOnlySpan<byte> command) => Command.Fits(command);

    /// <param name="batch">Null for the steps of a batch, which are never batches themselves.</param>
    private static MessageShape CommandWith(MessageShape? batch) =>
        new(36, unused: [12, 13, 18, 19, 23, 25, 28, 29, 30, 31, 34, 35])
        {
            [TaskCommand.CreateFieldNumber] = new(1)
            {
                [CreateTasks.TasksFieldNumber] = new(5)
                {
                    [CreateTask.DefinitionFieldNumber] = Definition,
                    [CreateTask.PlanFieldNumber] = Plan,
                },
            },
            [TaskCommand.DeleteFieldNumber] = new(2),
            [TaskCommand.ClaimFieldNumber] = new(4)
            {
                [ClaimRuns.SessionFieldNumber] = Session,
                [ClaimRuns.ClaimsFieldNumber] = new(15)
                {
                    [ClaimRun.ActionFieldNumber] = new(13),
                    [ClaimRun.ReasonFieldNumber] = new(5),
                    [ClaimRun.PlanFieldNumber] = Plan,
                },
                [ClaimRuns.WaitsFieldNumber] = new(2),
            },
            [TaskCommand.FinishFieldNumber] = new(2)
            {
                [FinishAttempts.SessionFieldNumber] = Session,
                [FinishAttempts.AttemptsFieldNumber] = new(15) { [FinishAttempt.OutcomeFieldNumber] = new(6) },
            },
            [TaskCommand.RenewFieldNumber] = new(14) { [RenewSession.SessionFieldNumber] = Session },
            [TaskCommand.PauseFieldNumber] = new(2),
            [TaskCommand.ResumeFieldNumber] = new(9) { [ResumeTask.PlanFieldNumber] = Plan },
            [TaskCommand.RunFieldNumber] = new(8),
            [TaskCommand.UpdateFieldNumber] = new(9)
            {
                [UpdateTask.DefinitionFieldNumber] = Definition,
                [UpdateTask.PlanFieldNumber] = Plan,
            },
            [TaskCommand.EndFieldNumber] = new(2) { [EndSession.SessionFieldNumber] = Session },
            [TaskCommand.DrainFieldNumber] = new(2),
            [TaskCommand.ImportFieldNumber] = new(1)
            {
                [ImportTasks.TasksFieldNumber] = new(12)
                {
                    [ImportTask.DefinitionFieldNumber] = Definition,
                    [ImportTask.OpenRunsFieldNumber] = new(8),
                },
            },
            [TaskCommand.ReplaceFieldNumber] = new(3)
            {
                [ReplaceTasks.TasksFieldNumber] = new(2)
                {
                    [ReplaceTask.RecordFieldNumber] = Record,
                    [ReplaceTask.EndedFieldNumber] = FinishedRun,
                },
            },
            [TaskCommand.SetQueueFieldNumber] = new(4),
            [TaskCommand.DeleteQueueFieldNumber] = new(1),
            [TaskCommand.IncidentFieldNumber] = new(6) { [ReportIncident.KindFieldNumber] = new(6) },
            [TaskCommand.AlertFieldNumber] = new(6),
            [TaskCommand.RaiseFieldNumber] = new(1),
            [TaskCommand.RestoreFieldNumber] = new(2) { [Restore.ItemsFieldNumber] = RestoredItem },
            [TaskCommand.ReportFieldNumber] = new(8) { [ReportRun.StatusFieldNumber] = new(3) },
            [TaskCommand.CancelFieldNumber] = new(4),
            [TaskCommand.SetCalendarFieldNumber] = Calendar,
            [TaskCommand.DeleteCalendarFieldNumber] = new(1),
            [TaskCommand.BatchFieldNumber] = batch,
        };
}
