using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>The commands that an older release understands.</summary>
/// <remarks>
/// Each message has the number of its last field, and each enum that of its last value: first for 0.2, then for 0.3,
/// and so on. The last number also holds for later releases. 0 stands for a message that the release did not have.
/// These numbers describe releases, so they never change. A new release only adds numbers at the end.
/// </remarks>
internal sealed class ReleasedCommands
{
    // 2 for 0.2, and so on.
    private readonly int _release;
    private readonly MessageShape _command;

    private ReleasedCommands(int release)
    {
        _release = release;

        // The steps of a batch are never batches themselves.
        var batch = new MessageShape(3)
        {
            [Batch.StepsFieldNumber] = Command(batch: null),
            [Batch.ExpectedFieldNumber] = new(5),
        };
        _command = Command(batch);
    }

    public static ReleasedCommands Of02 { get; } = new(2);

    public static ReleasedCommands Of03 { get; } = new(3);

    public static ReleasedCommands Of04 { get; } = new(4);

    public static ReleasedCommands Of05 { get; } = new(5);

    public static ReleasedCommands Of06 { get; } = new(6);

    public static ReleasedCommands Of07 { get; } = new(7);

    private bool Is02 => _release == 2;

    private static MessageShape Session => new(2);

    private static MessageShape Plan => new(6);

    private static MessageShape Calendar => new(5);

    private static MessageShape Skipped => new(3);

    private static MessageShape Expected => new(3);

    private static MessageShape BackfillPlan => new(13) { [Backfill.StepsFieldNumber] = new(3) };

    private MessageShape Deciding => new(Last(0, 0, 16, 23), unused: [11, 12, 14, 17, 18, 19, 20, 21]);

    private MessageShape Owed => new(Last(0, 0, 2, 3))
    {
        [OwedTimes.TimesFieldNumber] = new(3),
        [OwedTimes.OlderFieldNumber] = Skipped,
    };

    private MessageShape? Body => Is02 ? Text(TextsOf02.IsNewBody) : null;

    private MessageShape FinishedRun => new(Last(0, 13, 20, 24))
    {
        [FinishedRunMessage.DecidingAttemptFieldNumber] = Deciding,
    };

    private MessageShape Definition => new(Last(23, 35, 38, 41, 41, 42), unused: [28, 32, 33])
    {
        [TaskDefinition.TypeFieldNumber] = new(2),
        [TaskDefinition.FormatFieldNumber] =
            _release <= 4 ? Text(Is02 ? TextsOf02.IsNewFormat : TextsOf04.IsNewFormat) : null,
        [TaskDefinition.TimezoneFieldNumber] = Is02 ? Text(TextsOf02.IsNewTimezone) : null,
        [TaskDefinition.BodyFieldNumber] = Body,
        [TaskDefinition.ExpectFieldNumber] = _release <= 4 ? Text(TextsOf04.IsNewExpect) : null,
        [TaskDefinition.HeadersFieldNumber] = new(2),
        [TaskDefinition.MisfireFieldNumber] = new(2),
        [TaskDefinition.TagsFieldNumber] = new(2),
        [TaskDefinition.OverlapFieldNumber] = new(2),
    };

    private MessageShape OpenRun => new(Last(0, 14, 21, 22, 22, 25))
    {
        [OpenRunMessage.ClaimedByFieldNumber] = Session,
        [OpenRunMessage.LastAttemptFieldNumber] = FinishedRun,
        [OpenRunMessage.JobFieldNumber] = new(Last(0, 11, 12, 15)),
        [OpenRunMessage.DecidingAttemptFieldNumber] = Deciding,
    };

