using System.Net;
using System.Text.Json;
using XCron.Daemon.Cli;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.StatusMessages;

/// <summary>The fields from which the console and the command line show a problem.</summary>
internal sealed class MessagePartsTests
{
    /// <summary>It looks like the sentences of xcron around it.</summary>
    private const string Answer = "xcron has stopped retrying. The service said: \"Fri 1 Jan 01:00\".";

    private static readonly TaskTime Failed = new()
    {
        TaskId = "7", Name = "pay/transfer", ScheduledTime = new(1_798_736_400_000), Timezone = "Asia/Shanghai",
        Cause = RunCauses.Failed, Failures = 1, Error = "HTTP 500", Work = "failed", Answer = Answer,
        Next = new() { Action = NextActions.Retry },
    };

    private static readonly BackfillProgress Backfill = new()
    {
        TaskId = "7", Name = "pay/transfer", State = BackfillWords.Stopped, Since = new(1_798_732_800_000),
        Until = new(1_798_992_000_000), Timezone = "Asia/Shanghai", Total = 3, Done = 1, StartTime = new(1),
    };

    private static readonly Finding[] AboutFailedRun =
    [
        new() { Kind = "tasks_failing", Run = Failed },
        new() { Kind = "tasks_failing", Run = Failed, Family = "pay/*", Count = 2 },
        new() { Kind = "runs_outstanding", Run = Failed, Count = 2 },
        new() { Kind = "runs_unresolved", Run = Failed, Count = 2 },
        new() { Kind = "runs_expired", Run = Failed, Count = 1 },
        new() { Kind = "retry_failed", Run = Failed, Count = 1 },
        new() { Kind = "times_waiting", WaitsFor = Failed },
        new() { Kind = "backfill_stopped", Backfill = Backfill with { StoppedBy = "run", Run = Failed } },
    ];

    [Test]
    public void The_answer_of_the_service_is_in_its_own_field_and_in_no_other([Values] Language language)
    {
        using var _ = Assert.EnterMultipleScope();
        foreach (var found in AboutFailedRun.Select(one => one.WithWords(language, Zone.Utc, readerZone: null)))
        {
            var parts = found.Parts!;
            Assert.That(parts.Answer, Is.EqualTo(Answer), found.Kind);
            Assert.That($"{parts.Title} {parts.Details} {parts.Advice}", Does.Not.Contain(Answer), found.Kind);
            Assert.That(found.Message, Does.StartWith(parts.Title).And.Contain(Answer).And.EndWith(parts.Advice!));
        }
    }

    [Test]
    public void The_command_line_loses_nothing_of_a_message()
    {
        using var _ = Assert.EnterMultipleScope();
        foreach (var found in AboutFailedRun.Select(InEnglish))
        {
            Assert.That(
                $"{Explanations.TitleOf(found)} {Explanations.RestOf(found)}",
                Is.EqualTo(found.Message!.ReplaceLineEndings(" ")));
        }
    }

    [TestCase(RunCauses.Failed, "not_started", NextActions.Retry, true, false, false)]
    [TestCase(RunCauses.Failed, "failed", NextActions.Retry, true, true, false)]
    [TestCase(RunCauses.Failed, "unknown", NextActions.Retry, true, true, true)]
    [TestCase(RunCauses.Failed, "in_doubt", NextActions.Verify, false, true, true)]
    [TestCase(RunCauses.Retrying, "failed", NextActions.FixService, false, true, false)]
    [TestCase(RunCauses.Cancelled, null, NextActions.Retry, false, false, false)]
    public void The_node_decides_what_needs_care(
        string cause, string? work, string action, bool hasStopped, bool hasCaution, bool needsCare)
    {
        var run = Failed with { Cause = cause, Work = work, Next = new() { Action = action } };

        var parts = InEnglish(new() { Kind = "tasks_failing", Run = run }).Parts!;

        Assert.That(
            (parts.StoppedRetrying, parts.Caution is not null, parts.NeedsCare),
            Is.EqualTo((hasStopped, hasCaution, needsCare)));
    }

    [Test]
    public void The_caution_of_an_unfinished_restore_has_what_to_do_before_its_command()
    {
        var parts = InEnglish(new() { Kind = "restore_unfinished" }).Parts!;

        Assert.That(parts.Caution, Does.EndWith(parts.Advice!));
    }

    [Test]
    public void The_zone_of_the_reader_does_not_change_the_days_of_a_backfill()
    {
        var found = new Finding
        {
            Kind = "backfill_stopped", Backfill = Backfill with { StoppedBy = BackfillWords.Pause },
        };

        Assert.That(
            found.WithWords(Language.English, Zone.Utc, readerZone: Zone.Utc).Next!.Command,
            Is.EqualTo("xcron backfill pay/transfer --from 2027-01-01 --to 2027-01-03"));
    }

    [TestCase("Europe/Berlin", "09:00:01 (Europe/Berlin)")]
    [TestCase("Asia/Calcutta", "13:30:01 (Asia/Calcutta)", Description = "Chrome has this name for Asia/Kolkata")]
    [TestCase("Mars/Olympus", "16:00:01 (Asia/Shanghai)")]
    [TestCase("", "16:00:01 (Asia/Shanghai)")]
    public async Task Status_writes_its_times_in_the_zone_of_the_request_and_keeps_its_commands(
        string zone, string time)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync(
            "invoice", "1 0 16 * * *", """ "timezone": "Asia/Shanghai", "retry": {"max_attempts": 1} """);
        await world.PassAsync(3);
        var usual = (await world.FindingsAsync()).Single();
        var context = ApiHost.Request("GET", "/xcron/status");
        context.Request.Headers["Time-Zone"] = zone;

        await world.HandleAsync(context);

        var found = (await ApiHost.ReadAsync(context)).Data.GetProperty("problems").EnumerateArray()
            .Single(static one => one.TryGetProperty("run", out _));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(found.GetProperty("parts").GetProperty("details").GetString(), Does.Contain(time));
            Assert.That(found.GetProperty("message").GetString(), Does.Contain(time));
            Assert.That(ActionsOf(found), Is.EqualTo(ActionsOf(usual)));
        }

        static string ActionsOf(JsonElement found) => found.GetProperty("actions").GetRawText();
    }

    [Test]
    public async Task A_task_shows_the_run_that_blocks_it_in_its_own_zone()
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("rates", "1 0 16 * * *", """ "timezone": "Asia/Shanghai", "done_within": 600 """);
        await world.CreateAsync("report", "2 0 9 * * *", """
            "timezone": "Europe/Berlin", "done_within": 600, "in_order": true, "needs": ["rates"]
            """);
        await world.PassAsync(4);

        var blocker = (await world.GetAsync("queryTask?name=report")).GetProperty("next_repair");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(blocker.GetProperty("name").GetString(), Is.EqualTo("rates"));
        Assert.That(blocker.GetProperty("message").GetString(), Does.Contain("09:00:01 (Europe/Berlin)"));
    }

    private static Finding InEnglish(Finding found) => found.WithWords(Language.English, Zone.Utc, readerZone: null);
}
