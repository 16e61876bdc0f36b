using System.Globalization;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Definitions;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Tests.Contract.Times;
using XCron.Daemon.Tests.Hosting.Configuration;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>Times. Where .NET can read the same text by ISO 8601, both must agree.</summary>
internal sealed class TimeFuzzer : Fuzzer
{
    public override string[] Reaches => ["read", "refused", "same as .NET"];

    protected override Task<string[]> SamplesAsync() => Task.FromResult(TimeParserTests.Forms);

    protected override Task<string> TryAsync(int sample, byte[] input)
    {
        OneShotTime.Read(input, "Europe/Berlin"u8, TimeParserTests.NowMs, out _);
        if (TimeParser.Read("since", input, TimeParserTests.NowMs, null, out var unixMs) is not null)
            return Task.FromResult("refused");
        Assert.That(unixMs, Is.InRange(0, UnixTime.LastMs));
        var isIso = DateTimeOffset.TryParseExact(
            Encoding.UTF8.GetString(input), "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", CultureInfo.InvariantCulture,
            DateTimeStyles.None, out var expected);
        if (isIso)
            Assert.That(unixMs, Is.EqualTo(expected.ToUnixTimeMilliseconds()));
        return Task.FromResult(isIso ? "same as .NET" : "read");
    }
}

/// <summary>Schedules. A preview also computes their times and describes them.</summary>
internal sealed class CronFuzzer : ApiFuzzer
{
    public override string[] Reaches => ["0", "1010", "1011"];

    protected override Task<string[]> SamplesAsync() => Task.FromResult<string[]>(
    [
        "*/5 8-17 * * mon-fri", "0 30 2 29 feb ?", "CRON_TZ=Europe/Berlin 30 2 25-31 3,10 7", "1-59/7 0,12 1,15 * 0-6",
        "@every 1h30m10s", "TZ=Asia/Tokyo @weekly", "@every 2w", "0 9 L-3,LW,15W * *", "0 0 9 ? * fri#3 2030-2040/2",
        "quartz(0 0 9 ? * 6L)", "spring(0 0 12 1-7 * MON)", "cron(0 10 * * ? *)", "rate(5 minutes)", "@delay 10s",
        "30 9 * * *; quartz(0 0 15 ? * 2);@daily",
    ]);

    protected override async Task<string> TryAsync(int sample, byte[] input)
    {
        var format = Encoding.UTF8.GetString(input);
        await GetAsync(ApiCalls.PreviewSchedule, $"count=3&format={Uri.EscapeDataString(format)}");
        var task = $$"""{"type":1,"format":{{JsonSerializer.Serialize(format)}},"callback":{"url":"http://a.test"} }""";
        return await PostAsync(ApiCalls.CreateTask, Encoding.UTF8.GetBytes(task));
    }
}

/// <summary>Settings in the file, in arguments and in variables.</summary>
internal sealed class SettingsFuzzer : Fuzzer
{
    private const int Arguments = 0;
    private const int Variables = 1;

    public override string[] Reaches => [nameof(ConfigurationOutcome.Run), nameof(ConfigurationOutcome.Refused)];

    protected override Task<string[]> SamplesAsync() => Task.FromResult<string[]>(
    [
        "--http_port 8001 --request_timeout=2.5 --callback.allow 10.0.0.0/8,::1/128 --peer.self node1:8899",
        "HTTP_PORT=8001 OWNER_TIMEOUT=2.5 CALLBACK_DENY=10.0.0.0/8,fe80::/10 LOG_LEVEL=debug",
        string.Join('\n', ConfigurationText.DefaultFile().Split('\n').Where(static line => line is not ['#', ..])),
        """
        default_timezone = "Asia/Shanghai"
        path_prefix = '/cron'
        peer.peer_hosts = ["10.0.0.1:8899", "10.0.0.2:8899", "[fd00::3]:8899"]
        [callback]
        allow = ["10.0.0.0/8"] # a comment
        proxy = "http://10.0.0.9:3128"
        proxy_hosts = ["*.a.test"]
        signing_secrets = ["whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYo="]
        [alerts]
        to = ["https://a.test/hook?key=1"]
        late_after = 6e1
        """,
    ]);

    protected override Task<string> TryAsync(int sample, byte[] input)
    {
        using var configuration = new LoadedConfiguration();
        var words = Encoding.UTF8.GetString(input).Split(' ');
        if (sample == Variables)
        {
            foreach (var parts in words.Select(static word => word.Split('=', 2)))
                configuration.WithVariable($"XCRON_{parts[0]}", parts[^1]);
        }
        else if (sample != Arguments)
        {
            File.WriteAllBytes(Path.Combine(configuration.WorkingDirectory, "xcron.toml"), input);
        }

        return Task.FromResult(configuration.Load(sample == Arguments ? words : []).GetType().Name);
    }
}
