#:sdk Microsoft.NET.Sdk.Web
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http.Features;

var secret = Convert.FromBase64String(Environment.GetEnvironmentVariable("WEBHOOK_SECRET")!["whsec_".Length..]);
var app = WebApplication.Create(args);
app.MapPost("/settle", async (HttpRequest request) =>
{
    using var buffer = new MemoryStream();
    await request.Body.CopyToAsync(buffer);
    var body = buffer.ToArray();
    if (!IsGenuine(request, body))
        return Results.Unauthorized();
    if (request.Headers["X-Xcron-Test"] != "true")
        Console.WriteLine($"settle {Encoding.UTF8.GetString(body)}");
    return Results.Ok();
});
app.Run("http://127.0.0.1:9002");

bool IsGenuine(HttpRequest request, byte[] body)
{
    var headers = request.Headers;
    string id = headers["webhook-id"].ToString(), sent = headers["webhook-timestamp"].ToString();
    if (!long.TryParse(sent, out var seconds)
        || Math.Abs(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - seconds) > 300)
        return false;

    // Behind a proxy, put the host and the path of the task's URL here.
    var target = request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
    var head = $"xcron-v1\n{request.Method}\n{headers.Host}\n{target}\n{id}\n{sent}\n";
    var own = headers.Keys.Select(name => name.ToLowerInvariant())
        .Where(name => name.StartsWith("x-xcron-", StringComparison.Ordinal) && name != "x-xcron-signature")
        .Order(StringComparer.Ordinal).Select(name => $"{name}:{headers[name]}\n");
    byte[] content = [.. Encoding.UTF8.GetBytes($"{head}{string.Concat(own)}\n"), .. body];
    var signature = Encoding.ASCII.GetBytes($"v1,{Convert.ToBase64String(HMACSHA256.HashData(secret, content))}");
    return headers["X-Xcron-Signature"].ToString().Split(' ')
        .Any(given => CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(given), signature));
}
