using System.Net;
using System.Text.RegularExpressions;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class FormStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    [Test]
    public async Task Each_error_stands_at_its_field_in_chinese()
    {
        (string Page, string Field, string Typed, string Error)[] mistakes =
        [
            ("/new", "name", "日结", "“名称”不能是 \"日结\"。请填写：1 到 128 个字符"),
            ("/new", "url", "", "请填写此项"),
            ("/new", "url", "ftp://shop", "协议不受支持"),
            ("/new", "format", "61 * * * *", "分钟字段中的 '61' 超出范围"),
            ("/new", "timezone", "火星", "找不到“时区”"),
            ("/new", "body", "{订单", "无法识别请求体"),
            ("/new", "headers", "令牌", "每行请写成"),
            ("/new", "done_within", "五小时", "“完成时限”不能是"),
            ("/new", "max_backoff", "0", "且不小于“首次等待”"),
            ("/new", "job_timeout", "0.1", "“长任务的时限”不能是 0.1"),
            ("/new", "queue", "bank", "不存在。请先创建它"),
            ("/queues", "queue_name", "支付", "“名称”不能是"),
            ("/calendars", "calendar_name", "中国", "“名称”不能是"),
        ];
        await using var tab = await Browser.OpenAsync(Server.HttpAddress, "zh-CN");
        tab.ExpectedError = "400";

        foreach (var (page, field, typed, error) in mistakes)
        {
            await tab.GoToAsync(page);
            await (page == "/new"
                ? tab.Page.Locator("#url").FillAsync(Receiver.Url)
                : tab.Page.Locator("header.title button").ClickAsync());
            if (field == "done_within")
                await tab.Page.GetByLabel("这次留待修复").CheckAsync();
            var (control, message) = (tab.Page.Locator($"#{field}"), tab.Page.Locator($"#{field}-error"));
            await control.EvaluateAsync("control => control.closest('details')?.setAttribute('open', '')");
            await control.FillAsync(typed);
            await control.EvaluateAsync("control => control.closest('details')?.removeAttribute('open')");
            await tab.Page.Locator("main form button.primary").PressAsync("Enter");

            await Expect(message).ToContainTextAsync(error);
            await Expect(message).ToBeVisibleAsync();
            await Expect(control).ToBeFocusedAsync();
            await Expect(control).ToHaveAttributeAsync("aria-invalid", "true");
            await Expect(control).ToHaveAttributeAsync("aria-describedby", $"{field}-error");
            Assert.That(await message.InnerTextAsync(), Does.Not.Match("JSON|«|[a-z][ ._][a-z]"));
        }
    }

    /// <param name="hasClipboard">A page that came by http from another machine has none.</param>
    [Test]
    public async Task The_curl_line_masks_the_values_of_headers_and_copies_them([Values] bool hasClipboard)
    {
        var created = await Server.PostAsync("/xcron/createTask", $$"""
            {"type":1,"format":"@yearly",
             "callback":{"url":"{{Receiver.Url}}","headers":{"Authorization":"Bearer s3cret"} } }
            """);
        var id = created.GetProperty("data").GetProperty("task_id").GetString();
        await Tab.Page.Context.GrantPermissionsAsync(["clipboard-write"]);
        if (!hasClipboard)
            await Tab.Page.AddInitScriptAsync("delete Navigator.prototype.clipboard");

        foreach (var page in (string[])[$"/tasks/{id}", $"/new?from={id}"])
        {
            await Tab.GoToAsync(page);
            await Expect(Tab.Page.Locator(".code pre")).ToContainTextAsync("\"Authorization\": \"***\"");
            await Expect(Tab.Page.Locator("body")).Not.ToContainTextAsync("s3cret", new() { UseInnerText = true });
            await Tab.Page.Locator(".code button").ClickAsync();
            await Tab.SeesAsync("Copied");

            await Tab.GoToAsync("/new");
            await Tab.Page.Locator("#body").PressAsync("Control+v");
            await Expect(Tab.Page.Locator("#body")).ToHaveValueAsync(RealHeader());
        }
    }

    [GeneratedRegex("\"Authorization\": \"Bearer s3cret\"")]
    private static partial Regex RealHeader();

    [Test]
    public async Task Only_the_choice_for_a_settlement_puts_a_task_in_order()
    {
        await Tab.GoToAsync("/new");
        await Tab.Page.Locator("#url").FillAsync(Receiver.Url);
        await Tab.Page.Locator("#name").FillAsync("settle");
        await Tab.Page.GetByText("Limits and late runs").ClickAsync();
        await Tab.Page.Locator("#overlap").SelectOptionAsync("skip");
        await Tab.Page.Locator("#deadline").FillAsync("60");
        await Tab.Page.Locator("[name=promise]").Nth(1).CheckAsync();
        Assert.That(await SavesInOrderAsync(), Is.True);

        var edit = $"{Tab.Page.Url}/edit";
        await Tab.GoToAsync(edit);
        await Tab.Page.GetByLabel("keep the run open for a repair").CheckAsync();
        Assert.That(await SavesInOrderAsync(), Is.False);

        await Tab.GoToAsync(edit);
        await Expect(Tab.Page.GetByLabel("keep the run open for a repair")).ToBeCheckedAsync();
        await Tab.Page.Locator("#title").FillAsync("Settlement");
        Assert.That(await SavesInOrderAsync(), Is.False);
    }

    [GeneratedRegex(@"/tasks/\d+$")]
    private static partial Regex TaskPage();

    private async Task<bool> SavesInOrderAsync()
    {
        await Tab.Page.Locator("main form button.primary").PressAsync("Enter");
        await Expect(Tab.Page).ToHaveURLAsync(TaskPage());
        var task = (await Server.GetAsync("/xcron/queryTask?name=settle")).GetProperty("data");
        return task.TryGetProperty("in_order", out var inOrder) && inOrder.GetBoolean();
    }
}
