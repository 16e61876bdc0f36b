using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Fills in the defaults that depend on other fields or on a setting. Every way to create or change a task passes
/// <see cref="Fill"/>. The constant defaults are declared in <see cref="TaskFields"/>.
/// </summary>
/// <param name="oneTimeRetryForMs">The setting default_retry_for.</param>
internal sealed class TaskDefaults(long oneTimeRetryForMs)
{
    public const long PeriodicRetryForMs = RetryTime.UsualPeriodicForMs;

    /// <summary>Which of the fields without a constant default a request for a whole task has.</summary>
    public static Chosen ChosenIn(in TaskDraft task)
    {
        var chosen = Chosen.None;
        if (RetryOptions.AreGiven(in task))
            chosen |= Chosen.Retry;
        if (task.Has(TaskFields.Timeout))
            chosen |= Chosen.Timeout;
        if (task.Has(TaskFields.MustReport))
            chosen |= Chosen.MustReport;
        if (task.IsOneShot)
            return chosen;
        var namesZone = task.Has(TaskFields.Timezone) || ScheduleParser.NamesTimezone(task.Text(TaskFields.Format));
        return namesZone ? chosen | Chosen.Timezone : chosen;
    }

    /// <summary>
    /// For a request that has the name of a stored task: takes over the fields that a task keeps if they are left out.
    /// Another value would move the task, or fail a service that has not changed.
    /// </summary>
    public static void Keep(ref TaskDraft task, Chosen chosen, in TaskDraft stored)
    {
        var staysLongJob = task.IsSet(TaskFields.JobTimeout) && stored.IsSet(TaskFields.JobTimeout);
        if (staysLongJob && !chosen.HasFlag(Chosen.MustReport) && !JudgesResponse(in task))
            task.Take(TaskFields.MustReport, in stored);
        if (task.IsOneShot || stored.IsOneShot)
            return;

        if (!task.IsSet(TaskFields.Set))
            task.Take(TaskFields.Set, in stored);
        if (!chosen.HasFlag(Chosen.Timezone) && stored.IsSet(TaskFields.Timezone))
            task.Take(TaskFields.Timezone, in stored);
        var leavesDayOffOpen = task.IsSet(TaskFields.Calendar) && !task.IsSet(TaskFields.DayOff);
        if (leavesDayOffOpen && TaskCalendar.HasChosenSkip(in stored))
            task.Take(TaskFields.DayOff, in stored);
    }

    /// <summary>Completes the fields of a create or an update. Returns the error, or null.</summary>
    public ApiError? Fill(ref TaskDraft task)
    {
        var isPeriodic = task.Type == TaskType.Periodic;
        if (LeavesOut(in task, TaskFields.Timeout))
            task.Set(TaskFields.Timeout, DefaultTimeout.Of(isLongJob: task.IsSet(TaskFields.JobTimeout), isPeriodic));
        if (task.IsSet(TaskFields.JobTimeout) && LeavesOut(in task, TaskFields.MustReport))
            task.Set(TaskFields.MustReport, JudgesResponse(in task) ? 0 : 1);

        return RetryOptions.Complete(ref task, isPeriodic ? PeriodicRetryForMs : oneTimeRetryForMs);
    }

    private static bool LeavesOut(in TaskDraft task, TaskField field) =>
        task.IsUpdate ? task.IsReset(field) : !task.Has(field);

    private static bool JudgesResponse(in TaskDraft task) =>
        task.IsSet(TaskFields.Expect) || task.IsSet(TaskFields.OkStatus);
}

/// <summary>The fields that a request has, among those whose default can differ from one request to the next.</summary>
[Flags]
internal enum Chosen
{
    None = 0,
    Retry = 1,
    Timeout = 2,
    MustReport = 4,
    Timezone = 8,
    All = Retry | Timeout | MustReport | Timezone,
}
