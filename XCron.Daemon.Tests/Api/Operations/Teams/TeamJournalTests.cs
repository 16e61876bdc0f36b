using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

internal sealed class TeamJournalTests
{
    [Test]
    public async Task A_team_sees_its_own_entries_its_part_of_a_summary_and_all_calendars()
    {
        var host = await TeamHost.CreateAsync(hasOthers: false);
        await CreateManyAsync(host, "pay/many/", "pay/many/");
        await CreateManyAsync(host, "pay/mixed/", "shop/mixed/");
        var id = await host.Running.CreateAsync("shop/moved");
        await host.AsOperatorAsync("updateTask", $$"""{"task_id":"{{id}}","name":"pay/moved"}""");
        await host.AsOperatorAsync("setQueue", """{"name":"shop/q"}""");
        await host.PostAsync("pauseTask", """{"name":"pay/moved"}""");

        var all = await host.GetAsync("listChanges", "read");
        var ofTask = await host.GetAsync($"listChanges?task_id={id}", "read");

        Assert.That(
            all.Data.GetProperty("changes").EnumerateArray().Select(static one =>
                (one.TryGetProperty("name", out var name) ? name : one.GetProperty("count")).ToString()),
            Is.EqualTo(["pay/moved", "15", "30", "pay/report", "pay/settle", "pay/q", "cn"]));
        Assert.That(all.Text + ofTask.Text, Does.Not.Contain("shop"));
        Assert.That(ofTask.Data.GetProperty("changes")[0].GetProperty("by").GetString(), Is.EqualTo("pay"));
    }

    [Test]
    public async Task A_team_sees_no_node_even_if_the_address_has_its_prefix()
    {
        var host = new RunningHost().Host;
        var team = new ApiEndpoints(host.Parts with { Keys = new([TeamHost.Hash("read", "pay-")]) });
        var request = ApiHost.Request("GET", "/xcron/listChanges");
        request.Request.Headers["X-Api-Key"] = "read";

        await host.PostAsync("/xcron/addPeer", """{"host":"pay-1:8899"}""");
        await team.HandleAsync(request);

        Assert.That((await host.GetAsync("/xcron/listChanges")).Text, Does.Contain("pay-1"));
        Assert.That((await ApiHost.ReadAsync(request)).Data.GetProperty("changes").GetArrayLength(), Is.Zero);
    }

    [Test]
    public async Task A_task_that_was_deleted_with_many_others_is_found_by_its_name()
    {
        var host = await TeamHost.CreateAsync(hasOthers: false);
        await CreateManyAsync(host, "pay/mixed/", "payroll/");
        await host.AsOperatorAsync("changeTasks", """{"action":"delete","name_prefix":"pay"}""");

        var own = (await host.GetAsync("listChanges?name=pay/mixed/28", "read")).Data;
        var foreign = await host.GetAsync("listChanges?name=payroll/1", "read");
        var byPrefix = (await host.Running.Host.GetAsync("/xcron/listChanges?name_prefix=payroll/")).Data;

        Assert.That(Shown(own), Is.EqualTo(["delete 17", "create 15"]));
        Assert.That(Shown(byPrefix), Is.EqualTo(["delete 32", "create 30"]));
        Assert.That(foreign.Text, Does.Not.Contain("delete"));
        Assert.That(Shown((await host.GetAsync("listChanges?name_prefix=pay/mixed/")).Data), Is.EqualTo(Shown(own)));
        Assert.That((await host.GetAsync("listChanges?name_prefix=payroll/")).Text, Does.Not.Contain("delete"));
        Assert.That((await host.GetAsync("listChanges?task_id=1021")).Text, Does.Contain("\"complete\":false"));

        static IEnumerable<string> Shown(JsonElement data) => data.GetProperty("changes").EnumerateArray()
            .Select(static one => $"{one.GetProperty("action")} {one.GetProperty("count")}");
    }

    [TestCase("order/1", false)]
    [TestCase("pay/1", true)]
    public async Task A_summary_that_may_hide_a_task_makes_the_list_incomplete(string name, bool isComplete)
    {
        var host = new RunningHost().Host;
        var summary = new ChangeEntry { IsSummary = true, Name = "order/", Count = 5, TimeMs = 1 };
        host.Parts.State.Tasks.Journal.Add(summary);

        var list = await host.GetAsync($"/xcron/listChanges?name={name}");

        Assert.That(list.Data.GetProperty("complete").GetBoolean(), Is.EqualTo(isComplete));
    }

    [Test]
    public async Task A_list_by_id_is_incomplete_if_the_create_was_dropped()
    {
        var running = new RunningHost();
        var id = await running.CreateAsync("job");
        var journal = running.State.Journal;
        var create = journal.Entries.Single();
        var gap = new JournalGap { Prefix = "job", UntilMs = create.Decode().TimeMs };
        journal.Remove(create);
        journal.Restore(new RestoreChange { Entry = new() { Name = "other", TimeMs = 1 }, Gaps = { gap } });

        var list = await running.Host.GetAsync($"/xcron/listChanges?task_id={id}");

        Assert.That(list.Data.GetProperty("complete").GetBoolean(), Is.False);
    }

    private static Task CreateManyAsync(TeamHost host, params string[] prefixes)
    {
        var tasks = Enumerable.Range(0, 30).Select(number =>
            $$"""{"name":"{{prefixes[number % 2]}}{{number}}",{{TeamHost.Hourly}},{{TeamHost.Callback}}}""");
        return host.AsOperatorAsync("createTasks", $$"""{"tasks":[{{string.Join(',', tasks)}}]}""");
    }
}
