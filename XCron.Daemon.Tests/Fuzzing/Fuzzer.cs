using System.Text;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>Gives one parser inputs that are nearly right. The seed decides all of them.</summary>
internal abstract class Fuzzer
{
    public const int InputsPerSeed = 2000;

    /// <summary>Far more than any input needs, also on a busy machine.</summary>
    private static readonly TimeSpan HangLimit = TimeSpan.FromSeconds(60);

    public static IReadOnlyDictionary<string, Func<Fuzzer>> All { get; } = new Dictionary<string, Func<Fuzzer>>
    {
        ["requests"] = static () => new RequestFuzzer(),
        ["holiday-lists"] = static () => new HolidayFuzzer(HolidayFuzzer.Lists),
        ["holiday-tables"] = static () => new HolidayFuzzer(HolidayFuzzer.Tables),
        ["holiday-ics"] = static () => new HolidayFuzzer(HolidayFuzzer.Feeds),
        ["holiday-cn"] = static () => new HolidayFuzzer(HolidayFuzzer.Years),
        ["times"] = static () => new TimeFuzzer(),
        ["cron"] = static () => new CronFuzzer(),
        ["import"] = static () => new ImportFuzzer(),
        ["restore"] = static () => new RestoreFuzzer(),
        ["responses"] = static () => new ResponseFuzzer(),
        ["settings"] = static () => new SettingsFuzzer(),
        ["tasks"] = static () => new TasksFileFuzzer(),
    };

    /// <summary>Outcomes that show that the inputs get past the first check.</summary>
    public abstract string[] Reaches { get; }

    /// <summary>With Latin-1, a sample can have any bytes.</summary>
    protected virtual Encoding SampleEncoding => Encoding.UTF8;

    /// <summary>Returns the outcomes that were seen.</summary>
    /// <exception cref="InvalidOperationException">An input failed. The message has it.</exception>
    public async Task<SortedSet<string>> RunAsync(int seed)
    {
        var random = new Random(seed);
        var samples = Array.ConvertAll(await SamplesAsync(), SampleEncoding.GetBytes);
        var outcomes = new SortedSet<string>(StringComparer.Ordinal);
        for (var count = 0; count < InputsPerSeed; count++)
        {
            var sample = random.Next(samples.Length);
            var input = Mutations.Of(random, samples[sample], samples[random.Next(samples.Length)]);
            try
            {
                outcomes.Add(await Task.Run(() => TryAsync(sample, input)).WaitAsync(HangLimit, TimeProvider.System));
            }
            catch (Exception exception)
            {
                throw new InvalidOperationException(
                    $"Seed {seed}, sample {sample}: {Encoding.UTF8.GetString(input)}\n"
                        + $"In Base64: {Convert.ToBase64String(input)}",
                    exception);
            }
        }

        return outcomes;
    }

    /// <summary>Valid inputs.</summary>
    protected abstract Task<string[]> SamplesAsync();

    /// <summary>Parses a changed sample, checks the result, and names the outcome.</summary>
    protected abstract Task<string> TryAsync(int sample, byte[] input);
}

/// <summary>Sends the inputs to the API in memory. The outcome is the code, which the call must declare.</summary>
internal abstract class ApiFuzzer : Fuzzer
{
    private const int StepMs = 499;

    protected ApiHost Host { get; set; } = new(state: ApiHost.NewState());

    protected Task<string> GetAsync(ApiCall call, string query) =>
        SendAsync(call, ApiHost.Request("GET", $"{call.Path}?{query}"));

    protected Task<string> PostAsync(ApiCall call, byte[] body) =>
        SendAsync(call, ApiHost.Request("POST", call.Path, body));

    private async Task<string> SendAsync(ApiCall call, DefaultHttpContext request)
    {
        var answer = await Host.SendAsync(request);
        Assert.That(Host.Defects.Select(static defect => defect.Exception.ToString()), Is.Empty);
        Assert.That(call.Codes.Concat(ApiCalls.CommonCodes), Does.Contain(answer.Code), answer.Text);
        Host.Time.NowMs += StepMs;
        return $"{answer.Code}";
    }
}
