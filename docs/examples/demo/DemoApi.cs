using System.Text;
using System.Text.Json;

namespace Demo;

/// <summary>The demo's calls to xcron. They throw if the code of the response is unexpected.</summary>
internal sealed class DemoApi(HttpClient client)
{
    public const int IsRunning = 1040;

    private const int NoSuchTask = 1030;

    public async Task<(int Code, JsonElement Data)> PostAsync(string call, string body)
    {
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        using var answer = await client.PostAsync(new Uri($"/xcron/{call}", UriKind.Relative), content);
        return await ReadAsync(call, answer);
    }

    public async Task<(int Code, JsonElement Data)> GetAsync(string call)
    {
        using var answer = await client.GetAsync(new Uri($"/xcron/{call}", UriKind.Relative));
        return await ReadAsync(call, answer);
    }

    private static async Task<(int Code, JsonElement Data)> ReadAsync(string call, HttpResponseMessage answer)
    {
        var json = JsonElement.Parse(await answer.Content.ReadAsStringAsync());
        var code = json.GetProperty("code").GetInt32();
        return code is 0 or NoSuchTask or IsRunning
            ? (code, code == 0 ? json.GetProperty("data") : default)
            : throw new InvalidOperationException($"{call} was refused: {json.GetProperty("message")}");
    }
}
