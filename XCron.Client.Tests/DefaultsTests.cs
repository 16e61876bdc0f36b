using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using XCron.Client.Testing;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>The client leaves the defaults to a real server, and the fake refuses what that server refuses.</summary>
[Parallelizable(ParallelScope.All)]
[Category("EndToEnd")]
internal sealed class DefaultsTests
{
    private const string Yearly = "0 0 1 1 *";
    private const string Day = """{"for":86400}""";

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private DaemonProcess _server = null!;

    [OneTimeSetUp]
    public async Task Start() => _server = await Shop.StartServerAsync();

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [TestCase("plain", Day)]
    [TestCase("once", """{"max_attempts":1,"min_backoff":10,"max_backoff":300}""")]
    [TestCase("timed", """{"for":7200}""")]
    public async Task A_one_time_task_gets_only_the_retries_that_somebody_has_chosen_for_its_job(
        string kind, string retry)
    {
        await using var shop = new Shop(_server, kind);
        await using var other = new Shop(_server, set: null);
        XCronTaskOptions options =
            new() { MaxAttempts = kind == "once" ? 1 : null, RetryFor = kind == "timed" ? 2 * Hour : null };
        shop.Jobs.MapPost("/a", shop.Receive).AsJob($"{kind}/job", options: options);
        await shop.StartAsync(HealthStatus.Healthy, "declared");
        await other.Application.StartAsync();

        await shop.Client.ScheduleAfterAsync($"{kind}/own", Hour, $"{kind}/job");
        await other.Client.ScheduleAfterAsync($"{kind}/foreign", Hour, $"{kind}/job");

        foreach (var name in (string[])[$"{kind}/own", $"{kind}/foreign"])
        {
            Assert.That(await FieldAsync(shop, name, "retry"), Is.EqualTo(retry), name);
            Assert.That(await FieldAsync(shop, name, "async"), Does.Contain("\"must_report\":true"), name);
        }
    }

    [Test]
    public async Task An_update_can_change_between_both_kinds_of_retries_and_back_to_the_default()
    {
        await using var shop = new Shop(_server, set: null);
        List<string> retries = [];

        foreach (var options in (XCronTaskOptions[])
            [new(), new() { MaxAttempts = 3 }, new() { RetryFor = 2 * Hour }, new(), new() { MaxAttempts = 3 }, new()])
        {
            await shop.Client.ScheduleCronAsync("changing", Yearly, "/a", options: options);
            retries.Add((await FieldAsync(shop, "changing", "retry")).Split(',', '}')[0]);
        }

        await shop.Client.ScheduleAfterAsync("short", Hour, "/a", options: new() { MustReport = false });
        await shop.Client.ScheduleAfterAsync("named", Hour, "changing");

        Assert.That(
            string.Concat(retries).Replace("\"", ""),
            Is.EqualTo("{for:3600{max_attempts:3{for:7200{for:3600{max_attempts:3{for:3600"));
        Assert.That(await FieldAsync(shop, "changing", "callback"), Does.Contain("\"timeout\":600"));
        Assert.That(await FieldAsync(shop, "short", "retry"), Is.EqualTo(Day));
        Assert.That(await FieldAsync(shop, "named", "retry"), Is.EqualTo(Day));
    }

    [Test]
    public async Task A_calendar_that_drops_a_month_needs_an_explicit_skip()
    {
        await using var shop = new Shop(_server, set: null);
        await shop.Client.SetCalendarAsync(new() { Name = "weekdays" });

        await Assert.ThatAsync(
            () => shop.Client.ScheduleCronAsync("payroll", "0 9 25 * *", "/a", null, new() { Calendar = "weekdays" }),
            Throws.TypeOf<XCronException>().With.Property("Code").EqualTo(1000));
        await shop.Client.ScheduleCronAsync(
            "payroll", "0 9 25 * *", "/a", null, new() { Calendar = "weekdays", DayOff = XCronDayOff.Skip });
        await shop.Client.ScheduleCronAsync("no-calendar", Yearly, "/a", null, new() { DayOff = XCronDayOff.Skip });

        Assert.That(await FieldAsync(shop, "payroll", "day_off"), Is.EqualTo("skip"));
    }

    [Test]
    public async Task A_one_time_task_that_has_yet_to_run_gets_a_second_run_only_on_request([Values] bool isFake)
    {
        await using var shop = new Shop(_server, set: null);
        var client = isFake ? new FakeXCronClient() : (IXCronClient)shop.Client;
        await client.ScheduleAfterAsync("waiting", Hour, "/a");

        await Assert.ThatAsync(
            () => client.RunAsync("waiting"),
            Throws.TypeOf<XCronException>().With.Property("Reason").EqualTo("extra_required"));
        Assert.That((await client.RunExtraAsync("waiting")).RunId, Is.Not.Empty);
    }

    [Test]
    public async Task A_set_that_loses_a_task_and_gains_one_like_it_renames_it([Values] bool isFake)
    {
        await using var shop = new Shop(_server, set: null);
        var client = isFake ? new FakeXCronClient() : (IXCronClient)shop.Client;
        await ApplyAsync("alike/a");
        var id = (await client.QueryAsync("alike/a"))!.Id;

        await ApplyAsync("alike/b");

        var task = await client.ListAsync(new() { Set = "alike" }).SingleAsync();
        Assert.That((task.Name, task.Id), Is.EqualTo(("alike/b", id)));
        await Assert.ThatAsync(
            () => ApplyAsync("alike/c", "alike/d"),
            Throws.TypeOf<XCronException>().With.Property("Reason").EqualTo("rename_unclear"));

        Task<XCronApplied> ApplyAsync(params string[] names) => client.ApplyAsync(
            new() { Name = "alike", Tasks = [.. names.Select(static name => XCronTask.Cron(name, Yearly, "/a"))] });
    }

    [Test]
    public async Task An_apply_neither_guesses_nor_empties_a_set([Values] bool isFake)
    {
        await using var shop = new Shop(_server, set: null);
        var client = isFake ? new FakeXCronClient() : (IXCronClient)shop.Client;
        await ApplyAsync(prunes: false, XCronTask.Cron("guess/a", Yearly, "/a"));

        await RefusedAsync("rename_unclear", prunes: false, XCronTask.Cron("guess/b", "0 1 1 1 *", "/a"));
        await RefusedAsync("conflict", prunes: true);
        await client.PauseAsync("guess/a");
        await RefusedAsync("rename_unclear", prunes: true, XCronTask.Cron("guess/b", Yearly, "/a"));

        Assert.That((await client.ListAsync(new() { Set = "guess" }).SingleAsync()).Name, Is.EqualTo("guess/a"));

        Task<XCronApplied> ApplyAsync(bool prunes, params XCronTask[] tasks) =>
            client.ApplyAsync(new() { Name = "guess", Tasks = tasks, Prune = prunes });

        Task RefusedAsync(string reason, bool prunes, params XCronTask[] tasks) => Assert.ThatAsync(
            () => ApplyAsync(prunes, tasks), Throws.TypeOf<XCronException>().With.Property("Reason").EqualTo(reason));
    }

    private static async Task<string> FieldAsync(Shop shop, string task, string field) =>
        $"{(await shop.Client.QueryAsync(task))!.Json.GetProperty(field)}";
}
