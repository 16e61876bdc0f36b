using System.Text;
using XCron.Daemon.Cli.Output;

namespace XCron.Daemon.Tests.Cli;

internal sealed class HistoryCommandTests : CommandFixture
{
    [Test]
    public async Task History_and_get_say_what_became_of_an_order_that_was_deleted()
    {
        await Pipe.RunAsync("create", "1001", "+30m", $"{Receiver.Url}/cancel");
        await Pipe.RunAsync("delete", "1001", "--note", "=paid(), \"today\"", "--yes");

        var table = await Pipe.RunAsync("history", "1001");
        var csv = await Pipe.RunAsync("history", "--status", "deleted", "--csv");
        var shown = await Pipe.RunAsync("get", "1001");
        var early = await Pipe.RunAsync("history", "--since", "3d", "--prefix", "none/");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(table.Lines[1], Does.Contain("deleted").And.Contain("=paid()"), table.Errors);
        Assert.That(csv.Lines[1], Does.StartWith("1001,").And.EndWith(",\"'=paid(), \"\"today\"\"\"\r"));
        Assert.That(csv.Lines[1].Split(',').Length - 1, Is.EqualTo(csv.Lines[0].Split(',').Length));
        Assert.That(shown.Output, Does.Contain("deleted"));
        Assert.That((shown.Exit, shown.Errors.Contains("any more", StringComparison.Ordinal)), Is.EqualTo((1, true)));
        Assert.That(early.Errors, Does.Contain("nothing that matches").And.Contain("complete only from 20"));
    }

    [Test]
    public async Task The_number_of_an_order_finds_it_and_no_other_order()
    {
        foreach (var name in (string[])["order/7001/cancel", "order/70012/cancel"])
        {
            await Pipe.RunAsync("create", name, "+30m", $"{Receiver.Url}/cancel");
            await Pipe.RunAsync("delete", name, "--note", "已支付", "--yes");
        }

        var table = await Pipe.RunAsync("history", "7001");
        var json = await Pipe.RunAsync("history", "7001", "--json");
        var excel = await Pipe.RunAsync("history", "--search", "7001", "--excel");
        var early = await Pipe.RunAsync("history", "--search", "7001", "--ended-until", "2020-01-01");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(table.Lines[1..], Has.Length.EqualTo(1).And.All.Contain("order/7001/cancel"), table.Errors);
        Assert.That(json.Json.GetProperty("runs").GetArrayLength(), Is.Zero);
        Assert.That(excel.Lines, Has.Length.EqualTo(3));
        Assert.That((excel.Output[0], excel.Lines[1].Contains("已支付")), Is.EqualTo(('\uFEFF', true)));
        Assert.That(excel.Lines[1], Does.Match(@"/cancel,""=""""\d{12,}"""""","));
        Assert.That(early.Output, Is.Empty);
    }

    [TestCase("history")]
    [TestCase("runs")]
    public async Task Without_a_task_a_list_says_in_which_zone_its_dates_count(string command)
    {
        var berlin = Pipe with { Variables = new(Pipe.Variables) { ["TZ"] = "Europe/Berlin" } };

        var byDate = await berlin.RunAsync(command, "--prefix", "pay/", "--since", "2026-12-21", "--csv");
        var byAge = await berlin.RunAsync(command, "--prefix", "pay/", "--since", "7d", "--csv");

        Assert.That(byDate.Errors, Does.Contain("zone of this machine, Europe/Berlin"));
        Assert.That(byAge.Errors, Does.Not.Contain("zone"));
    }

    [TestCase("289057701458138645", "\"=\"\"289057701458138645\"\"\"")]
    [TestCase("007", "\"=\"\"007\"\"\"")]
    [TestCase("0", "0")]
    [TestCase("503", "503")]
    [TestCase("=289057701458138645", "'=289057701458138645")]
    public void Only_digits_that_Excel_would_change_are_written_as_its_text(string text, string cell) =>
        Assert.That(new StringBuilder().AppendCsv([text], isForExcel: true).ToString(), Is.EqualTo($"{cell}\r\n"));

    [Test]
    public async Task Get_finds_a_run_whose_task_is_gone()
    {
        await CreateAsync("past/job");
        var run = (await Pipe.RunAsync("run", "past/job", "--wait", "--json")).Json.GetProperty("run_id").GetString()!;
        await Pipe.RunAsync("delete", "past/job", "--yes");

        var shown = await Pipe.RunAsync("get", run);

        Assert.That((shown.Exit, shown.Lines.Length), Is.EqualTo((0, 2)), shown.Errors);
        Assert.That(shown.Lines[1], Does.Contain("past/job").And.Contain("succeeded"));
    }

    [TestCase("+1", "'+1")]
    [TestCase("  @SUM(A1)", "'  @SUM(A1)")]
    [TestCase("＝1", "'＝1")]
    [TestCase("a;=1", "\"a;'=1\"")]
    [TestCase("a\r\n-1", "a -1")]
    [TestCase("", "")]
    public void No_cell_is_a_formula(string text, string cell) =>
        Assert.That(new StringBuilder().AppendCsv([text], isForExcel: false).ToString(), Is.EqualTo($"{cell}\r\n"));
}
