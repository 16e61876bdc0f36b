using System.Globalization;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Adds types of fields to <see cref="LineTable{T}"/> that the lines of tasks, runs and changes share.
/// </summary>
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

    /// <summary>The fields by, user and note: who has done something, and why.</summary>
    public static LineTable<T> Person<T>(
        this LineTable<T> lines,
        Func<T, (string By, string User, string Note)> get,
        Action<T, (string By, string User, string Note)> set)
        where T : class, new() => lines
        .Text("by", ApiLimits.MaxUserCharacters, one => get(one).By, (one, by) => set(one, get(one) with { By = by }))
        .Text(
            "user", ApiLimits.MaxUserCharacters,
            one => get(one).User, (one, user) => set(one, get(one) with { User = user }))
        .Text(
            "note", 2 * ApiLimits.MaxNoteCharacters,
            one => get(one).Note, (one, note) => set(one, get(one) with { Note = note }));

    /// <summary>The body of a callback as a string, which keeps its exact bytes. Null if there is none.</summary>
    public static LineTable<T> Body<T>(
        this LineTable<T> lines, string name, Func<T, ByteString?> get, Action<T, ByteString> set)
        where T : class, new() => lines.Add(
        new(name, FieldType.Text, LineBody.Expected),
        target => get(target) is not null,
        (line, target) => LineBody.Write(line, get(target)!.Span),
        (ref json, table, field, target) =>
        {
            if (!LineBody.Read(ref json, table, field, out var body))
                return false;
            set(target, body);
            return true;
        });
}