    private MessageShape Record => new(Last(0, 22, 26, 29, 30, 33), unused: [15])
    {
        [TaskRecordMessage.DefinitionFieldNumber] = Definition,
        [TaskRecordMessage.OpenRunFieldNumber] = OpenRun,
        [TaskRecordMessage.LastRunFieldNumber] = FinishedRun,
        [TaskRecordMessage.MoreRunsFieldNumber] = OpenRun,
        [TaskRecordMessage.EarlierRunsFieldNumber] = new(1) { [RunHistoryMessage.RunsFieldNumber] = FinishedRun },
        [TaskRecordMessage.PlanFieldNumber] = Plan,
        [TaskRecordMessage.OpenFailureFieldNumber] = FinishedRun,
        [TaskRecordMessage.LedgerFieldNumber] = new(Last(0, 0, 9, 11)),
        [TaskRecordMessage.PauseFieldNumber] = new(Last(0, 0, 4, 4, 5)),
        [TaskRecordMessage.TakenTimesFieldNumber] = new(2),
        [TaskRecordMessage.SettledTimesFieldNumber] = new(4)
        {
            [SettledTimesMessage.DoneFieldNumber] = new(3),
            [SettledTimesMessage.DismissedFieldNumber] = new(3),
            [SettledTimesMessage.ForgottenFieldNumber] = new(2),
            [SettledTimesMessage.ExtraFieldNumber] = new(3),
        },
        [TaskRecordMessage.OwnBodiesFieldNumber] = new(3) { [OwnBodyMessage.FailureFieldNumber] = FinishedRun },
        [TaskRecordMessage.BackfillFieldNumber] = new(4)
        {
            [BackfillStateMessage.StoppedRunFieldNumber] = FinishedRun,
            [BackfillStateMessage.BackfillsFieldNumber] = BackfillPlan,
        },
    };

    private MessageShape RestoredItem => new(Last(0, 4, 5))
    {
        [RestoreItem.TaskFieldNumber] = Record,
        [RestoreItem.QueueFieldNumber] = new(5),
        [RestoreItem.FailureFieldNumber] = new(Last(0, 2, 3, 4))
        {
            [RestoreFailure.FailedFieldNumber] = new(3)
            {
                [FailedRun.DefinitionFieldNumber] = Definition,
                [FailedRun.RunFieldNumber] = FinishedRun,
            },
        },
        [RestoreItem.CalendarFieldNumber] = Calendar,
        [RestoreItem.ChangeFieldNumber] = new(Last(0, 0, 2, 3))
        {
            [RestoreChange.GapsFieldNumber] = new(2),
            [RestoreChange.EntryFieldNumber] = new(Last(0, 0, 22, 23))
            {
                [ChangeEntry.ActionFieldNumber] = new(Last(0, 0, 10, 14, 16)),
                [ChangeEntry.KindFieldNumber] = new(Last(0, 0, 2, 3)),
                [ChangeEntry.LongValuesFieldNumber] = new(3),
            },
        },
    };

    /// <param name="command">An encoded TaskCommand.</param>
    public bool Include(ReadOnlySpan<byte> command) => _command.Fits(command);

    private static MessageShape Text(Func<string, bool> isNew) => new(0) { IsNewText = isNew };

    private uint Last(params ReadOnlySpan<uint> byRelease) =>
        byRelease[Math.Min(_release - 2, byRelease.Length - 1)];

