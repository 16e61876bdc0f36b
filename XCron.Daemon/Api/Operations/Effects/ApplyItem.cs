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

    public override string ToString() => Name is null ? $"{Kind}s[{Index}]" : $"{Kind} {Name}";
}
