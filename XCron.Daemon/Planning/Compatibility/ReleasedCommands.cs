using XCron.Daemon.State;
using XCron.Proto.Tasks;
using static XCron.Daemon.State.ClusterVersion;

namespace XCron.Daemon.Planning.Compatibility;

/// <summary>
/// The commands that an older release understands: which fields each message had, and which values each enum had.
/// <see cref="KnownCommands"/> uses this to keep newer commands out of the log during an upgrade.
/// </summary>
/// <remarks>
/// New fields get higher numbers, so it is enough to name the last field that a release had. <c>new(last: X)</c>
/// describes a message that no listed release has extended. <see cref="LastByRelease"/> describes a message that has
/// grown, with one row for each release that added fields. Enums are described in the same way. The entries in braces
/// describe the fields that are themselves messages, enums or texts with new forms.
/// <para>
/// For example, PauseTask ends with Name from V02 on, and with UntilMs from V06 on. So 0.5 understands a plain pause,
/// but not a pause that has an end.
/// </para>
/// <para>
/// The rows describe published releases, so they never change. A new release only adds rows.
/// </para>
/// </remarks>
internal sealed class ReleasedCommands
{
    // These numbers are gaps in tasks.proto, which has no names for them.
    private static readonly ulong[] GapsInCommand = [12, 13, 18, 19, 23, 25, 28, 29, 30, 31, 34, 35];
    private static readonly ulong[] UnusedInDefinition = [28, 32, 33];
    private static readonly ulong[] UnusedInRecord = [15];

    // A deciding attempt uses the field numbers of a finished run, but lacks these fields.
    private static readonly ulong[] UnusedInDecidingAttempt =
    [
        FinishedRunMessage.SecretsFieldNumber,
        FinishedRunMessage.AfterRunFieldNumber,
        FinishedRunMessage.HungUpFieldNumber,
        FinishedRunMessage.DecidingAttemptFieldNumber,
        FinishedRunMessage.MissedFieldNumber,
        FinishedRunMessage.MissedUntilMsFieldNumber,
        FinishedRunMessage.UrlChangedFieldNumber,
        FinishedRunMessage.MarksFieldNumber,
    ];

    private readonly ClusterVersion _release;
    private readonly MessageShape _command;

    private ReleasedCommands(ClusterVersion release)
    {
        _release = release;

        // The steps of a batch are never batches themselves.
        var batch = new MessageShape(last: Batch.ExpectedFieldNumber)
        {
            [Batch.StepsFieldNumber] = TaskCommandShape(batch: null),
            [Batch.ExpectedFieldNumber] = new(last: Expectation.HashFieldNumber),
        };
        _command = TaskCommandShape(batch);
    }

    public static ReleasedCommands Of02 { get; } = new(V02);

    public static ReleasedCommands Of03 { get; } = new(V03);

    public static ReleasedCommands Of04 { get; } = new(V04);

    public static ReleasedCommands Of05 { get; } = new(V05);

    public static ReleasedCommands Of06 { get; } = new(V06);

    public static ReleasedCommands Of07 { get; } = new(V07);

    /// <summary>Replace came with 0.3, and got a number below the last command of 0.2.</summary>
    private ulong[] UnusedCommands =>
        _release == V02 ? [.. GapsInCommand, TaskCommand.ReplaceFieldNumber] : GapsInCommand;

    private static MessageShape SessionShape => new(last: Session.IncarnationFieldNumber);

    private static MessageShape CalendarPlanShape => new(last: CalendarPlan.FirstMarkFieldNumber);

    private static MessageShape CalendarShape => new(last: CalendarMessage.ThroughFieldNumber);

    private static MessageShape SkippedTimesShape => new(last: SkippedTimes.CountFieldNumber);

    private static MessageShape ExpectedTaskShape => new(last: ExpectedTask.ReplaceFieldNumber);

    private static MessageShape BackfillShape => new(last: Backfill.StoppedByFieldNumber)
    {
        [Backfill.StepsFieldNumber] = new(last: BackfillStep.LeftOutFieldNumber),
    };

