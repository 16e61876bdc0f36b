using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Lists the kinds of lines in a backup, and defines its last line, which counts the lines of each kind. See
/// <see cref="BackupLines"/> for the layout of the file.
/// </summary>
internal static class BackupFormat
{
    /// <summary>
    /// In the order of a backup. Tasks come last, because an imported task starts at once and needs its queue and its
    /// calendar.
    /// </summary>
    public static readonly ILineKind[] Kinds =
    [
        ChangeLineKind.Instance, new QueueLineKind(), new CalendarLineKind(), new FailureLineKind(),
        TaskLineKind.Instance,
    ];

    public static readonly LineTable<LastLine> Last = DefineLastLine();

    /// <summary>The fields of all lines together, for OpenAPI.</summary>
    public static readonly FieldTable Fields = JoinFields();

    private static LineTable<LastLine> DefineLastLine()
    {
        var table = new LineTable<LastLine>("").Flag(BackupLines.LastKey, _ => true, (_, _) => { }).Required()
            .Doc("Only in the last line of a backup, which has the number of lines of each kind.");
        foreach (var kind in Kinds)
        {
            // Releases before the journal do not know the count of changes, so it is left out if it is 0.
            table = table.Count(kind.Plural, line => line[kind], (line, value) => line[kind] = value)
                .WrittenIf(line => kind is not ChangeLineKind || line[kind] > 0);
        }

        return table;
    }

    /// <summary>
    /// No field is required, because no field is in every line. Of two fields with one name, that of the task wins.
    /// </summary>
    private static FieldTable JoinFields()
    {
        var tables = Kinds.Reverse().Select(static kind => kind.Fields)
            .Append(BackupHeader.Table.Fields).Append(Last.Fields);
        var fields = tables.SelectMany(static table => table.Fields).DistinctBy(static field => field.Name);
        return new FieldTable("", [.. fields.Select(static field => field with { IsRequired = false })]);
    }

    /// <summary>The number of lines of each kind.</summary>
    internal sealed class LastLine
    {
        private readonly long[] _counts = new long[Kinds.Length];

        public long this[ILineKind kind]
        {
            get => _counts[Array.IndexOf(Kinds, kind)];
            set => _counts[Array.IndexOf(Kinds, kind)] = value;
        }
    }
}
