using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Api.Access;

/// <summary>
/// The issuer's last public documents in a file, for a node that starts while the issuer is down. A crash leaves the
/// old file, the new one, or one that cannot be read and is ignored. For one thread at a time.
/// </summary>
internal sealed class SavedIssuer(string path, TimeProvider time, ILogger logger)
{
    public const string FileName = "issuer.json";

    /// <summary>The issuer may have withdrawn a key while this node was off.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromDays(1);

    public void Save(string discovery, string keySet)
    {
        var content = new JsonObject
        {
            ["time"] = time.GetUtcNow().ToUnixTimeSeconds(), ["discovery"] = discovery, ["keys"] = keySet,
        };
        try
        {
            File.WriteAllText($"{path}.new", content.ToJsonString());
            File.Move($"{path}.new", path, overwrite: true);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            logger.IssuerNotSaved(error.Message);
        }
    }

    /// <summary>Null if the file is missing, too old, damaged, or that of another issuer.</summary>
    public IssuerKeys.Published? Load(Func<string, string, IssuerKeys.Published> parse)
    {
        try
        {
            var content = JsonNode.Parse(File.ReadAllText(path));
            var age = time.GetUtcNow() - DateTimeOffset.FromUnixTimeSeconds((long?)content?["time"] ?? 0);
            return age.Duration() <= MaxAge ? parse($"{content?["discovery"]}", $"{content?["keys"]}") : null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or JsonException
            or InvalidDataException or ArgumentException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }
}
