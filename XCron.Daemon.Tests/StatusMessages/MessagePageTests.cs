using System.Reflection;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.StatusMessages;

/// <summary>Keeps messages.txt, on which a person can read every kind of message in both languages.</summary>
internal sealed class MessagePageTests
{
    /// <summary>Friday 1 January 2027, 01:00 in Shanghai.</summary>
    private const long NightMs = 1_798_736_400_000;

    private const long HourMs = 3_600_000;
    private const string Node = "10.0.0.2:9900";

    private static readonly Zone Shanghai = ZoneCatalog.TryFind("Asia/Shanghai", out var zone) ? zone : Zone.Utc;

    private static readonly TaskTime Night = new()
    {
        TaskId = "7", Name = "pay/transfer", ScheduledTime = new(NightMs), Timezone = "Asia/Shanghai",
    };

    private static readonly TaskTime Failed = Night with
    {
        Cause = "failed", Failures = 10, Error = "HTTP 503", Host = "bank.internal",
    };

    private static readonly TaskTime Blocking = Night with { Blocks = true, Waiting = 2, Outstanding = true };

    private static readonly TaskTime[] Runs =
    [
        With(
            Failed with { Cause = "retrying", Blocks = true, Waiting = 2, RetryTime = new(NightMs + (49 * HourMs)) },
            "fix_service"),
        With(Failed with { Error = "connection refused", Work = "not_started" }, "retry", "retry 7-1798736400000"),
        With(
            Failed with { Work = "failed", Answer = "no rate for EUR", Blocks = true },
            "retry",
            "retry 7-1798736400000"),
        With(Failed with { Error = "timed out after 30 s", Work = "unknown" }, "retry", "retry 7-1798736400000"),
        With(Failed with { Failures = 1, Error = "connection reset", Work = "in_doubt" }, "verify"),
        With(Failed with { OwnBody = true, Caution = "body_forgotten" }, "inspect"),
        With(
            Blocking with { Cause = "running", HeardTime = new(NightMs), GiveUpTime = new(NightMs + (72 * HourMs)) },
            "check_worker"),
        With(Blocking with { Cause = "paused" }, "resume", "resume pay/transfer"),
        With(Blocking with { Cause = "queue", Queue = "bank" }, "resume_queue", "queue resume bank"),
        With(Blocking with { Cause = "cancelled" }, "retry", "retry 7-1798736400000"),
        With(
            Night with { Cause = "skipped", Error = "the task was paused" },
            "retry",
            "retry pay/transfer --at 2027-01-01T01:00:00+08:00"),
        With(Night with { Cause = "earlier_run", Outstanding = true }, "inspect"),
        With(Night with { Cause = "needs", Outstanding = true }, "inspect"),
        With(Night with { Cause = "late", Outstanding = true }, "inspect"),
        With(Failed with { Cause = "paused", Failures = 1, Error = "HTTP 410" }, "resume", "resume pay/transfer"),
        With(Blocking with { Cause = "cancelled", HeardTime = new(NightMs) }, "check_worker"),
        Blocking with { Cause = "running", Outstanding = false, Next = new() { Action = "wait" } },
        Blocking with { Cause = "missing", Next = new() { Action = "create_task" } },
        Blocking with { Cause = "failed", TaskId = null, Name = null, Next = new() { Action = "ask_owner" } },
        With(Failed with { Blocks = true, FormerBody = true }, "retry", "retry 7-1798736400000"),
        With(Failed with { Caution = "paused_by_person", PausedBy = "ops", PauseNote = "booked by hand" }, "inspect"),
        With(Blocking with { Cause = "paused", PausedUntil = new(NightMs + (7 * HourMs)) }, "inspect"),
        With(
            Blocking with { Cause = "paused", SharedPauseTime = new(NightMs - HourMs) },
            "resume",
            "resume --pause-time 2027-01-01T00:00:00+08:00"),
        .. ((string[])["past_deadline", "run_by_hand", "day_is_dismissed", "predecessor_repaired", "day_is_done"])
            .Select(static caution => With(Failed with { Caution = caution }, "inspect")),
    ];

    private static readonly BackfillProgress Backfill = new()
    {
        TaskId = "7", Name = "pay/transfer", State = "stopped", Since = new(NightMs - HourMs),
        Until =
            new(NightMs + (239 * HourMs)), Timezone = "Asia/Shanghai", Total = 10, Done = 3, StartTime = new(NightMs),
    };

