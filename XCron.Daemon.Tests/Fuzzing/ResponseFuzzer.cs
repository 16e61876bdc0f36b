using System.Text;
using XCron.Daemon.Tests.Node.Callbacks;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>The responses of services: heads, chunks, codings and charsets, and what expect makes of them.</summary>
internal sealed class ResponseFuzzer : Fuzzer
{
    private const string Json = """{"code":0,"data":{"a":[1,2.5e3,"库\u00e9"]}}""";

    public override string[] Reaches => ["success", "failure", "final"];

    protected override Encoding SampleEncoding => Encoding.Latin1;

    protected override Task<string[]> SamplesAsync()
    {
        var json = Encoding.UTF8.GetBytes(Json);
        return Task.FromResult<string[]>(
        [
            Response($"1.1 200 OK\r\nContent-Length: {json.Length}", json),
            Response("1.0 200 OK\r\nPHP Warning: a\r\n b\r\nContent-Type: a/b; charset=gbk", json),
            Response("1.1 200 OK\r\nContent-Type: a/b; charset=utf-16", Encoding.Unicode.GetBytes($"\uFEFF{Json}")),
            Response("1.1 200 OK\r\nTransfer-Encoding: chunked", "2\r\nOK\r\n0\r\nA: b\r\n\r\n"u8.ToArray()),
            Response("1.1 100 Continue\r\n\r\nHTTP/1.1 503 Busy\r\nRetry-After: 5\r\nX-Xcron-No-Retry: true", json),
            Response("1.1 302 Found\r\nLocation: http://a.test/b?c=1", []),
            .. from coding in (string[])["gzip", "deflate", "br"]
               select Response($"1.1 200 OK\r\nContent-Encoding: {coding}", ScriptedService.Pack(json, coding)),
        ]);
    }

    protected override async Task<string> TryAsync(int sample, byte[] input)
    {
        var expect = input.Length % 4 == 0 ? "\"OK\"" : """{"code":0,"data":{"a":[1,2500,"库é"]}}""";
        var answer = await ScriptedService.CallAsync(input, pieceBytes: 1 + (input.Length % 61), expect);
        Assert.That(answer.Error, answer.IsOk ? Is.Empty : Is.Not.Empty);
        return answer switch { { IsOk: true } => "success", { IsFinal: true } => "final", _ => "failure" };
    }

    private static string Response(string head, byte[] body) => $"HTTP/{head}\r\n\r\n{Encoding.Latin1.GetString(body)}";
}