    private MessageShape Command(MessageShape? batch) =>
        new(
            Last(21, 36, 41, 42, 45),
            unused: Is02 ? [12, 13, 15, 18, 19] : [12, 13, 18, 19, 23, 25, 28, 29, 30, 31, 34, 35])
        {
            [TaskCommand.CreateFieldNumber] = new(1)
            {
                [CreateTasks.TasksFieldNumber] = new(Last(4, 5, 5, 5, 5, 6))
                {
                    [CreateTask.DefinitionFieldNumber] = Definition,
                    [CreateTask.PlanFieldNumber] = Plan,
                },
            },
            [TaskCommand.DeleteFieldNumber] = new(2),
            [TaskCommand.ClaimFieldNumber] = new(Last(4, 4, 4, 5))
            {
                [ClaimRuns.SessionFieldNumber] = Session,
                [ClaimRuns.ClaimsFieldNumber] = new(Last(12, 15, 17))
                {
                    [ClaimRun.ActionFieldNumber] = new(Last(10, 13, 14, 14, 14, 16)),
                    [ClaimRun.ReasonFieldNumber] = new(Last(4, 5, 8, 9)),
                    [ClaimRun.PlanFieldNumber] = Plan,
                    [ClaimRun.OwedFieldNumber] = Owed,
                },
                [ClaimRuns.WaitsFieldNumber] = new(2),
                [ClaimRuns.TargetWaitsFieldNumber] = new(4),
            },
            [TaskCommand.FinishFieldNumber] = new(2)
            {
                [FinishAttempts.SessionFieldNumber] = Session,
                [FinishAttempts.AttemptsFieldNumber] = new(Last(14, 15, 17, 18))
                {
                    [FinishAttempt.OutcomeFieldNumber] = new(Last(5, 6)),
                },
            },
            [TaskCommand.RenewFieldNumber] = new(Last(14, 14, 14, 15)) { [RenewSession.SessionFieldNumber] = Session },
            [TaskCommand.PauseFieldNumber] = new(Last(2, 2, 2, 2, 3)),
            [TaskCommand.ResumeFieldNumber] = new(Last(8, 9, 12))
            {
                [ResumeTask.PlanFieldNumber] = Plan,
                [ResumeTask.SkippedFieldNumber] = Skipped,
                [ResumeTask.OwedFieldNumber] = Owed,
            },
            [TaskCommand.RunFieldNumber] = new(Last(8, 8, 8, 11, 11, 12)),
            [TaskCommand.UpdateFieldNumber] = new(Last(7, 9, 13, 14, 16, 18))
            {
                [UpdateTask.DefinitionFieldNumber] = Definition,
                [UpdateTask.PlanFieldNumber] = Plan,
                [UpdateTask.SkippedFieldNumber] = Skipped,
                [UpdateTask.OwedFieldNumber] = Owed,
                [UpdateTask.ComingFieldNumber] = Owed,
            },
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
            [TaskCommand.IncidentFieldNumber] = new(Last(6, 6, 6, 6, 7))
            {
                [ReportIncident.KindFieldNumber] = new(Last(5, 6, 7, 11, 12)),
            },
            [TaskCommand.AlertFieldNumber] = new(Last(6, 6, 6, 8)),
            [TaskCommand.RaiseFieldNumber] = new(Last(1, 1, 1, 1, 2)),
            [TaskCommand.RestoreFieldNumber] = new(Last(0, 2, 2, 3))
            {
                [Restore.ItemsFieldNumber] = RestoredItem,
                [Restore.ExpectedFieldNumber] = Expected,
            },
            [TaskCommand.ReportFieldNumber] = new(Last(0, 8, 8, 10)) { [ReportRun.StatusFieldNumber] = new(3) },
            [TaskCommand.CancelFieldNumber] = new(4),
            [TaskCommand.SetCalendarFieldNumber] = Calendar,
            [TaskCommand.DeleteCalendarFieldNumber] = new(1),
            [TaskCommand.BatchFieldNumber] = batch,
            [TaskCommand.RetryFieldNumber] = new(Last(0, 0, 4, 5)),
            [TaskCommand.WatchFieldNumber] = new(2)
            {
                [WatchDebts.TasksFieldNumber] = new(4) { [WatchTask.OwedFieldNumber] = Owed },
            },
            [TaskCommand.DismissFieldNumber] = new(Last(0, 0, 6, 9, 10, 11))
            {
                [DismissRun.OwedFieldNumber] = Owed,
                [DismissRun.ComingFieldNumber] = Owed,
            },
            [TaskCommand.RemindFieldNumber] = new(2),
            [TaskCommand.AuthorFieldNumber] = new(7),
            [TaskCommand.NodeFieldNumber] = new(5) { [ChangeNode.ActionFieldNumber] = new(Last(0, 0, 0, 14, 16)) },
            [TaskCommand.SettleFieldNumber] = new(Last(1, 1, 1, 1, 1, 2)) { [SettleLoss.BackupFieldNumber] = new(2) },
            [TaskCommand.BackfillFieldNumber] = new(4)
            {
                [StartBackfill.BackfillFieldNumber] = BackfillPlan,
                [StartBackfill.ExpectedFieldNumber] = Expected,
            },
            [TaskCommand.CancelBackfillFieldNumber] = new(3),
        };
}
