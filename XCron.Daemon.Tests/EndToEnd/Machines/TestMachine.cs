using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd.Machines;

/// <summary>A machine of a <see cref="TestNetwork"/>. The test reaches it by running curl on it.</summary>
internal sealed class TestMachine(TestNetwork network, string name, string ip)
{
    public string Namespace => name;

    public string Ip => ip;

    /// <summary>Where other nodes reach its node.</summary>
    public string Peer => $"{ip}:8899";

    /// <summary>The node that was last started here.</summary>
    public DaemonProcess Node { get; set; } = null!;

    /// <summary>Sent with each call of <see cref="CallAsync"/>. Null: none.</summary>
    public string? ApiKey { get; set; }

    /// <summary>Returns a command line that runs this one on the machine. The process keeps its id.</summary>
    public string[] Inside(params string[] command) =>
    [
        "unshare", "--mount", "nsenter", $"--net=/run/netns/{name}", "sh", "-c",
        """for file in "$0"/*; do mount --bind "$file" "/etc/${file##*/}" || exit; done; exec "$@" """,
        network.Etc, .. Capabilities.Without(command),
    ];

    /// <returns>The HTTP status, which is 0 without a response, and the body.</returns>
    public async Task<(int Status, string Body)> CurlAsync(string url, params string[] options)
    {
        string[] curl = ["curl", "--silent", "--noproxy", "*", "--max-time", "20", "--write-out", "%{http_code}"];
        var (_, output) = await TestNetwork.RunAsync(Inside([.. curl, url, .. options]));
        return (int.Parse(output[^3..], CultureInfo.InvariantCulture), output[..^3]);
    }

    /// <summary>The HTTP status with which the node of another machine answers this one.</summary>
    public async Task<int> StatusFromAsync(TestMachine other, params string[] options) =>
        (await CurlAsync($"http://{other.Ip}:8000/xcron/listTasks", options)).Status;

    /// <summary>Calls its own node, and returns the data. Asks again until the call succeeds.</summary>
    public async Task<JsonElement> CallAsync(string call, string? body = null)
    {
        string[] options = [.. body is null ? [] : (string[])["--data", body], "--header", $"X-Api-Key: {ApiKey}"];
        (int Status, string Body) answer = (0, "");
        await Eventually.HoldsAsync(
            async () => (answer = await CurlAsync($"http://127.0.0.1:8000/xcron/{call}", options)).Status == 200,
            () => $"{call}: {answer}\n{Node.Output}");
        return JsonElement.Parse(answer.Body).TryGetProperty("data", out var data) ? data : default;
    }

    public async Task UntilAnswersAsync(string call, params string[] texts)
    {
        var answer = "";
        await Eventually.HoldsAsync(
            async () => (answer = $"{await CallAsync(call)}") is var said && texts.All(said.Contains),
            () => $"{answer}\n{Node.Output}");
    }

    public Task UntilReadyAsync() => UntilReadinessAsync(static answer => answer.Status == 200);

    public Task UntilNotReadyAsync(params string[] reasons) =>
        UntilReadinessAsync(answer => answer.Status == 503 && reasons.All(answer.Body.Contains));

    public Task UntilLogHasAsync(params string[] texts) =>
        Eventually.HoldsAsync(() => Task.FromResult(texts.All(Node.Output.Contains)), () => Node.Output);

    private async Task UntilReadinessAsync(Func<(int Status, string Body), bool> holds)
    {
        (int Status, string Body) answer = (0, "");
        await Eventually.HoldsAsync(
            async () => holds(answer = await CurlAsync("http://127.0.0.1:9910/readyz")),
            () => $"{ip}: {answer}\n{Node.Output}");
    }
}