    private MessageShape DecidingAttemptShape => new(
        LastByRelease(
            (V04, DecidingAttemptMessage.ProgressFieldNumber),
            (V05, DecidingAttemptMessage.WorkerFieldNumber)),
        unused: UnusedInDecidingAttempt);

    private MessageShape OwedTimesShape => new(LastByRelease(
        (V04, OwedTimes.OlderFieldNumber),
        (V05, OwedTimes.LaterFieldNumber)))
    {
        [OwedTimes.TimesFieldNumber] = new(last: EvenTimes.MoreFieldNumber),
        [OwedTimes.OlderFieldNumber] = SkippedTimesShape,
    };

    // For the next four texts, null means that the release reads every text that is valid today.
    private MessageShape? BodyText => _release == V02 ? Text(TextsOf02.IsNewBody) : null;

    private MessageShape? TimezoneText => _release == V02 ? Text(TextsOf02.IsNewTimezone) : null;

    private MessageShape? ExpectText => _release <= V04 ? Text(TextsOf04.IsNewExpect) : null;

    private MessageShape? FormatText => _release switch
    {
        V02 => Text(TextsOf02.IsNewFormat),
        V03 or V04 => Text(TextsOf04.IsNewFormat),
        _ => null,
    };

    private MessageShape FinishedRunShape => new(LastByRelease(
        (V03, FinishedRunMessage.MessageFieldNumber),
        (V04, FinishedRunMessage.UrlChangedFieldNumber),
        (V05, FinishedRunMessage.LogFieldNumber)))
    {
        [FinishedRunMessage.DecidingAttemptFieldNumber] = DecidingAttemptShape,
    };

    private MessageShape TaskDefinitionShape => new(
        LastByRelease(
            (V02, TaskDefinition.NoAlertFieldNumber),
            (V03, TaskDefinition.SetFieldNumber),
            (V04, TaskDefinition.OkStatusFieldNumber),
            (V05, TaskDefinition.AsyncMustReportFieldNumber),
            (V07, TaskDefinition.RetryForMsFieldNumber)),
        unused: UnusedInDefinition)
    {
        [TaskDefinition.TypeFieldNumber] = new(last: (int)TaskType.OneShot),
        [TaskDefinition.FormatFieldNumber] = FormatText,
        [TaskDefinition.TimezoneFieldNumber] = TimezoneText,
        [TaskDefinition.BodyFieldNumber] = BodyText,
        [TaskDefinition.ExpectFieldNumber] = ExpectText,
        [TaskDefinition.HeadersFieldNumber] = new(last: Header.ValueFieldNumber),
        [TaskDefinition.MisfireFieldNumber] = new(last: (int)Misfire.FireAll),
        [TaskDefinition.TagsFieldNumber] = new(last: Tag.ValueFieldNumber),
        [TaskDefinition.OverlapFieldNumber] = new(last: (int)Overlap.Allow),
    };

    private MessageShape OpenRunShape => new(LastByRelease(
        (V03, OpenRunMessage.AfterRunFieldNumber),
        (V04, OpenRunMessage.HeldFieldNumber),
        (V05, OpenRunMessage.MarksFieldNumber),
        (V07, OpenRunMessage.UnreportedFieldNumber)))
    {
        [OpenRunMessage.ClaimedByFieldNumber] = SessionShape,
        [OpenRunMessage.LastAttemptFieldNumber] = FinishedRunShape,
        [OpenRunMessage.JobFieldNumber] = new(LastByRelease(
            (V03, LongJobMessage.StoppingFieldNumber),
            (V04, LongJobMessage.InDoubtFieldNumber),
            (V05, LongJobMessage.LogFieldNumber))),
        [OpenRunMessage.DecidingAttemptFieldNumber] = DecidingAttemptShape,
    };

