using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace XCron.Client.Tests;

/// <summary>The Java client, the example workers and the server are tested with the same file.</summary>
internal sealed class FullSignatureTests
{
    private static readonly JsonElement Vectors =
        JsonElement.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "signature-vectors.json")));

    private static IEnumerable<TestCaseData> Requests => Vectors.GetProperty("requests").EnumerateArray()
        .Select(static one => new TestCaseData(one).SetArgDisplayNames($"{one.GetProperty("name")}"));

    [TestCaseSource(nameof(Requests))]
    public async Task A_replayed_callback_has_only_the_standard_signature_right(JsonElement vector)
    {
        var full = new FullSignature(vector.TryGetProperty("callback_url", out var url) ? $"{url}" : null);

        Assert.That(await FindFaultAsync(vector, null), Is.Null);
        Assert.That(
            await FindFaultAsync(vector, full),
            vector.GetProperty("valid").GetBoolean() ? Is.Null : Does.StartWith("X-Xcron-Signature"));
    }

    [TestCase("/api/jobs/li%40shop.test?to=a@b", "", "/jobs/li@shop.test?to=a@b", true)]
    [TestCase("/api/jobs/8:00/li%40shop.test", "/shop", "/shop/jobs/8:00/li@shop.test", true)]
    [TestCase("/api/jobs/a?to=a%40b", "", "/jobs/a?to=a@b", false)]
    [TestCase("/api/a", "/shop", "/shop/jobs/a", false)]
    public void A_proxy_may_remove_escapes_and_add_a_path_base(string sent, string pathBase, string seen, bool isValid)
    {
        var request = new DefaultHttpContext().Request;
        request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = seen;
        (request.Method, request.PathBase) = ("POST", pathBase);

        var targets = new FullSignature("https://shop.test/api").HeadsOf(request)
            .Select(static head => Encoding.UTF8.GetString(head).Split('\n')[3]);

        Assert.That(targets.Contains(sent), Is.EqualTo(isValid));
    }

    private static Task<string?> FindFaultAsync(JsonElement vector, FullSignature? full)
    {
        var request = new DefaultHttpContext().Request;
        request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = Text("target");
        (request.Method, request.Headers.Host) = (Text("method"), Text("host"));
        request.Body = new MemoryStream(Encoding.UTF8.GetBytes(Text("body")));
        foreach (var header in vector.GetProperty("headers").EnumerateObject())
            request.Headers[header.Name] = $"{header.Value}";
        return new CallbackSignature([$"{Vectors.GetProperty("secret")}"], new Then(), full).FindFaultAsync(request);

        string Text(string name) => $"{vector.GetProperty(name)}";
    }

    private sealed class Then : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeSeconds(1_798_045_201);
    }
}
