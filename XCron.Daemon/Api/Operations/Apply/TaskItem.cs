using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>
/// Reads one element of <c>tasks</c> in an apply. Unlike createTask, it finds several errors at once, so that a user
/// can correct them together.
/// </summary>
internal static class TaskItem
{
    private const int MaxErrors = 10;

    private static readonly ApiError NotPeriodic = new(ApiCode.BadType, ApplyRefusals.NotPeriodic);

    /// <summary>Reads the item as a task of the set. Returns its errors.</summary>
    public static List<ApiError> Read(ReadOnlyMemory<byte> item, byte[] set, ref TaskDraft task)
    {
        // Only periodic tasks can be meant here. So a format such as "30m" is a faulty schedule, and not one time.
        task.Set(TaskFields.Type, (long)TaskType.Periodic);

        // Some errors belong to no single field, such as a name that is given twice.
        if (TaskJson.Read(item, ref task) is { } ofWhole)
            return [.. ErrorsOfFields(item, parent: null).DefaultIfEmpty(ofWhole).Take(MaxErrors)];

        // A file stays valid after the end of one of its tasks.
        task.MayHaveEnded = true;
        List<ApiError> errors = task.IsOneShot ? [NotPeriodic] : [];
        if (task.IsSet(TaskFields.DryRun))
            errors.Add(TaskJson.DryRunOfItem);
        if (!task.Has(TaskFields.Name))
            errors.Add(TaskFields.Name.Missing());
        if (task.Has(TaskFields.Set) && !task.Bytes(TaskFields.Set).SequenceEqual(set))
        {
            errors.Add(ApiError.BadRequest(
                ApplyRefusals.OtherSet(Shown.Text(task.Bytes(TaskFields.Set)), Shown.Text(set))));
        }

        task.Set(TaskFields.Set, set);
        return errors;
    }

    /// <summary>
    /// Keeps the stored body and expect if they differ only in how the JSON is spaced or escaped. That depends on the
    /// tool that made the request.
    /// </summary>
    public static void KeepSameJson(ref TaskDraft task, in TaskDraft stored)
    {
        foreach (var field in (ReadOnlySpan<TaskField>)[TaskFields.Body, TaskFields.Expect])
        {
            if (task.IsSame(field, in stored))
                continue;

            // A request other than GET sends an empty object if it has no body.
            var ifMissing = field == TaskFields.Body && !task.IsGet ? "{}"u8 : "null"u8;
            var declaredJson = task.IsSet(field) ? task.Bytes(field) : ifMissing;
            var storedJson = stored.IsSet(field) ? stored.Bytes(field) : ifMissing;
            if (TokensOf(declaredJson) == TokensOf(storedJson))
                task.Set(field, stored.Bytes(field).ToArray());
        }
    }

    /// <summary>A text that is the same however the JSON is spaced or escaped.</summary>
    public static string TokensOf(ReadOnlySpan<byte> document)
    {
        List<string> tokens = [];
        var json = new Utf8JsonReader(document);
        try
        {
            while (json.Read())
            {
                var value = json.ValueIsEscaped ? json.GetString()! : Encoding.UTF8.GetString(json.ValueSpan);
                tokens.Add($"{(int)json.TokenType} {value.Length} {value}");
            }

            return string.Concat(tokens);
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair, so only its bytes can be compared.
            return Convert.ToHexString(document);
        }
    }

    /// <summary>A reader stops at its first error, so this reads each field as a document of its own.</summary>
    /// <param name="parent">
    /// The object that has these fields, such as "callback". Null for the fields of the task itself.
    /// </param>
    private static List<ApiError> ErrorsOfFields(ReadOnlyMemory<byte> fields, string? parent)
    {
        List<ApiError> errors = [];
        HashSet<string> wrongNames = [];
        var json = new StrictJson(fields);
        json.OpenDocument();
        while (errors.Count < MaxErrors && json.NextEntryOrNull(out var utf8Name))
        {
            var name = JsonEncodedText.Encode(utf8Name).Value;
            var value = json.SkipValue();
            var isNestedObject = parent is null && value.Span is [(byte)'{', ..]
                && Array.Exists(TaskFields.All, field => field is ObjectField && field.Name == name);
            if (isNestedObject)
            {
                errors.AddRange(ErrorsOfFields(value, name));
                continue;
            }

            var alone = $"{{\"{name}\":{Encoding.UTF8.GetString(value.Span)}}}";
            var document = parent is null ? alone : $"{{\"{parent}\":{alone}}}";
            var task = new TaskDraft();
            if (TaskJson.Read(Encoding.UTF8.GetBytes(document), ref task) is { } error && wrongNames.Add(name))
                errors.Add(error);
        }

        return errors;
    }
}
