using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>What a real server has signed runs a job only if it is a run of that job.</summary>
[Parallelizable(ParallelScope.All)]
[Category("EndToEnd")]
internal sealed class SafeDefaultsTests
{
    private DaemonProcess _server = null!;

    [OneTimeSetUp]
    public async Task Start() => _server = await Shop.StartServerAsync();

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    public async Task A_test_succeeds_and_reaches_no_handler_and_no_filter()
    {
        await using var shop = new Shop(_server, "tested");
        shop.Jobs.AddEndpointFilter((call, next) =>
        {
            shop.Received.Enqueue("filter");
            return next(call);
        });
        shop.Jobs.MapPost("/plain", shop.Receive);
        shop.Jobs.MapGroup("/inner").MapPost("/long", shop.Receive).AsLongJob();
        shop.Jobs.MapPost("/job", shop.Receive).AsJob("tested/job");
        shop.Application.MapFormerJobRoute("/former", "tested/job");
        await shop.StartAsync(HealthStatus.Healthy, "declared");

        foreach (var path in (string[])["/jobs/plain", "/jobs/inner/long", "/jobs/job", "/former"])
        {
            var test = await TestAsync(shop.Url + path);

            Assert.That(shop.Received, Is.Empty, path);
            Assert.That((test.Text("status"), test.Text("answer")), Is.EqualTo(("ok", XCronCallbacks.TestAnswer)));
        }
    }

    [TestCase("/jobs/plain", "ok")]
    [TestCase("/jobs/tried", "failed")]
    public async Task Expect_judges_only_a_test_that_the_job_has_answered(string path, string status)
    {
        await using var shop = new Shop(_server, set: null);
        shop.Jobs.MapPost("/plain", shop.Receive);
        shop.Jobs.MapPost("/tried", shop.Receive).AcceptTests();
        await shop.Application.StartAsync();

        var test = await _server.PostAsync(
            "/xcron/testCallback", $$"""{"callback": {"url": "{{shop.Url}}{{path}}", "expect": "OK"} }""");

        Assert.That(test.GetProperty("data").Text("status"), Is.EqualTo(status));
    }

    [Test]
    public async Task A_test_with_a_wrong_signature_is_refused()
    {
        await using var shop = new Shop(
            _server, set: null, static options => options.SigningSecrets = [CallbackSignatureTests.NewSecret(12)]);
        shop.Jobs.MapPost("/plain", shop.Receive);
        await shop.Application.StartAsync();

        var test = await TestAsync($"{shop.Url}/jobs/plain");

        Assert.That((test.Text("status"), test.Count("http_status")), Is.EqualTo(("failed", 401)));
    }

    [TestCase(null, 401, 0)]
    [TestCase(false, 200, 1)]
    public async Task A_callback_for_a_partner_cannot_be_sent_on_to_a_job(bool? option, int status, int runs)
    {
        await using var shop = new Shop(
            _server, set: null, options => options.RequireFullSignature = option ?? options.RequireFullSignature);
        var overheard = new TaskCompletionSource<Dictionary<string, string>>(
            TaskCreationOptions.RunContinuationsAsynchronously);
        shop.Application.MapPost("/partner", (HttpRequest request) => overheard.TrySetResult(
            request.Headers.ToDictionary(static one => one.Key, static one => $"{one.Value}")));
        shop.Jobs.MapPost("/settle", shop.Receive);
        await shop.Application.StartAsync();
        await shop.Client.ScheduleAfterAsync($"partner/{status}", TimeSpan.Zero, "/partner");
        var headers = await overheard.Task.WaitAsync(TimeSpan.FromMinutes(1), TimeProvider.System);

        headers["X-Xcron-Scheduled-Time"] = "1798131600";
        using var http = new HttpClient();
        using var body = new StringContent("{}");
        foreach (var (name, value) in headers)
            http.DefaultRequestHeaders.TryAddWithoutValidation(name, value);
        using var response = await http.PostAsync(new Uri($"{shop.Url}/jobs/settle"), body);

        Assert.That(((int)response.StatusCode, shop.Received.Count), Is.EqualTo((status, runs)));
    }

    [Test]
    public async Task A_task_with_another_address_is_refused_with_the_setting()
    {
        await using var shop = new Shop(_server, set: null, static options => options.CallbackUrl = "http://a.test/b");
        shop.Jobs.MapPost("/plain", shop.Receive);
        await shop.Application.StartAsync();

        var test = await TestAsync($"{shop.Url}/jobs/plain");

        Assert.That(test.Text("answer"), Does.Contain("does not begin with XCron:CallbackUrl (a.test/b)"));
    }

    private async Task<JsonElement> TestAsync(string url) =>
        (await _server.PostAsync("/xcron/testCallback", $$"""{"callback": {"url": "{{url}}", "ok_status": [404]} }"""))
            .GetProperty("data");
}
