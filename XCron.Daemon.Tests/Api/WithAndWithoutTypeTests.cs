namespace XCron.Daemon.Tests.Api;

/// <summary>If the second run of a class sent the same requests as the first, it would pass and show nothing.</summary>
[WithAndWithoutType]
internal sealed class WithAndWithoutTypeTests
{
    [TestCase("createTask", "{'type':2,'format':'+1h'}", "{'format':'+1h'}")]
    [TestCase("createTask", "{'format':1800000001,'type':1}", "{'format':1800000001}")]
    [TestCase("createTask", "{'type':1,'format':'+1h'}", "{'type':1,'format':'+1h'}")]
    [TestCase("updateTask", "{'name':'a','format':'+1h'}", "{'type':2,'name':'a','format':'+1h'}")]
    [TestCase("apply", "{'tasks':[{'format':'@daily'}]}", "{'tasks':[{'type':1,'format':'@daily'}]}")]
    [TestCase(
        "createTasks", "{'tasks':[{'format':'+1h'},{'type':1,'format':'@daily'}]}",
        "{'tasks':[{'type':2,'format':'+1h'},{'format':'@daily'}]}")]
    [TestCase("import?paused=true", "{}\n{'task':{'type':2,'format':'+1h'}}\n{", "{}\n{'task':{'format':'+1h'}}\n{")]
    public void The_second_run_swaps_a_type_that_follows_from_the_format(string call, string written, string swapped)
    {
        var isSecondRun = TestContext.CurrentContext.Test.FullName.Contains(WithAndWithoutTypeAttribute.TypeSwapped);

        var request = ApiHost.Request("POST", $"/xcron/{call}", written.Replace('\'', '"')).Request;

        using var body = new StreamReader(request.Body);
        Assert.That(body.ReadToEnd().Replace(" ", "").Replace('"', '\''), Is.EqualTo(isSecondRun ? swapped : written));
    }
}