    private static readonly FailureCause[] SeveralCauses =
    [
        new() { Count = 10, Error = "HTTP 500", ErrorKind = "http_500", Endpoint = "http://shop/orders/*/cancel" },
        new() { Count = 3, Error = "connection refused", ErrorKind = "connection", Endpoint = "http://bank/refund" },
        new() { Count = 1, Error = "HTTP 404", ErrorKind = "http_404" },
    ];

    private static readonly Finding Retrying =
        Of("runs_retrying", "HTTP 404", "order/*/cancel") with { Endpoint = "http://shop/orders/*/cancel" };

    private static readonly Finding Paused = OfFamily("runs_paused", "resume_all", "resume") with { Until = null };

    private static readonly Finding[] All =
    [
        Of("no_leader"), Of("node_down"), Of("member_gone"), Of("member_gone", Findings.NotDown),
        Of("member_gone", Findings.HoldsLostChanges),
        Of("node_not_ready", "the disk hangs: writes to the log do not finish"), Of("node_not_ready", name: null),
        Of("node_cloned", "10.0.0.9"),
        Of("keys_missing", Findings.NoKeys), Of("peer_port_open"), Of("peer_port_open", name: null),
        Of("addresses_refused", "10.0.0.7, 10.0.0.9"),
        Of("stranger", "node 5c1e of another cluster"),
        Of("second_cluster", "stop this node, and empty its data directory"),
        Of("join_missing", """join = ["10.0.0.1:9900"]"""), Of("node_drained"),
        Of("link_broken", "no answer") with { Peer = "10.0.0.3:9900" }, Of("clock_wrong", "3600"),
        Of("settings_differ", "[callback] signing_secrets"), Of("settings_differ", Findings.NoKeys),
        Of("node_cannot_reach", "http://bank.internal (connection refused)"),
        Of("runs_late") with { Seconds = 75 }, Of("disk_nearly_full") with { Percent = 8 },
        Of("backup_failing", "HTTP 403"),
        Of("history_failing", "its files are slow or do not respond"), Of("history_copying"), Of("history_gap"),
        Of("certificate_expiring", "tls.peer_cert"),
        Of("certificate_expiring", "tls.peer_cert") with { Expired = true },
        Of("certificate_expiring", "tls.peer_ca"), Of("certificate_expiring", "tls.peer_ca") with { Expired = true },
        Of("link_broken", "its own certificate has expired") with { Peer = "10.0.0.3:9900" },
        Of("node_not_ready", "stopping takes longer than drain_timeout"), Of("runs_late"), Of("outage").ForTeams()!,
        .. from expired in (bool[])[false, true]
           from stops in (bool[])[false, true]
           select Of("calendar_ending", "2026-12-31", "cn") with { Expired = expired, StopsTasks = stops },
        Of("alerts_undeliverable", "connection refused", "dingtalk+https://oapi.dingtalk.com/…"),
        Of("memory_nearly_full") with { Percent = 85, Shares = [new() { Prefix = "order/", Percent = 90 }] },
        Of("writes_refused", "memory"),
        Of("writes_refused", "disk"), Of("writes_failing"), Of("writes_failing", name: null),
        Of("outage", "writes_failing"),
        Of("data_lost", "/backups/xcron-5f2c81d0-1-00000042-20270103T170000Z.jsonl.gz", "5f2c81d0"),
        Of("data_lost", name: null),
        Of("outage"), Of("calendar_ending", "2026-12-31", "cn"), Of("queue_paused", name: "bank"),
        Of("times_waiting") with { WaitsFor = Runs[0] },
        Of("runs_outstanding", name: "pay/transfer") with { Run = Runs[10] },
        Of("tasks_failing", name: "pay/transfer") with { Run = Runs[1] }, Of("needs_broken"), Of("predecessor_missing"),
        OfCustomers("tasks_failing") with { Run = Runs[1], Error = "connection refused" },
        OfCustomers("tasks_failing") with { Run = Runs[1], Causes = SeveralCauses, More = true },
        OfCustomers("runs_unresolved") with { Run = Runs[1] }, OfCustomers("runs_outstanding") with { Run = Runs[10] },
        OfCustomers("runs_retrying") with { Endpoint = "http://shop/sync", Detail = "HTTP 500", Answer = "locked" },
        OfCustomers("times_waiting") with { WaitsFor = Runs[0] },
        OfCustomers("backfill_stopped") with { Backfill = Backfill with { StoppedBy = "pause" } },
        Of("runs_late") with { Seconds = 75, Endpoint = "http://shop" },
        Of("runs_unresolved") with { Run = Runs[1] }, Of("runs_unresolved") with { Rest = true },
        Of("runs_retrying", "HTTP 503", "order/*/cancel") with { Endpoint = "http://shop/orders/*/cancel" },
        Of("runs_retrying", name: null) with { Endpoint = "http://shop/orders/*/cancel" },
        Of("runs_retrying", "HTTP 503", "order/*/cancel") with { Sparing = true },
        OfFamily("tasks_failing", "retry_all", "retry") with { Run = Runs[1], Error = "HTTP 500" },
        Retrying with { ServiceWorks = true }, Retrying with { ServiceWorks = true, CatchingUp = true },
        Retrying with { UrlChanged = true }, Retrying with { Count = 14, Causes = SeveralCauses },
        OfFamily("tasks_failing", "retry_all", "retry") with { Count = 16, Causes = SeveralCauses, OtherCauses = 2 },
        Paused, Paused with { Until = new(NightMs + HourMs) },
        Paused with { Until = new(NightMs + HourMs), RunningOut = true, AtRisk = 2 },
        Paused with { RunningOut = true, AtRisk = 1 },
        Paused with { PausedWithOthers = true, PauseTime = new(NightMs - HourMs), RunningOut = true },
        OfFamily("runs_expired", "dismiss_all", "dismiss"),
        Paused with { RunningOut = true, Detail = "restore" },
        Of("runs_paused", "queue", "order/*/cancel"), Of("more", "queue_paused"),
        OfFamily("runs_expired", "dismiss_all", "dismiss") with { Queue = "prices" },
        Of("runs_waiting", "max_per_host", "order/*/cancel") with { Endpoint = "http://shop/orders/*/cancel" },
        Of("runs_waiting", "node", "order/*/cancel"), Of("queue_backlog", "max_per_second", "prices"),
        Of("queue_backlog", "max_per_host", "prices") with { Until = null },
        Of("queue_backlog", "max_concurrent", "prices") with { RunningOut = true, Count = 600, AtRisk = 240 },
        Of("queue_backlog", "max_concurrent", "prices") with { RunningOut = true },
        Of("queue_backlog", "max_concurrent", "reports") with { RunningOut = true, AtRisk = 1, Stalled = true },
        Of("retry_failed", name: "pay/transfer") with { Run = Runs[^1] },
        Of("history_short", "max_bytes"), Of("history_short", "keep"),
        Of("tasks_failing") with { Rest = true }, Of("failures_dropped"), Of("restore_unfinished"),
        Of("restore_unfinished") with { Detail = Findings.OnlyOneTime },
        Of("ahead_of_clock"), Of("tasks_paused"), Of("tasks_held_back"), Of("tasks_held_back") with { Until = null },
        Of("tasks_held_back") with { Actions = [new() { Action = "try_now", Command = "xcron retry 8-1" }] },
        Of("runs_retrying", "HTTP 502; contact was lost after 15 s", "pay/month") with
        {
            Count = 1,
            Endpoint = "http://shop/month",
            Actions = [new() { Action = "try_now", Command = "xcron retry 8-1" }],
        },
        Of("backfill_stopped") with { Backfill = Backfill with { StoppedBy = "run", Run = Runs[1] } },
        .. ((string[])["run", "pause", "http_410", "restore"]).Select(
            static cause => Of("backfill_stopped") with { Backfill = Backfill with { StoppedBy = cause } }),
    ];

