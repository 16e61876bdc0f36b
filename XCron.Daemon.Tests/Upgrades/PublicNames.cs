using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>What programs can use of a server: routes, fields and their values, settings, commands and flags.</summary>
internal static partial class PublicNames
{
    public static async Task<SortedSet<string>> OfAsync(DaemonProcess daemon)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        var document = InlinedOpenApi.Of(await daemon.GetAsync("/openapi/v2.json"));
        Collect(document, "api", names, document.GetProperty("components").GetProperty("schemas"));
        var help = await PrintAsync([.. daemon.Program, "--help"])
            + await PrintAsync([.. daemon.Program, "help", "settings"])
            + await PrintAsync([.. daemon.Program, "help", "recover"]);
        names.UnionWith(Flag().Matches(help).Select(static flag => $"server {flag}"));
        await CollectAsync(daemon.Program, [], names);
        return names;
    }

    /// <summary>Adds each name in the OpenAPI document, with the names above it.</summary>
    private static void Collect(JsonElement value, string path, SortedSet<string> names, JsonElement schemas)
    {
        foreach (var item in value.ValueKind == JsonValueKind.Array ? value.EnumerateArray().ToArray() : [])
            Collect(item, path, names, schemas);
        foreach (var field in value.ValueKind == JsonValueKind.Object ? value.EnumerateObject().ToArray() : [])
        {
            switch (field.Name)
            {
                case "paths" or "schemas" or "properties":
                    foreach (var named in field.Value.EnumerateObject())
                    {
                        names.Add($"{path} {named.Name}");
                        Collect(named.Value, $"{path} {named.Name}", names, schemas);
                    }

                    break;
                case "$ref" when field.Value.GetString() == "#/components/schemas/TaskTime":
                    // The recorded names have these fields at each place.
                    Collect(schemas.GetProperty("TaskTime"), path, names, schemas);
                    break;
                case "enum":
                    names.UnionWith(field.Value.EnumerateArray().Select(word => $"{path} = {word.GetRawText()}"));
                    break;
                case "in":
                    names.Add($"{path} {field.Value} {value.GetProperty("name")}");
                    break;
                default:
                    Collect(field.Value, field.Name == "responses" ? $"{path} response" : path, names, schemas);
                    break;
            }
        }
    }

    private static async Task CollectAsync(string[] program, string[] command, SortedSet<string> names)
    {
        var help = await PrintAsync([.. program, "help", .. command]);
        var words = string.Join(' ', ["xcron", .. command]);
        names.UnionWith(Flag().Matches(help).Select(flag => $"{words} {flag}").Append(words));
        foreach (var inner in Command().Matches(help).Where(static inner => inner.Value != "xcron"))
            await CollectAsync(program, [.. command, inner.Value], names);
    }

    private static async Task<string> PrintAsync(string[] words)
    {
        using var process = Process.Start(
            new ProcessStartInfo(words[0], words[1..]) { RedirectStandardOutput = true })!;
        return await process.StandardOutput.ReadToEndAsync();
    }

    [GeneratedRegex(@"(?<=^  (recover |-\w, )?)--?[a-z][\w.-]*", RegexOptions.Multiline)]
    private static partial Regex Flag();

    [GeneratedRegex("(?<=^  )[a-z]+(?=  )", RegexOptions.Multiline)]
    private static partial Regex Command();
}
