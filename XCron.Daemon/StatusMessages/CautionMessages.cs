using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// What a person must know before a repair, for outputs that have no room for a whole message. It follows from the
/// fields of a response, and is in English, like the command line.
/// </summary>
internal static class CautionMessages
{
    /// <summary>Null if the finding has no caution, so that its explanation may be left out.</summary>
    public static string? Of(Finding found)
    {
        var run = found.WaitsFor ?? found.Backfill?.Run ?? found.Run;
        if (IsAllCaution(found))
            return string.Join(' ', (found.Message ?? "").Split('\n')[1..]);
        return run is null ? null : Of(run);
    }

    public static string? Of(RunResponse run) =>
        Of(new TaskTime { ScheduledTime = run.ScheduledTime, Work = run.Work, Caution = run.Caution });

    /// <summary>Null if no attempt has reached the service.</summary>
    public static string? OfWork(string? work) => WorkOf(new() { ScheduledTime = default, Work = work })?.English;

    private static string? Of(TaskTime run)
    {
        var text = Wording.Sentences(
            WorkOf(run),
            RunMessages.CautionOf(run),
            run.PauseNote is null ? null : RunMessages.PauseOf(run),
            run.SharedPauseTime is null ? null : new("The same pause covers other tasks.", "同一次暂停还包括其他任务。"));
        return ResponseValue.OrNull(text.English);
    }

    private static Wording? WorkOf(TaskTime run) => run switch
    {
        { Work: null, Caution: Cautions.InDoubt } => RunMessages.WorkOf(run with { Work = "unknown" }),
        { Work: "not_started" } => null,
        _ => RunMessages.WorkOf(run with { WorkDetail = null }),
    };

    /// <summary>Whether the explanation says what must happen before its command, or why it may do harm.</summary>
    private static bool IsAllCaution(Finding found) => found.Kind switch
    {
        FindingKinds.RunsPaused or FindingKinds.TasksPaused => found.PausedWithOthers || found.RunningOut
            || found.Detail == TaskWords.PausedByRestore
            || found.Tasks?.Any(static task => task.Detail is not null) == true,
        FindingKinds.RestoreUnfinished or FindingKinds.AheadOfClock => true,
        _ => false,
    };
}