    [Test]
    public void The_page_has_every_kind_and_every_action()
    {
        using var _ = Assert.EnterMultipleScope();
        Assert.That(All.Select(static found => found.Kind).Distinct(), Is.EquivalentTo(ProblemKinds.All.Keys));
        Assert.That(Runs.Select(static run => run.Cause), Is.SupersetOf(ValuesOf(typeof(RunCauses))));
        Assert.That(
            Messages().Select(static one => one.Next?.Action).Distinct(),
            Is.SupersetOf(ValuesOf(typeof(NextActions)).Except([NextActions.Dismiss])));
    }

    [Test]
    public void No_message_uses_a_private_word() => Assert.That(
        Messages().Select(static message => message.In(Language.English)),
        Has.None.Match(
            "(?i)due time|scheduled time|for good|debt|owe[sd]|overdue|settled|held back|hold|backlog|\\bmissed|made "
                + "up|watched|by itself"));

    [Test]
    public async Task The_page_shows_what_the_catalogue_says()
    {
        var page = new StringBuilder(
            "Every kind of message, in English and in Chinese. MessagePageTests generates this file.\n");
        foreach (var message in Messages())
        {
            page.Append('\n').Append(message.In(Language.English)).Append('\n').Append(message.In(Language.Chinese))
                .Append('\n');
            if (message.Next?.Command is { } command)
                page.Append("$ ").Append(command).Append('\n');
        }

        var generated = Path.Combine(AppContext.BaseDirectory, "messages.txt");
        var kept = Path.Combine(Repository.Root, "XCron.Daemon.Tests", "StatusMessages", "messages.txt");
        await File.WriteAllTextAsync(generated, page.ToString());
        Assert.That(
            (await File.ReadAllTextAsync(kept)).ReplaceLineEndings("\n"), Is.EqualTo(page.ToString()),
            $"A message has changed. Read it aloud, and run: cp {generated} {kept}");
    }

