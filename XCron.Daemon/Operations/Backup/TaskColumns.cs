using System.Globalization;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;

namespace XCron.Daemon.Operations.Backup;

/// <summary>The fields of lines that only tasks and runs have.</summary>
internal static class TaskColumns
{
    /// <summary>The id of a task. It is a string, because it has too many digits for JavaScript and jq.</summary>
    public static LineTable<T> TaskId<T>(this LineTable<T> lines, string name, Func<T, long> get, Action<T, long> set)
        where T : class, new() => lines.Text(
        name,
        Names.ExpectedId,
        target => get(target).ToString(CultureInfo.InvariantCulture),
        (target, text) =>
        {
            if (TaskKey.Read(text, null, out var key) is not null)
                return false;
            set(target, key.Id.Value);
            return true;
        });

    /// <summary>The body of a callback as a string, which keeps its exact bytes. Null if there is none.</summary>
    public static LineTable<T> Body<T>(
        this LineTable<T> lines, string name, Func<T, ByteString?> get, Action<T, ByteString> set)
        where T : class, new() => lines.Add(
        new(name, FieldType.Text, LineBody.Expected),
        target => get(target) is not null,
        (line, target) => LineBody.Write(line, name, get(target)!.Span),
        (ref json, table, field, target) =>
        {
            if (!LineBody.Read(ref json, table, field, out var body))
                return false;
            set(target, body);
            return true;
        });
}
