#:sdk Microsoft.NET.Sdk.Web
using System.Security.Cryptography;
using System.Text;

var secret = Convert.FromBase64String(Environment.GetEnvironmentVariable("WEBHOOK_SECRET")!["whsec_".Length..]);
var app = WebApplication.Create(args);
app.MapPost("/settle", async (HttpRequest request) =>
{
    using var buffer = new MemoryStream();
    await request.Body.CopyToAsync(buffer);
    var body = buffer.ToArray();
    if (!IsGenuine(request.Headers, body))
        return Results.Unauthorized();
    Console.WriteLine($"settle {Encoding.UTF8.GetString(body)}");
    return Results.Ok();
});
app.Run("http://127.0.0.1:9002");

bool IsGenuine(IHeaderDictionary headers, byte[] body)
{
    string id = headers["webhook-id"].ToString(), sent = headers["webhook-timestamp"].ToString();
    if (!long.TryParse(sent, out var seconds)
        || Math.Abs(DateTimeOffset.UtcNow.ToUnixTimeSeconds() - seconds) > 300)
        return false;
    byte[] content = [.. Encoding.UTF8.GetBytes($"{id}.{sent}."), .. body];
    var signature = Encoding.ASCII.GetBytes($"v1,{Convert.ToBase64String(HMACSHA256.HashData(secret, content))}");
    return headers["webhook-signature"].ToString().Split(' ')
        .Any(given => CryptographicOperations.FixedTimeEquals(Encoding.ASCII.GetBytes(given), signature));
}
