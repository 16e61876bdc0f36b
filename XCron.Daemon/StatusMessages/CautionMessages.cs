using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What a person must know before a repair, for outputs that have no room for a whole message.</summary>
internal static class CautionMessages
{
    /// <summary>Empty if the run has no caution, so that its explanation may be left out.</summary>
    public static Wording Of(TaskTime run) => Wording.Sentences(
        WorkOf(run),
        RunMessages.CautionOf(run),
        run.PauseNote is null ? null : RunMessages.PauseOf(run),
        run.SharedPauseTime is null ? null : new("The same pause covers other tasks.", "同一次暂停还包括其他任务。"));

    /// <summary>In English, like the command line. Null if there is none.</summary>
    public static string? Of(RunResponse run) => ResponseValue.OrNull(
        Of(new TaskTime { ScheduledTime = run.ScheduledTime, Work = run.Work, Caution = run.Caution }).English);

    /// <summary>Null if no attempt has reached the service.</summary>
    public static string? OfWork(string? work) => WorkOf(new() { ScheduledTime = default, Work = work })?.English;

    /// <summary>Whether a retry may do the work twice.</summary>
    public static bool NeedsCare(TaskTime run) => run.Caution is not null || run.Work is "unknown" or "in_doubt";

    private static Wording? WorkOf(TaskTime run) => run switch
    {
        { Work: null, Caution: Cautions.InDoubt } => RunMessages.WorkOf(run with { Work = "unknown" }),
        { Work: "not_started" } => null,
        _ => RunMessages.WorkOf(run with { WorkDetail = null }),
    };
}
