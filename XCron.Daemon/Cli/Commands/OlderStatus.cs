using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// The findings of a server before 0.8 only count the tasks that are failing or outstanding. This class shows the first
/// few of them by name.
/// </summary>
internal static class OlderStatus
{
    private const int MaxShownTasks = 3;

    public static async Task ShowAsync(Invocation cli, Health health, List<Finding> problems)
    {
        if (IsOnlyCounted(FindingKinds.RunsOutstanding))
            ShowOutstanding(cli, [.. health.Outstanding?.Runs.Where(run => !IsBlocked(run)) ?? []]);
        if (IsOnlyCounted(FindingKinds.TasksFailing) && health.Failing is { } failing && failing.Tasks.Any())
            await ShowFailingAsync(cli, failing);

        bool IsOnlyCounted(string kind) => problems.Exists(found => found.Kind == kind && found.Tasks is null);

        // Whether the run waits for another one, and a finding about waiting times names its task already.
        bool IsBlocked(TaskRunResponse run) => run.WaitsFor is not null
            && problems.Any(found => found.WaitsFor is not null && found.Tasks!.Any(task => task.TaskId == run.TaskId));
    }

    private static void ShowOutstanding(Invocation cli, TaskRunResponse[] runs)
    {
        var table = new Table(
            new("OUTSTANDING", MinCells: Words.NameCells), Column.OfTimes("SCHEDULED"), "CAUSE", "WORK")
        {
            Zone = cli.Times.ZoneOfTable,
        };
        foreach (var run in runs.Take(MaxShownTasks))
            table.Add(run.Name ?? run.TaskId, cli.Cell(run.ScheduledTime), run.Cause, run.Work ?? Words.Nothing);
        if (!table.IsEmpty)
            cli.Terminal.Line();
        table.WriteTo(cli.Terminal);
        if (runs.Length > MaxShownTasks)
            cli.Terminal.Line(Styled.Dim("\"xcron runs --status outstanding\" shows all."));
    }

    /// <summary>Periodic tasks (type 1) come first, however many one-time tasks have failed since.</summary>
    private static async Task ShowFailingAsync(Invocation cli, TaskListResponse latest)
    {
        var periodic = await cli.Api.ListTasks(
            [("last_run", "failed"), ("type", "1"), ("order", "last_failure")], MaxShownTasks + 1)
            .ReadAsync().Select(static task => task.Data).ToArrayAsync(cli.Interrupt);
        if (await FamilyTable.ReadAsync(cli.Api, ("last_run", "failed")) is not { } families)
        {
            ShowFailing(cli, [.. periodic, .. latest.Tasks.Where(static task => !task.IsPeriodic)]);
            return;
        }

        ShowFailing(cli, periodic);
        cli.Terminal.Line();
        FamilyTable.Show(cli, families, MaxShownTasks);
    }

    private static void ShowFailing(Invocation cli, TaskResponse[] failing)
    {
        var table = new Table(new("FAILING TASK", MinCells: Words.NameCells), "FAILED", new("ERROR", MinCells: 20));
        foreach (var task in failing.Take(MaxShownTasks))
        {
            // A server of 0.3 has no open_failure.
            var failure = task.OpenFailure ?? task.LastRun;
            var ago = failure?.EndTime is { } end ? cli.Times.Relative(end) : Words.Nothing;
            table.Add(task.Label, ago, failure?.Error);
        }

        if (!table.IsEmpty)
            cli.Terminal.Line();
        table.WriteTo(cli.Terminal);
        if (failing.Length > MaxShownTasks)
            cli.Terminal.Line(Styled.Dim("\"xcron list --failing\" shows all."));
    }
}