    private MessageShape TaskRecordShape => new(
        LastByRelease(
            (V03, TaskRecordMessage.PlanFieldNumber),
            (V04, TaskRecordMessage.PauseFieldNumber),
            (V05, TaskRecordMessage.OwnBodiesFieldNumber),
            (V06, TaskRecordMessage.BackfillFieldNumber),
            (V07, TaskRecordMessage.FormerNameFieldNumber)),
        unused: UnusedInRecord)
    {
        [TaskRecordMessage.DefinitionFieldNumber] = TaskDefinitionShape,
        [TaskRecordMessage.OpenRunFieldNumber] = OpenRunShape,
        [TaskRecordMessage.LastRunFieldNumber] = FinishedRunShape,
        [TaskRecordMessage.MoreRunsFieldNumber] = OpenRunShape,
        [TaskRecordMessage.EarlierRunsFieldNumber] = new(last: RunHistoryMessage.RunsFieldNumber)
        {
            [RunHistoryMessage.RunsFieldNumber] = FinishedRunShape,
        },
        [TaskRecordMessage.PlanFieldNumber] = CalendarPlanShape,
        [TaskRecordMessage.OpenFailureFieldNumber] = FinishedRunShape,
        [TaskRecordMessage.LedgerFieldNumber] = new(LastByRelease(
            (V04, LedgerMessage.DebtsFieldNumber),
            (V05, LedgerMessage.SkipUntilMsFieldNumber))),
        [TaskRecordMessage.PauseFieldNumber] = new(LastByRelease(
            (V04, PauseMessage.NoteFieldNumber),
            (V06, PauseMessage.UntilMsFieldNumber))),
        [TaskRecordMessage.TakenTimesFieldNumber] = new(last: TimeRange.LastMsFieldNumber),
        [TaskRecordMessage.SettledTimesFieldNumber] = new(last: SettledTimesMessage.ExtraFieldNumber)
        {
            [SettledTimesMessage.DoneFieldNumber] = new(last: EvenTimes.MoreFieldNumber),
            [SettledTimesMessage.DismissedFieldNumber] = new(last: EvenTimes.MoreFieldNumber),
            [SettledTimesMessage.ForgottenFieldNumber] = new(last: TimeRange.LastMsFieldNumber),
            [SettledTimesMessage.ExtraFieldNumber] = new(last: EvenTimes.MoreFieldNumber),
        },
        [TaskRecordMessage.OwnBodiesFieldNumber] = new(last: OwnBodyMessage.FailureFieldNumber)
        {
            [OwnBodyMessage.FailureFieldNumber] = FinishedRunShape,
        },
        [TaskRecordMessage.BackfillFieldNumber] = new(last: BackfillStateMessage.BackfillsFieldNumber)
        {
            [BackfillStateMessage.StoppedRunFieldNumber] = FinishedRunShape,
            [BackfillStateMessage.BackfillsFieldNumber] = BackfillShape,
        },
    };

    private MessageShape RestoreItemShape => new(LastByRelease(
        (V03, RestoreItem.CalendarFieldNumber),
        (V04, RestoreItem.ChangeFieldNumber)))
    {
        [RestoreItem.TaskFieldNumber] = TaskRecordShape,
        [RestoreItem.QueueFieldNumber] = new(last: QueueMessage.WaitingFieldNumber),
        [RestoreItem.FailureFieldNumber] = new(LastByRelease(
            (V03, RestoreFailure.UnrepeatedFieldNumber),
            (V04, RestoreFailure.ForgottenUntilMsFieldNumber),
            (V05, RestoreFailure.MayReplaceFieldNumber)))
        {
            [RestoreFailure.FailedFieldNumber] = new(last: FailedRun.RunFieldNumber)
            {
                [FailedRun.DefinitionFieldNumber] = TaskDefinitionShape,
                [FailedRun.RunFieldNumber] = FinishedRunShape,
            },
        },
        [RestoreItem.CalendarFieldNumber] = CalendarShape,
        [RestoreItem.ChangeFieldNumber] = new(LastByRelease(
            (V04, RestoreChange.HasForgottenFieldNumber),
            (V05, RestoreChange.GapsFieldNumber)))
        {
            [RestoreChange.GapsFieldNumber] = new(last: JournalGap.UntilMsFieldNumber),
            [RestoreChange.EntryFieldNumber] = new(LastByRelease(
                (V04, ChangeEntry.IsJsonFieldNumber),
                (V05, ChangeEntry.NamesFieldNumber)))
            {
                [ChangeEntry.ActionFieldNumber] = new(LastByRelease(
                    (V04, (int)ChangeAction.Apply),
                    (V05, (int)ChangeAction.Lead),
                    (V06, (int)ChangeAction.Recover))),
                [ChangeEntry.KindFieldNumber] = new(LastByRelease(
                    (V04, (int)ChangeKind.Calendar),
                    (V05, (int)ChangeKind.Node))),
                [ChangeEntry.LongValuesFieldNumber] = new(last: LongValue.AfterFieldNumber),
            },
        },
    };

