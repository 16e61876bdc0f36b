using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Writes a response for a reader of Chinese. Errors are stored in English. If a response has the fields error and
/// error_text, this fills error_text with the translation of error. So no operation has to know the language for that.
/// </summary>
internal static class ChineseJson
{
    private static readonly JsonSerializerOptions Options =
        ResponseJson.WritingWith(Translate, new WordingConverter { IsChinese = true });

    public static void Write(Utf8JsonWriter json, object response) =>
        JsonSerializer.Serialize(json, response, Options.GetTypeInfo(response.GetType()));

    private static void Translate(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property.Name.EndsWith("error_text", StringComparison.Ordinal))
            {
                var stored = type.Properties.Single(other => $"{other.Name}_text" == property.Name).Get!;
                property.Get = response => TranslationOf(stored(response) as string);
            }
        }
    }

    /// <summary>Null if there is no error, or if it has no translation.</summary>
    private static string? TranslationOf(string? error)
    {
        if (error is null)
            return null;

        var chinese = StoredErrors.InChinese(error);
        return chinese == error ? null : chinese;
    }
}
