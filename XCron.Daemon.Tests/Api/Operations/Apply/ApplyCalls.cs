using System.Text.Json;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Api.Operations.Apply;

/// <summary>Writes requests of apply and sums up its responses.</summary>
internal static class ApplyCalls
{
    public static string Item(string name, string format, string options = "", string callback = "") => $$"""
        {"name": "{{name}}", "format": "{{format}}" {{After(options)}},
         "callback": {"url": "http://shop.test/{{name}}" {{After(callback)}} } }
        """;

    public static string Request(string options, params IEnumerable<string> tasks) =>
        $$"""{"set": "pay", "tasks": [{{string.Join(',', tasks)}}] {{After(options)}} }""";

    /// <summary>Returns the changes, such as "create a; update b format".</summary>
    public static async Task<string> ApplyAsync(this JobWorld world, string options, params string[] tasks) =>
        ChangesOf(await world.DoAsync("apply", Request(options, tasks)));

    public static string ChangesOf(JsonElement data) => string.Join(
        "; ",
        data.GetProperty("changes").EnumerateArray().Select(static change => string.Join(
            ' ',
            change.GetProperty("fields").EnumerateArray()
                .Prepend(change.GetProperty("name")).Prepend(change.GetProperty("action")))));

    /// <summary>The errors, each such as "task 0 a format".</summary>
    public static IEnumerable<string> ErrorsOf(ApiAnswer answer) =>
        answer.Data.GetProperty("errors").EnumerateArray().Select(static error => string.Join(
            ' ', ((string[])["kind", "index", "name", "field"]).Select(field => error.GetProperty(field))).Trim());

    private static string After(string fields) => fields.Length == 0 ? "" : $", {fields}";
}