    /// <summary>Whether the release understands everything in an encoded TaskCommand.</summary>
    public bool Understands(ReadOnlySpan<byte> command) => _command.Fits(command);

    private static MessageShape Text(Func<string, bool> isNew) => new(last: 0) { IsNewText = isNew };

    /// <summary>
    /// The number of the last field or value that this release had. A row holds from its release on, until the next
    /// row. Returns 0 for a release before the first row, which did not have the message.
    /// </summary>
    private int LastByRelease(params ReadOnlySpan<(ClusterVersion Since, int Last)> rows)
    {
        var last = 0;
        foreach (var row in rows)
        {
            if (row.Since <= _release)
                last = row.Last;
        }

        return last;
    }

    private MessageShape TaskCommandShape(MessageShape? batch) => new(
        LastByRelease(
            (V02, TaskCommand.AlertFieldNumber),
            (V03, TaskCommand.BatchFieldNumber),
            (V04, TaskCommand.AuthorFieldNumber),
            (V05, TaskCommand.NodeFieldNumber),
            (V06, TaskCommand.CancelBackfillFieldNumber)),
        unused: UnusedCommands)
    {
        [TaskCommand.CreateFieldNumber] = new(last: CreateTasks.TasksFieldNumber)
        {
            [CreateTasks.TasksFieldNumber] = new(LastByRelease(
                (V02, CreateTask.MostDelayMsFieldNumber),
                (V03, CreateTask.PlanFieldNumber),
                (V07, CreateTask.FormerNameFieldNumber)))
            {
                [CreateTask.DefinitionFieldNumber] = TaskDefinitionShape,
                [CreateTask.PlanFieldNumber] = CalendarPlanShape,
            },
        },
        [TaskCommand.DeleteFieldNumber] = new(last: DeleteTask.NameFieldNumber),
        [TaskCommand.ClaimFieldNumber] = new(LastByRelease(
            (V02, ClaimRuns.WaitsFieldNumber),
            (V05, ClaimRuns.TargetWaitsFieldNumber)))
        {
            [ClaimRuns.SessionFieldNumber] = SessionShape,
            [ClaimRuns.ClaimsFieldNumber] = new(LastByRelease(
                (V02, ClaimRun.SendingFieldNumber),
                (V03, ClaimRun.DropsQueuedFieldNumber),
                (V04, ClaimRun.OwedFieldNumber)))
            {
                [ClaimRun.ActionFieldNumber] = new(LastByRelease(
                    (V02, (int)ClaimAction.GiveUp),
                    (V03, (int)ClaimAction.Replan),
                    (V04, (int)ClaimAction.SkipWaiting),
                    (V07, (int)ClaimAction.KeepFailed))),
                [ClaimRun.ReasonFieldNumber] = new(LastByRelease(
                    (V02, (int)SkipReason.End),
                    (V03, (int)SkipReason.Calendar),
                    (V04, (int)SkipReason.NewSchedule),
                    (V05, (int)SkipReason.Dismissed))),
                [ClaimRun.PlanFieldNumber] = CalendarPlanShape,
                [ClaimRun.OwedFieldNumber] = OwedTimesShape,
            },
            [ClaimRuns.WaitsFieldNumber] = new(last: QueueWait.WaitingFieldNumber),
            [ClaimRuns.TargetWaitsFieldNumber] = new(last: TargetWait.UntilMsFieldNumber),
        },
        [TaskCommand.FinishFieldNumber] = new(last: FinishAttempts.AttemptsFieldNumber)
        {
            [FinishAttempts.SessionFieldNumber] = SessionShape,
            [FinishAttempts.AttemptsFieldNumber] = new(LastByRelease(
                (V02, FinishAttempt.AnswerFieldNumber),
                (V03, FinishAttempt.InDoubtFieldNumber),
                (V04, FinishAttempt.WorkFieldNumber),
                (V05, FinishAttempt.AddressFieldNumber)))
            {
                [FinishAttempt.OutcomeFieldNumber] = new(LastByRelease(
                    (V02, (int)AttemptOutcome.Returned),
                    (V03, (int)AttemptOutcome.Accepted))),
            },
        },
        [TaskCommand.RenewFieldNumber] = new(LastByRelease(
            (V02, RenewSession.DiskFullFieldNumber),
            (V05, RenewSession.YieldsToFieldNumber)))
        {
            [RenewSession.SessionFieldNumber] = SessionShape,
        },
        [TaskCommand.PauseFieldNumber] = new(LastByRelease(
            (V02, PauseTask.NameFieldNumber),
            (V06, PauseTask.UntilMsFieldNumber))),
        [TaskCommand.ResumeFieldNumber] = new(LastByRelease(
            (V02, ResumeTask.NowMsFieldNumber),
            (V03, ResumeTask.PlanFieldNumber),
            (V04, ResumeTask.PauseMsFieldNumber)))
        {
            [ResumeTask.PlanFieldNumber] = CalendarPlanShape,
            [ResumeTask.SkippedFieldNumber] = SkippedTimesShape,
            [ResumeTask.OwedFieldNumber] = OwedTimesShape,
        },
        [TaskCommand.RunFieldNumber] = new(LastByRelease(
            (V02, RunTask.OffScheduleFieldNumber),
            (V05, RunTask.HadOwnBodyFieldNumber),
            (V07, RunTask.ExtraFieldNumber))),
        [TaskCommand.UpdateFieldNumber] = new(LastByRelease(
            (V02, UpdateTask.DropsQueuedFieldNumber),
            (V03, UpdateTask.UsedMsFieldNumber),
            (V04, UpdateTask.OwedFieldNumber),
            (V05, UpdateTask.CorrectedMsFieldNumber),
            (V06, UpdateTask.KeepsDayFieldNumber),
            (V07, UpdateTask.ComingFieldNumber)))
        {
            [UpdateTask.DefinitionFieldNumber] = TaskDefinitionShape,
            [UpdateTask.PlanFieldNumber] = CalendarPlanShape,
            [UpdateTask.SkippedFieldNumber] = SkippedTimesShape,
            [UpdateTask.OwedFieldNumber] = OwedTimesShape,
            [UpdateTask.ComingFieldNumber] = OwedTimesShape,
        },
        [TaskCommand.EndFieldNumber] = new(last: EndSession.ProposedFieldNumber)
        {
            [EndSession.SessionFieldNumber] = SessionShape,
        },
        [TaskCommand.DrainFieldNumber] = new(last: DrainSession.RenewalsFieldNumber),
        [TaskCommand.ImportFieldNumber] = new(last: ImportTasks.TasksFieldNumber)
        {
            [ImportTasks.TasksFieldNumber] = new(last: ImportTask.QueuedDueMsFieldNumber)
            {
                [ImportTask.DefinitionFieldNumber] = TaskDefinitionShape,
                [ImportTask.OpenRunsFieldNumber] = new(last: ImportRun.BodyFieldNumber)
                {
                    [ImportRun.BodyFieldNumber] = BodyText,
                },
            },
        },
        [TaskCommand.ReplaceFieldNumber] = new(last: ReplaceTasks.CountersFieldNumber)
        {
            [ReplaceTasks.TasksFieldNumber] = new(last: ReplaceTask.EndedFieldNumber)
            {
                [ReplaceTask.RecordFieldNumber] = TaskRecordShape,
                [ReplaceTask.EndedFieldNumber] = FinishedRunShape,
            },
        },
        [TaskCommand.SetQueueFieldNumber] = new(last: SetQueue.PausedFieldNumber),
        [TaskCommand.DeleteQueueFieldNumber] = new(last: DeleteQueue.NameFieldNumber),
        [TaskCommand.IncidentFieldNumber] = new(LastByRelease(
            (V02, ReportIncident.DetailFieldNumber),
            (V06, ReportIncident.IsQuietFieldNumber)))
        {
            [ReportIncident.KindFieldNumber] = new(LastByRelease(
                (V02, (int)IncidentKind.DiskNearlyFull),
                (V03, (int)IncidentKind.CalendarEnding),
                (V04, (int)IncidentKind.RunsOutstanding),
                (V05, (int)IncidentKind.MemoryNearlyFull),
                (V06, (int)IncidentKind.Finding))),
        },
        [TaskCommand.AlertFieldNumber] = new(LastByRelease(
            (V02, RecordAlert.ConfiguredFieldNumber),
            (V05, RecordAlert.WaitMsFieldNumber))),
        [TaskCommand.RaiseFieldNumber] = new(LastByRelease(
            (V03, RaiseVersion.VersionFieldNumber),
            (V06, RaiseVersion.NowMsFieldNumber))),
        [TaskCommand.RestoreFieldNumber] = new(LastByRelease(
            (V03, Restore.ShowsHistoryFieldNumber),
            (V05, Restore.ExpectedFieldNumber)))
        {
            [Restore.ItemsFieldNumber] = RestoreItemShape,
            [Restore.ExpectedFieldNumber] = ExpectedTaskShape,
        },
        [TaskCommand.ReportFieldNumber] = new(LastByRelease(
            (V03, ReportRun.ExpireAtMsFieldNumber),
            (V05, ReportRun.LogFieldNumber)))
        {
            [ReportRun.StatusFieldNumber] = new(last: (int)ReportStatus.Failed),
        },
        [TaskCommand.CancelFieldNumber] = new(last: CancelRun.ExpireAtMsFieldNumber),
        [TaskCommand.SetCalendarFieldNumber] = CalendarShape,
        [TaskCommand.DeleteCalendarFieldNumber] = new(last: DeleteCalendar.NameFieldNumber),
        [TaskCommand.BatchFieldNumber] = batch,
        [TaskCommand.RetryFieldNumber] = new(LastByRelease(
            (V04, RetryRun.NowMsFieldNumber),
            (V05, RetryRun.UnlessSettledFieldNumber))),
        [TaskCommand.WatchFieldNumber] = new(last: WatchDebts.TasksFieldNumber)
        {
            [WatchDebts.TasksFieldNumber] = new(last: WatchTask.NextOwedMsFieldNumber)
            {
                [WatchTask.OwedFieldNumber] = OwedTimesShape,
            },
        },
        [TaskCommand.DismissFieldNumber] = new(LastByRelease(
            (V04, DismissRun.OwedFieldNumber),
            (V05, DismissRun.AheadFieldNumber),
            (V06, DismissRun.RunsFollowersFieldNumber),
            (V07, DismissRun.ComingFieldNumber)))
        {
            [DismissRun.OwedFieldNumber] = OwedTimesShape,
            [DismissRun.ComingFieldNumber] = OwedTimesShape,
        },
        [TaskCommand.RemindFieldNumber] = new(last: RemindIncidents.NewsFieldNumber),
        [TaskCommand.AuthorFieldNumber] = new(last: Author.IsMemoryShortFieldNumber),
        [TaskCommand.NodeFieldNumber] = new(last: ChangeNode.IsWithdrawnFieldNumber)
        {
            [ChangeNode.ActionFieldNumber] = new(LastByRelease(
                (V05, (int)ChangeAction.Lead),
                (V06, (int)ChangeAction.Recover))),
        },
        [TaskCommand.SettleFieldNumber] = new(LastByRelease(
            (V06, SettleLoss.ClusterFieldNumber),
            (V07, SettleLoss.BackupFieldNumber)))
        {
            [SettleLoss.BackupFieldNumber] = new(last: RestoredBackup.LostFieldNumber),
        },
        [TaskCommand.BackfillFieldNumber] = new(last: StartBackfill.ExpectedFieldNumber)
        {
            [StartBackfill.BackfillFieldNumber] = BackfillShape,
            [StartBackfill.ExpectedFieldNumber] = ExpectedTaskShape,
        },
        [TaskCommand.CancelBackfillFieldNumber] = new(last: CancelBackfill.PlanFieldNumber),
    };
}
