using System.Diagnostics;
using System.Text;
using System.Text.Json;
using bench.Harness;
using Microsoft.Playwright;

namespace bench.Breadth;

/// <summary>Makes a call, runs a command or opens a page. It throws an IOException unless that succeeds.</summary>
/// <param name="binary">The program for commands. Null for the JIT build.</param>
/// <param name="tab">The browser's tab for pages, if there is one.</param>
internal sealed class Requests(string? binary, IPage? tab) : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);

    /// <summary>The rest of an answer is read and dropped.</summary>
    private const int MaxKeptBytes = 4 << 20;

    /// <summary>The console shows these classes while it waits for data.</summary>
    private const string IsLoaded =
        "document.querySelector('main') && !document.querySelector('.loading, .slow-answer')";

    private readonly HttpClient _client = new() { Timeout = Timeout.InfiniteTimeSpan };

    /// <summary>Sends a request as a case wants it, and returns how long that took.</summary>
    public async Task<TimeSpan> TimeAsync(ServerProcess server, BreadthCase wanted)
    {
        if (BreadthCase.PageOf(wanted.Request) is { } page)
            return await OpenAsync(UrlOf(server) + page);
        var start = Stopwatch.GetTimestamp();
        var answer = await SendAsync(server, wanted.Request, wanted.ExitCode);
        for (var missing = wanted.Rows; missing > 0;)
        {
            var (rows, cursor) = RowsOf(answer);
            missing -= rows;
            if (missing <= 0)
                break;
            if (cursor is null)
                throw new IOException($"{missing} of {wanted.Rows} rows are missing");
            answer = await SendAsync(server, $"{wanted.Request}{(wanted.Request.Contains('?') ? '&' : '?')}{cursor}");
        }

        var time = Stopwatch.GetElapsedTime(start);
        return answer.Contains(wanted.Has.Replace('\'', '"'), StringComparison.Ordinal)
            ? time
            : throw new IOException($"the answer lacks {wanted.Has}: {answer}");
    }

    /// <summary>Sends a request. If that is for a list, it is repeated until the list has a row.</summary>
    public async Task<string> UntilListedAsync(ServerProcess server, string request)
    {
        for (var start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < Patience;)
        {
            var answer = await SendAsync(server, request);
            if (!request.StartsWith("list", StringComparison.Ordinal) || RowsOf(answer).Rows > 0)
                return answer;
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System);
        }

        throw new IOException($"{request} stays empty");
    }

    public async Task<string> SendAsync(ServerProcess server, string request, int exitCode = 0)
    {
        using var limit = new CancellationTokenSource(Patience, TimeProvider.System);
        return BreadthCase.ArgumentsOf(request) is { } arguments
            ? await RunAsync(UrlOf(server), arguments, exitCode, limit.Token)
            : await CallAsync(UrlOf(server), request, limit.Token);
    }

    public void Dispose() => _client.Dispose();

    private static string UrlOf(ServerProcess server) => $"http://127.0.0.1:{server.Port}";

    /// <summary>Returns the length of the lists in an answer, and the parameter for the next page.</summary>
    private static (int Rows, string? Cursor) RowsOf(string answer)
    {
        using var json = JsonDocument.Parse(answer);
        var data = json.RootElement.GetProperty("data");
        var rows = data.EnumerateObject()
            .Where(static field => field.Value.ValueKind == JsonValueKind.Array && field.Name != "warnings")
            .Sum(static field => field.Value.GetArrayLength());
        var cursor = data.TryGetProperty("next_cursor", out var next) ? next.GetString() : null;
        return (rows, cursor is null ? null : $"cursor={Uri.EscapeDataString(cursor)}");
    }

    private static async Task<string> ReadAsync(Stream stream, bool isEndless, CancellationToken limit)
    {
        using var kept = new MemoryStream();
        var buffer = new byte[1 << 16];
        while (!(isEndless && kept.Length > 0) && await stream.ReadAsync(buffer, limit) is > 0 and var count)
        {
            if (kept.Length < MaxKeptBytes)
                kept.Write(buffer, 0, count);
        }

        return Encoding.UTF8.GetString(kept.GetBuffer(), 0, (int)kept.Length);
    }

    private async Task<string> CallAsync(string url, string call, CancellationToken limit)
    {
        var (address, body) = BreadthCase.CallOf(call);
        using var request = new HttpRequestMessage(body is null ? HttpMethod.Get : HttpMethod.Post, url + address);
        request.Content = body switch
        {
            null => null,
            ['@', .. var file] => new StreamContent(File.OpenRead(file)),
            _ => new StringContent(body.Replace('\'', '"'), Encoding.UTF8, "application/json"),
        };
        using var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit);
        var isEndless = response.Content.Headers.ContentType?.MediaType == "text/event-stream";
        var answer = await ReadAsync(await response.Content.ReadAsStreamAsync(limit), isEndless, limit);
        var isRefused = answer.StartsWith("{\"uuid\"", StringComparison.Ordinal)
            && !answer.Contains("\"code\":0,\"data\"", StringComparison.Ordinal);
        return response.IsSuccessStatusCode && !isRefused ? answer : throw new IOException($"{address}: {answer}");
    }

    private async Task<string> RunAsync(string url, string[] arguments, int exitCode, CancellationToken limit)
    {
        var start = ServerProcess.StartOf(binary, arguments);
        start.Environment["XCRON_URL"] = url;
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using var process = Process.Start(start)!;
        await using var killing = limit.Register(process.Kill);
        process.StandardInput.Close();
        var texts = await Task.WhenAll(
            ReadAsync(process.StandardError.BaseStream, isEndless: false, limit),
            ReadAsync(process.StandardOutput.BaseStream, isEndless: false, limit));
        await process.WaitForExitAsync(limit);
        return process.ExitCode == exitCode
            ? string.Concat(texts)
            : throw new IOException($"xcron {arguments[0]} exits with {process.ExitCode}: {string.Concat(texts)}");
    }

    /// <summary>Returns the time until the page has drawn its data, by the browser's clock.</summary>
    private async Task<TimeSpan> OpenAsync(string url)
    {
        await tab!.GotoAsync(url, new() { WaitUntil = WaitUntilState.Commit });
        try
        {
            var time = await tab.WaitForFunctionAsync($"() => {IsLoaded} && performance.now()");
            var refused = await tab.EvaluateAsync<string>(
                "performance.getEntriesByType('resource').filter(one => one.responseStatus >= 400)"
                + ".map(one => one.name).join(' ') || (document.querySelector('main.old') ? 'a call' : '')");
            return refused is ""
                ? TimeSpan.FromMilliseconds(await time.JsonValueAsync<double>())
                : throw new IOException($"{refused} has failed");
        }
        finally
        {
            await tab.GotoAsync("about:blank"); // an open page would keep asking the node
        }
    }
}
