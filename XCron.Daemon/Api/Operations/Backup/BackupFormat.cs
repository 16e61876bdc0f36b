using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>The kinds of lines in a backup, and its last line. See <see cref="BackupLines"/>.</summary>
internal static class BackupFormat
{
    /// <summary>In the order of a backup: whatever a task needs comes before it, because it starts at once.</summary>
    public static readonly ILineKind[] Kinds =
    [
        ChangeLineKind.Instance, new QueueLineKind(), new CalendarLineKind(), new FailureLineKind(),
        TaskLineKind.Instance,
    ];

    public static readonly LineTable<LastLine> Last = Kinds.Aggregate(
        new LineTable<LastLine>("").Flag(BackupLines.LastKey, _ => true, (_, _) => { }).Required()
            .Doc("Only in the last line of a backup, which has the number of lines of each kind."),
        static (table, kind) => table.Count(kind.Plural, line => line[kind], (line, value) => line[kind] = value)
            .WrittenIf(line => kind is not ChangeLineKind || line[kind] > 0));

    /// <summary>The fields of all lines together, for OpenAPI.</summary>
    public static readonly FieldTable Fields = new(
        "",
        [
            .. Kinds.Reverse().Select(static kind => kind.Fields).Append(BackupHeader.Table.Fields)
                .Append(Last.Fields).SelectMany(static table => table.Fields).DistinctBy(static field => field.Name)
                .Select(static field => field with { IsRequired = false }),
        ]);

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