    private static IEnumerable<Message> Messages()
    {
        var (task, time) = (AlertMessages.Task("pay/transfer", 7), InWords.TimeInZone(NightMs, Shanghai));
        var ends = All.Where(static found => found.Kind is not ("node_down" or "keys_missing"))
            .Where(static found => !ProblemKinds.Of(found).EndsQuietly)
            .Select(static found => FindingMessages.OfEnd(found, Shanghai));
        return
        [
            .. Runs.Select(static run => RunMessages.Of(run)),
            .. All.Select(static found => FindingMessages.Of(found, Shanghai))
            .DistinctBy(static one => one.In(Language.English)),
            AlertMessages.OfFurtherTasks(3, 120),
            new(
                Wording.JoinNonEmpty(
                    Wording.Same("\n"),
                    Enum.GetValues<NotificationKind>().Select(notification => AlertMessages.Of(notification, [task]))),
                Wording.None),
            new(
                Wording.Sentences(
                    AlertMessages.FailedSince(3, time), AlertMessages.SucceedsAgain, AlertMessages.StillUnresolved(1)),
                Wording.Sentences(
                    AlertMessages.WasDismissed(time),
                    AlertMessages.WasOutstanding(time),
                    AlertMessages.OutstandingInAll(2))),
            FindingMessages.OfEnd(Of("member_gone", Findings.Removed), Shanghai),
            new(
                Wording.JoinNonEmpty(Wording.Same("\n"), ends.Select(static end => end.Title).Distinct()),
                Wording.None),
        ];
    }

    private static TaskTime With(TaskTime run, string action, string command = "get pay/transfer") =>
        run with { Next = new() { Action = action, Command = $"xcron {command}" } };

    private static Finding OfCustomers(string kind) =>
        Of(kind, name: "customer/*/sync") with { Family = "customer/*/sync", Type = 1, Count = 3000 };

    private static Finding OfFamily(string kind, string action, string verb) => Of(kind, name: "order/*/cancel") with
    {
        Family = "order/*/cancel",
        Actions =
            [new() { Action = action, Command = CommandLines.ForFamily(verb, new() { Family = "order/*/cancel" }) }],
    };

    private static Finding Of(string kind, string? detail = null, string? name = Node) => new()
    {
        Kind = kind,
        Name = name,
        Detail = detail,
        Since = new(NightMs),
        Until = new(NightMs + (72 * HourMs)),
        Count = 2,
        Tasks = [new() { TaskId = "8", Name = "pay/month" }, new() { TaskId = "9", Name = "pay/report" }],
    };

    private static IEnumerable<object?> ValuesOf(Type constants) =>
        constants.GetFields(BindingFlags.Public | BindingFlags.Static).Select(static field => field.GetValue(null));
}
