using System.Globalization;
using System.Threading.Channels;

namespace Demo;

/// <summary>
/// The shop's nightly settlement: a chain of three long jobs, and their worker. The demo plays the last ten
/// nights, one after another. In some nights the second step fails, and an operator repeats it a little later.
/// </summary>
internal sealed class NightSettlement(DemoApi api)
{
    public const string Path = "/night";

    private const int Nights = 10;
    private const int Hour = 2;
    private const int Batches = 20;
    private const int BadBatch = 13;

    private static readonly TimeSpan BatchTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan OperatorTime = TimeSpan.FromSeconds(20);

    private static readonly (string Name, string Doing, string Done)[] Steps =
    [
        ("night/settle", "settling", "48,211 payments are settled"),
        ("night/reconcile", "comparing", "the ledger agrees with the bank statement"),
        ("night/pay-out", "paying out", "312 merchants are paid"),
    ];

    private readonly Channel<Job> _jobs = Channel.CreateBounded<Job>(capacity: 100);

    /// <summary>Accepts the callback of a step.</summary>
    public Task AcceptAsync(HttpContext context)
    {
        var headers = context.Request.Headers;
        if (headers["X-Xcron-Test"] == "true")
            return Task.CompletedTask;
        _jobs.Writer.TryWrite(new Job(
            Array.FindIndex(Steps, step => step.Name == headers["X-Xcron-Task-Name"]),
            headers["X-Xcron-Run-Id"].ToString(),
            headers["X-Xcron-Report-Token"].ToString()));
        context.Response.StatusCode = StatusCodes.Status202Accepted;
        return Task.CompletedTask;
    }

    public async Task CreateAsync(string serviceUrl)
    {
        for (var i = 0; i < Steps.Length; i++)
        {
            var schedule = i == 0
                ? $"\"format\":\"0 {Hour} * * *\",\"timezone\":\"UTC\""
                : $"\"format\":\"@after {Steps[i - 1].Name}\"";
            await api.PostAsync("createTask", $$"""
                {"name":"{{Steps[i].Name}}",{{schedule}},"tags":{"team":"payments"},
                 "async":{"timeout":7200,"heartbeat":60},"callback":{"url":"{{serviceUrl}}{{Path}}"} }
                """);
        }
    }

    /// <summary>Plays the nights, and then waits for runs that somebody starts in the console.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var today = TimeProvider.System.GetUtcNow().AddHours(-Hour).Date;
        for (var daysAgo = Nights - 1; daysAgo >= 0; daysAgo--)
        {
            var time = new DateTimeOffset(today.AddDays(-daysAgo).AddHours(Hour), TimeSpan.Zero).ToUnixTimeSeconds();
            await api.PostAsync("runTask", $$"""{"name":"{{Steps[0].Name}}","scheduled_time":"{{time}}"}""");
            await PlayNightAsync(isBad: daysAgo % 3 == 0, stop);
        }

        while (true)
            await WorkAsync(await _jobs.Reader.ReadAsync(stop), fails: false, stop);
    }

    /// <summary>A task with followers or with an accepted run cannot be deleted, so these go first.</summary>
    public async Task DeleteAsync()
    {
        foreach (var (name, _, _) in Steps.Reverse())
        {
            while ((await api.PostAsync("deleteTask", $$"""{"name":"{{name}}"}""")).Code == DemoApi.IsRunning
                && (await api.GetAsync($"queryTask?name={name}")).Data.TryGetProperty("current_run", out var run))
                await api.PostAsync("cancelRun", $$"""{"run_id":"{{run.GetProperty("run_id")}}"}""");
        }
    }

    private async Task PlayNightAsync(bool isBad, CancellationToken stop)
    {
        while (true)
        {
            var job = await _jobs.Reader.ReadAsync(stop);
            var fails = isBad && job.Step == 1;
            if (!await WorkAsync(job, fails, stop) || job.Step == Steps.Length - 1)
                return;
            if (!fails)
                continue;

            isBad = false;
            await Task.Delay(OperatorTime, TimeProvider.System, stop);
            await api.PostAsync("runTask", $$"""{"name":"{{Steps[job.Step].Name}}","again":"{{job.RunId}}"}""");
        }
    }

    /// <summary>Returns false if somebody has cancelled the run.</summary>
    private async Task<bool> WorkAsync(Job job, bool fails, CancellationToken stop)
    {
        var (_, doing, done) = Steps[job.Step];
        for (var batch = 1; batch <= (fails ? BadBatch : Batches); batch++)
        {
            var progress = ((batch - 1.0) / Batches).ToString(CultureInfo.InvariantCulture);
            if (!await ReportAsync(job, "running", $"{doing} batch {batch} of {Batches}", $",\"progress\":{progress}"))
            {
                await ReportAsync(job, "failed", $"stopped before batch {batch}");
                return false;
            }

            await Task.Delay(BatchTime, TimeProvider.System, stop);
        }

        return await (fails
            ? ReportAsync(job, "failed", $"the bank statement for batch {BadBatch} is missing", ",\"retry\":false")
            : ReportAsync(job, "ok", done));
    }

    /// <summary>Returns whether the worker may go on.</summary>
    private async Task<bool> ReportAsync(Job job, string status, string message, string more = "")
    {
        var (code, data) = await api.PostAsync(
            "reportRun", $$"""{"token":"{{job.Token}}","status":"{{status}}","message":"{{message}}"{{more}} }""");
        return code == 0 && !data.GetProperty("stop").GetBoolean();
    }

    private sealed record Job(int Step, string RunId, string Token);
}
