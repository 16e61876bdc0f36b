using System.Globalization;
using System.Text;

namespace bench.Harness;

/// <summary>Creates many one-time tasks with createTasks, 1000 per request, on a few connections.</summary>
/// <param name="client">Sends the requests to the daemon.</param>
/// <param name="callbackUrl">The URL that the tasks call.</param>
/// <param name="queues">The number of queues that the tasks are spread over. 0: all are in the default queue.</param>
internal sealed class TaskLoad(HttpClient client, string callbackUrl, int queues = 0)
{
    private const int BatchSize = 1000;
    private const int Connections = 4;

    /// <summary>The size of the URL and the body, which is the minimum for storing a callback.</summary>
    public int CallbackBytes { get; } = callbackUrl.Length + BodyOf(0).Length;

    /// <summary>Further fields of each task, each with a comma after it.</summary>
    public string Options { get; init; } = "";

    /// <summary>Whether each task gets a random name.</summary>
    public bool IsNamed { get; init; }

    /// <summary>That of each callback in seconds, or null for the default.</summary>
    public int? Timeout { get; init; }

    /// <summary>How often a batch is sent again if its outcome is unknown. Only for tasks with names.</summary>
    public int Repeats { get; init; }

    public static string RandomName() => $"order/{Guid.NewGuid().ToString("N")[..20]}/cancel";

    /// <summary>Creates the tasks and returns how many seconds it took.</summary>
    /// <param name="count">The number of tasks.</param>
    /// <param name="dueSeconds">Returns when the task with the given number is due, in Unix seconds.</param>
    public Task<double> RunAsync(int count, Func<int, decimal> dueSeconds) =>
        SendAsync(count, BatchSize, (batch, i) => Append(batch, i, dueSeconds(i)));

    /// <summary>The same for any tasks. The caller appends the JSON of the task with the given number.</summary>
    public async Task<double> SendAsync(int count, int batchSize, Action<StringBuilder, int> append)
    {
        var start = TimeProvider.System.GetTimestamp();
        var next = 0;
        var creators = new Task[Connections];
        for (var i = 0; i < creators.Length; i++)
            creators[i] = CreateAsync();
        await Task.WhenAll(creators);
        return TimeProvider.System.GetElapsedTime(start).TotalSeconds;

        async Task CreateAsync()
        {
            int first;
            while ((first = Interlocked.Add(ref next, batchSize) - batchSize) < count)
                await CreateBatchAsync(first, Math.Min(batchSize, count - first), append);
        }
    }

    /// <summary>Makes the queues, with limits that are checked but never reached.</summary>
    public async Task MakeQueuesAsync()
    {
        for (var i = 0; i < queues; i++)
        {
            var queue = $$"""{"name":"{{QueueOf(i)}}","max_per_second":1000000,"max_concurrent":1000000}""";
            using var content = new StringContent(queue, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(new Uri("/xcron/setQueue", UriKind.Relative), content);
            answer.EnsureSuccessStatusCode();
        }
    }

    private async Task CreateBatchAsync(int first, int count, Action<StringBuilder, int> append)
    {
        var batch = new StringBuilder("{\"tasks\":[");
        for (var i = first; i < first + count; i++)
            append(batch.Append(i == first ? "" : ","), i);

        var body = batch.Append("]}").ToString();
        var text = await PostAsync(body);
        for (var i = 0; i < Repeats && text.Contains("\"outcome_unknown\"", StringComparison.Ordinal); i++)
        {
            await Console.Error.WriteLineAsync("  createTasks was not confirmed in time, and is sent again");
            text = await PostAsync(body);
        }

        var created = text.Split("\"code\":0,\"task_id\"").Length - 1;
        if (created != count)
            throw new IOException($"{created} of {count} were created: {text[..Math.Min(500, text.Length)]}");
    }

    private async Task<string> PostAsync(string batch)
    {
        using var content = new StringContent(batch, Encoding.UTF8, "application/json");
        using var answer = await client.PostAsync(new Uri("/xcron/createTasks", UriKind.Relative), content);
        return await answer.Content.ReadAsStringAsync();
    }

    private void Append(StringBuilder batch, int i, decimal dueSeconds) => batch
        .Append(CultureInfo.InvariantCulture, $"{{\"type\":2,\"format\":\"{dueSeconds:0.###}\",")
        .Append(Options)
        .Append(IsNamed ? $"\"name\":\"{RandomName()}\"," : "")
        .Append(queues == 0 ? "" : $"\"queue\":\"{QueueOf(i)}\",")
        .Append(CultureInfo.InvariantCulture, $"\"callback\":{{\"url\":\"{callbackUrl}\",")
        .Append(Timeout is null ? "" : $"\"timeout\":{Timeout},")
        .Append("\"body\":").Append(BodyOf(i)).Append("}}");

    private string QueueOf(int i) => string.Create(CultureInfo.InvariantCulture, $"queue-{i % queues}");

    private static string BodyOf(int i) => string.Create(CultureInfo.InvariantCulture, $"{{\"order\":{i:0000000}}}")
        .Replace(":0", ":9", StringComparison.Ordinal);
}
