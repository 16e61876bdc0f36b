using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Compatibility;

/// <summary>
/// The commands that xcron 0.4 understands, in the same way as <see cref="CommandsOf02"/>. This describes a release, so
/// a new field or value is never added here.
/// </summary>
internal static class CommandsOf04
{
    private static readonly MessageShape Session = new(2);
    private static readonly MessageShape Plan = new(6);
    private static readonly MessageShape Calendar = new(5);
    private static readonly MessageShape Skipped = new(3);
    private static readonly MessageShape Deciding = new(16, unused: [11, 12, 14]);

    private static readonly MessageShape Owed = new(2)
    {
        [OwedTimes.TimesFieldNumber] = new(3),
        [OwedTimes.OlderFieldNumber] = Skipped,
    };

    private static readonly MessageShape FinishedRun = new(20)
    {
        [FinishedRunMessage.DecidingAttemptFieldNumber] = Deciding,
    };

    private static readonly MessageShape Definition = new(38, unused: [28, 32, 33])
    {
        [TaskDefinition.TypeFieldNumber] = new(2),
        [TaskDefinition.FormatFieldNumber] = new(0) { IsNewText = TextsOf04.IsNewFormat },
        [TaskDefinition.ExpectFieldNumber] = new(0) { IsNewText = TextsOf04.IsNewExpect },
        [TaskDefinition.HeadersFieldNumber] = new(2),
        [TaskDefinition.MisfireFieldNumber] = new(2),
        [TaskDefinition.TagsFieldNumber] = new(2),
        [TaskDefinition.OverlapFieldNumber] = new(2),
    };

    private static readonly MessageShape OpenRun = new(21)
    {
        [OpenRunMessage.ClaimedByFieldNumber] = Session,
        [OpenRunMessage.LastAttemptFieldNumber] = FinishedRun,
        [OpenRunMessage.JobFieldNumber] = new(12),
        [OpenRunMessage.DecidingAttemptFieldNumber] = Deciding,
    };

    private static readonly MessageShape Record = new(26, unused: [15])
    {
        [TaskRecordMessage.DefinitionFieldNumber] = Definition,
        [TaskRecordMessage.OpenRunFieldNumber] = OpenRun,
        [TaskRecordMessage.LastRunFieldNumber] = FinishedRun,
        [TaskRecordMessage.MoreRunsFieldNumber] = OpenRun,
        [TaskRecordMessage.EarlierRunsFieldNumber] = new(1) { [RunHistoryMessage.RunsFieldNumber] = FinishedRun },
        [TaskRecordMessage.PlanFieldNumber] = Plan,
        [TaskRecordMessage.OpenFailureFieldNumber] = FinishedRun,
        [TaskRecordMessage.LedgerFieldNumber] = new(9),
        [TaskRecordMessage.PauseFieldNumber] = new(4),
    };

    private static readonly MessageShape RestoredItem = new(5)
    {
        [RestoreItem.TaskFieldNumber] = Record,
        [RestoreItem.QueueFieldNumber] = new(5),
        [RestoreItem.FailureFieldNumber] = new(3)
        {
            [RestoreFailure.FailedFieldNumber] = new(3)
            {
                [FailedRun.DefinitionFieldNumber] = Definition,
                [FailedRun.RunFieldNumber] = FinishedRun,
            },
        },
        [RestoreItem.CalendarFieldNumber] = Calendar,
        [RestoreItem.ChangeFieldNumber] = new(2)
        {
            [RestoreChange.EntryFieldNumber] = new(22)
            {
                [ChangeEntry.ActionFieldNumber] = new(10),
                [ChangeEntry.KindFieldNumber] = new(2),
                [ChangeEntry.LongValuesFieldNumber] = new(3),
            },
        },
    };

    private static readonly MessageShape Command = CommandWith(
        batch: new(3) { [Batch.StepsFieldNumber] = CommandWith(batch: null), [Batch.ExpectedFieldNumber] = new(5) });

    /// <param name="command">An encoded TaskCommand.</param>
    public static bool Include(ReadOnlySpan<byte> command) => Command.Fits(command);

    /// <param name="batch">Null for the steps of a batch, which are never batches themselves.</param>
    private static MessageShape CommandWith(MessageShape? batch) =>
        new(41, unused: [12, 13, 18, 19, 23, 25, 28, 29, 30, 31, 34, 35])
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
                [ClaimRuns.ClaimsFieldNumber] = new(17)
                {
                    [ClaimRun.ActionFieldNumber] = new(14),
                    [ClaimRun.ReasonFieldNumber] = new(8),
                    [ClaimRun.PlanFieldNumber] = Plan,
                    [ClaimRun.OwedFieldNumber] = Owed,
                },
                [ClaimRuns.WaitsFieldNumber] = new(2),
            },
            [TaskCommand.FinishFieldNumber] = new(2)
            {
                [FinishAttempts.SessionFieldNumber] = Session,
                [FinishAttempts.AttemptsFieldNumber] = new(17) { [FinishAttempt.OutcomeFieldNumber] = new(6) },
            },
            [TaskCommand.RenewFieldNumber] = new(14) { [RenewSession.SessionFieldNumber] = Session },
            [TaskCommand.PauseFieldNumber] = new(2),
            [TaskCommand.ResumeFieldNumber] = new(12)
            {
                [ResumeTask.PlanFieldNumber] = Plan,
                [ResumeTask.SkippedFieldNumber] = Skipped,
                [ResumeTask.OwedFieldNumber] = Owed,
            },
            [TaskCommand.RunFieldNumber] = new(8),
            [TaskCommand.UpdateFieldNumber] = new(13)
            {
                [UpdateTask.DefinitionFieldNumber] = Definition,
                [UpdateTask.PlanFieldNumber] = Plan,
                [UpdateTask.SkippedFieldNumber] = Skipped,
                [UpdateTask.OwedFieldNumber] = Owed,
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
            [TaskCommand.IncidentFieldNumber] = new(6) { [ReportIncident.KindFieldNumber] = new(7) },
            [TaskCommand.AlertFieldNumber] = new(6),
            [TaskCommand.RaiseFieldNumber] = new(1),
            [TaskCommand.RestoreFieldNumber] = new(2) { [Restore.ItemsFieldNumber] = RestoredItem },
            [TaskCommand.ReportFieldNumber] = new(8) { [ReportRun.StatusFieldNumber] = new(3) },
            [TaskCommand.CancelFieldNumber] = new(4),
            [TaskCommand.SetCalendarFieldNumber] = Calendar,
            [TaskCommand.DeleteCalendarFieldNumber] = new(1),
            [TaskCommand.BatchFieldNumber] = batch,
            [TaskCommand.RetryFieldNumber] = new(4),
            [TaskCommand.WatchFieldNumber] = new(2)
            {
                [WatchDebts.TasksFieldNumber] = new(4) { [WatchTask.OwedFieldNumber] = Owed },
            },
            [TaskCommand.DismissFieldNumber] = new(6) { [DismissRun.OwedFieldNumber] = Owed },
            [TaskCommand.RemindFieldNumber] = new(2),
            [TaskCommand.AuthorFieldNumber] = new(7),
        };
}
