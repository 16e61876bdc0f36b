using System.IO.Pipelines;
using System.Net;
using System.Text.Json.Nodes;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Cli;

/// <summary>What status advises where a person must decide, and whether the commands agree with it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class HarmlessAdviceTests : IAsyncDisposable
{
    private const string Nightly = "0 4 * * *";
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Night = $""" "timezone": "UTC", "done_within": 3600, {Once}""";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
    private readonly Desk _desk;

    public HarmlessAdviceTests() => _desk = new(_world);

    public async ValueTask DisposeAsync()
    {
        await _desk.DisposeAsync();
        _world.Dispose();
    }

    [Test]
    public async Task A_night_past_its_deadline_is_looked_at_and_can_be_retried()
    {
        await FailNightAsync($"{Night}, \"deadline\": 3600");

        Assert.That(await AdviceAsync(), Is.EqualTo("inspect past_deadline: retry dismiss"));
        Assert.That($"{(await FirstAsync())["actions"]![0]!["text"]}", Does.Contain("after its deadline"));
    }

    [Test]
    public async Task The_deadline_of_a_follower_counts_from_the_end_of_its_predecessor()
    {
        await FailNightAsync(Night);
        await _world.CreateAsync("export", "@after job", $"{Once}, \"deadline\": 3600");
        SucceedOnly("job");
        await TypeAsync("xcron retry job");

        Assert.That(await AdviceAsync(), Is.EqualTo("retry : retry dismiss"));
        await _world.PassHoursAsync(2);
        Assert.That(await AdviceAsync(), Is.EqualTo("inspect past_deadline: retry dismiss"));
    }

    [Test]
    public async Task A_resume_leaves_out_the_paused_price_that_is_not_due([Values(1, 6)] int due)
    {
        for (var number = 0; number <= due; number++)
            await _world.CreateAsync($"price/{number}", number == 0 ? "+9h" : "+5s");
        await TypeAsync("xcron pause price/0 --note 'wrong price'");
        await TypeAsync("xcron pause --match 'price/*'");
        await _world.PassAsync(6);

        Assert.That(
            $"{(await FirstAsync())["next"]!["command"]}",
            Is.EqualTo(due == 1 ? "xcron resume price/1" : "xcron list --match 'price/*' --state paused"));
        await _world.PassHoursAsync(10);
        Assert.That(await AdviceAsync(), Is.EqualTo("inspect : resume_all"));
        Assert.That($"{(await FirstAsync())["message"]}", Does.Contain("price/0 (wrong price)"));
    }

    [TestCase("xcron pause job --note booked", "paused_by_person", "has paused the task")]
    [TestCase("xcron run job", "run_by_hand", "A run by hand has succeeded")]
    public async Task After_the_act_of_a_person_no_retry_is_advised_and_each_warns(
        string act, string caution, string words)
    {
        await FailNightAsync($"{Night}, \"keep_runs\": 1");
        SucceedOnly("job");
        await TypeAsync(act);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await AdviceAsync(), Is.EqualTo($"inspect {caution}: retry dismiss"));
        Assert.That($"{(await FirstAsync())["message"]}", Does.Contain(words));
        foreach (var target in (string[])["job", "job --all", "--prefix job"])
            Assert.That((await TypeAsync($"xcron retry {target} --dry-run")).Errors, Does.Contain(words), target);
    }

    [Test]
    public async Task A_filter_leaves_out_a_paused_night_in_order()
    {
        await FailNightAsync($"{Night}, \"in_order\": true");
        await TypeAsync("xcron pause job");

        var outcome = await TypeAsync("xcron retry --prefix job");

        Assert.That((outcome.Output, _world.Calls.Count), Is.EqualTo(("Retried 0 runs.\n", 1)));
        Assert.That(await AdviceAsync(), Does.StartWith("inspect paused_by_person"));
    }

    [Test]
    public async Task A_dismissal_of_the_other_run_of_a_day_is_named()
    {
        await FailNightAsync(Night);
        await TypeAsync("xcron run job");
        await TypeAsync($"xcron dismiss job --at {_world.Calls[^1].Time}");

        Assert.That(await AdviceAsync(), Is.EqualTo("inspect day_is_dismissed: retry dismiss"));
    }

    [Test]
    public async Task A_refund_is_not_sent_in_bulk_once_its_payout_is_repaired()
    {
        await _world.CreateAsync("payout", "+1s", Once);
        await _world.CreateAsync("refund", "@after payout fails", Once);
        await _world.PassAsync(2);
        SucceedOnly("payout");
        await TypeAsync("xcron retry payout");

        await TypeAsync("xcron retry --prefix refund");

        Assert.That(_world.CallsOf("refund"), Has.Count.EqualTo(1));
        Assert.That(await AdviceAsync(), Is.EqualTo("inspect predecessor_repaired: retry dismiss"));
    }

    [Test]
    public async Task Ended_sales_can_be_dismissed_together_only_after_their_ends_are_sent()
    {
        foreach (var (name, deadline) in new[] { ("1/1", true), ("1/2", false), ("2/1", true) })
        {
            var options = """ "retry": {"for": "1m"} """ + (deadline ? ", \"deadline\": 60" : "");
            await _world.CreateAsync($"price/{name}", "+1s", options);
        }

        await _world.PassAsync(70);
        Assert.That(await AdviceAsync(), Is.EqualTo("retry : retry_all"));
        Assert.That((await TypeAsync("xcron dismiss --prefix price/ --dry-run")).Errors, Does.Contain("end of a sale"));
        var single = await TypeAsync("xcron retry price/1/1 --all");
        Assert.That((single.Exit, single.Output.Contains("Left out, and still unresolved: 1")), Is.EqualTo((1, true)));

        SucceedOnly("price/1/2");
        await TypeAsync($"{(await FirstAsync())["next"]!["command"]}");

        Assert.That(await AdviceAsync(), Is.EqualTo("inspect past_deadline: dismiss_all"));
    }

    [Test]
    public async Task A_gateway_that_gives_up_leaves_the_work_unknown([Values(504, 520, 524)] int status)
    {
        _world.Respond = JobWorld.Always((HttpStatusCode)status);
        await FailNightAsync(Night);

        await TypeAsync("xcron retry --prefix job");

        Assert.That((await AdviceAsync(), _world.Calls.Count), Is.EqualTo(("verify in_doubt: retry dismiss", 1)));
    }

    [Test]
    public async Task A_night_whose_response_was_cut_off_is_not_retried_without_a_check()
    {
        SucceedOnly("job");
        _world.Content = _ =>
        {
            _world.Clock.Advance(600_000);
            return new StreamContent(new Pipe().Reader.AsStream());
        };
        await FailNightAsync(Night);

        await TypeAsync("xcron retry --prefix job");

        Assert.That((await AdviceAsync(), _world.Calls.Count), Is.EqualTo(("verify in_doubt: retry dismiss", 1)));
    }

    [Test]
    public async Task A_failed_retry_of_a_dismissed_night_is_a_problem_until_it_succeeds()
    {
        await FailNightAsync(Night);
        await TypeAsync("xcron retry job");
        await TypeAsync("xcron dismiss job");
        Assert.That(await _desk.StatusAsync(), Is.Empty);

        await TypeAsync($"xcron retry {_world.Calls[0].RunId}");

        var found = await FirstAsync();
        Assert.That($"{ListOf(found)} {found["kind"]}", Is.EqualTo("problems retry_failed"));
        SucceedOnly("job");
        await TypeAsync($"{found["actions"]!.AsArray().Single()!["command"]}");
        Assert.That(await _desk.StatusAsync(), Is.Empty);
    }

    [Test]
    public async Task A_confirmed_dismissal_does_what_yes_does([Values] bool seesPlan)
    {
        const string Slow = """ "retry": {"max_attempts": 5, "min_backoff": 600, "max_backoff": 600} """;
        await _world.CreateAsync("job", Nightly, $"{Slow}, \"overlap\": \"allow\"");
        await TypeAsync("xcron run job");
        await TypeAsync("xcron run job --extra");

        var outcome = await _desk.TypeAsync("xcron dismiss --state retrying --until 1s", seesPlan);

        Assert.That((outcome.Exit, outcome.Output), Is.EqualTo((0, "Dismissed 2 runs.\n")), outcome.Errors);
    }

    [Test]
    public async Task A_follower_is_shown_in_the_zone_of_its_chain_and_its_date_selects_that_run()
    {
        const string Time = "2027-01-16 01:00:00 +08:00";
        SucceedOnly("job");
        await _world.CreateAsync("job", "0 1 * * *", """ "timezone": "Asia/Shanghai" """);
        await _world.CreateAsync("export", "@after job", Once);
        await _world.PassHoursAsync(48);

        string[] commands =
        [
            "get export", "runs export", $"get {_world.CallsOf("export")[0].RunId}",
            "retry export --at 2027-01-16 --dry-run", $"retry export --at '{Time}' --dry-run",
        ];
        foreach (var command in commands)
            Assert.That((await TypeAsync($"xcron {command}")).Output, Does.Contain(Time), command);
    }

    [TestCase("<!DOCTYPE html>\n<!--[if IE]> <p>x <![endif]--><title>A &amp; B</title><h1>A &amp; B</h1><style>p{")]
    [TestCase("<html><script>if (a<b) c()</script>A\r\n &amp; <b>B</b><a href=")]
    public async Task An_error_page_is_quoted_by_its_words(string page)
    {
        _world.Content = _ => new StringContent(page);
        await FailNightAsync(Night);

        Assert.That($"{(await FirstAsync())["message"]}", Does.Contain("The service said: \"A & B\"."));
    }

    private static string ListOf(JsonNode found) => found.Parent!.GetPropertyName();

    private void SucceedOnly(string task) => _world.Respond = call =>
        Task.FromResult<HttpStatusCode?>(call.Task == task ? HttpStatusCode.OK : HttpStatusCode.InternalServerError);

    private async Task FailNightAsync(string options)
    {
        await _world.CreateAsync("job", Nightly, options);
        await _world.PassHoursAsync(24);
    }

    private async Task<CommandOutcome> TypeAsync(string command)
    {
        var outcome = await _desk.TypeAsync(command);
        await _world.PassAsync(1.25);
        return outcome;
    }

    private async Task<JsonNode> FirstAsync() => (await _desk.StatusAsync())[0];

    /// <summary>The next step, the caution, and the actions.</summary>
    private async Task<string> AdviceAsync()
    {
        var found = await FirstAsync();
        var actions = (found["actions"]?.AsArray() ?? []).Select(static step => step!["action"]);
        return $"{found["next"]!["action"]} {(found["run"] ?? found["waits_for"])?["caution"]}: "
            + string.Join(' ', actions);
    }
}
