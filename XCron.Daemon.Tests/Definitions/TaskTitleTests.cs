using System.Text.Json;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Definitions;

internal sealed class TaskTitleTests
{
    [TestCase("a")]
    [TestCase("结")]
    [TestCase("𠮷")]
    [TestCase("e\u0301")]
    [TestCase("👨‍👩‍👧‍👦")]
    public async Task A_title_has_up_to_200_characters_as_people_count_them(string character)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        var title = string.Concat(Enumerable.Repeat(character, 200));

        var longest = await CreateAsync(host, title);
        var tooLong = await CreateAsync(host, title + character);

        var shown = await host.GetAsync("/xcron/queryTask?task_id=1001");
        Assert.That((longest.Code, tooLong.Code), Is.EqualTo((0, 1000)));
        Assert.That(shown.Data.GetProperty("title").GetString(), Is.EqualTo(title));
    }

    [TestCase(0x00)]
    [TestCase(0x0A)]
    [TestCase(0x1B)]
    [TestCase(0x9B)]
    [TestCase(0x2028)]
    public async Task A_title_is_one_line_without_control_characters(int character)
    {
        var answer = await CreateAsync(new ApiHost(), $"a{(char)character}b");

        Assert.That(answer.Text, Does.Contain("title is").And.Contain("without control characters"));
    }

    [TestCase("%E7%BB%93%E7%AE%97", 1)]
    [TestCase("DAILY:", 1)]
    [TestCase("weekly", 0)]
    public async Task A_search_looks_at_the_title(string part, int count)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        await CreateAsync(host, "Daily: 每日结算");

        var answer = await host.GetAsync($"/xcron/listTasks?q={part}");

        Assert.That(answer.Data.GetProperty("tasks").GetArrayLength(), Is.EqualTo(count));
    }

    private static Task<ApiAnswer> CreateAsync(ApiHost host, string title) => host.PostAsync(
        "/xcron/createTask",
        JsonSerializer.Serialize(new { type = 2, format = "+1h", title, callback = new { url = "http://a.test" } }));
}
