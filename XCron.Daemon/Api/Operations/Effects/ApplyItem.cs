using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>Names an item of apply in changes and errors.</summary>
/// <param name="Kind">One of <see cref="Task"/>, <see cref="Queue"/> and <see cref="Calendar"/>.</param>
/// <param name="Index">The position in its array. Null for a task that is pruned.</param>
/// <param name="Name">Null if it has no valid name.</param>
internal sealed record ApplyItem(string Kind, int? Index, string? Name)
{
    public const string Task = "task";
    public const string Queue = "queue";
    public const string Calendar = "calendar";

    /// <summary>The index of an earlier item of this kind that has the same name, or null.</summary>
    public int? DuplicateOf { get; init; }

    /// <summary>Finds the name also in an item that has errors.</summary>
    public static ApplyItem Of(string kind, int index, ReadOnlyMemory<byte> item)
    {
        var json = new StrictJson(item);
        json.OpenDocument();
        while (json.NextEntry(out var field))
        {
            if (field.SequenceEqual("name"u8) && json.Scalar(out var name) && Names.IsName(name.Span))
                return new ApplyItem(kind, index, Encoding.UTF8.GetString(name.Span));
            json.SkipValue();
        }

        return new ApplyItem(kind, index, null);
    }

    /// <summary>
    /// The path of the item or one of its fields in the request, such as tasks[3].callback.url. For a task that the
    /// request does not list, it is the list that lacks it.
    /// </summary>
    public string PathOf(string? field) => (Index, field) switch
    {
        (null, _) => $"{Kind}s",
        (_, null) => $"{Kind}s[{Index}]",
        _ => $"{Kind}s[{Index}].{field}",
    };

    public override string ToString() => Name is null ? $"{Kind}s[{Index}]" : $"{Kind} {Name}";
}
