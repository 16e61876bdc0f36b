using System.Globalization;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Operations.Changes;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations.Backup;

/// <summary>An entry of the <see cref="Journal"/> in a backup.</summary>
internal sealed class ChangeLineKind : ILineKind
{
    private const string Name = BackupLines.ChangeKey;

    /// <summary>The address of a node can be longer than the name of a task.</summary>
    private const int MaxNameCharacters = 300;

    private const int MaxValuesCharacters = 64 * 1024;
    private const int MaxTasks = 1000;

    private static readonly ApiError BadValues =
        ApiError.BadRequest($"{Name}.before and {Name}.after must be strings that contain a JSON object");

    private static readonly LineTable<ChangeEntry> Entry = new LineTable<ChangeEntry>($"{Name}.")
        .Count("order", one => one.Order, (one, value) => one.Order = value).Required()
            .Doc("Its place in the journal.")
        .Time("time", one => one.TimeMs, (one, value) => one.TimeMs = value).Required()
        .Choice("action", JournalPresenter.Actions, one => (int)one.Action, (one, to) => one.Action = (ChangeAction)to)
        .Choice("kind", JournalPresenter.Kinds, one => (int)one.Kind, (one, value) => one.Kind = (ChangeKind)value)
        .Text("name", MaxNameCharacters, one => one.Name, (one, value) => one.Name = value)
            .Doc("In a summary: what all names begin with.")
        .Text("former_name", MaxNameCharacters, one => one.FormerName, (one, value) => one.FormerName = value)
        .TaskId("task_id", one => one.TaskId, (one, value) => one.TaskId = value).WrittenIf(one => one.TaskId != 0)
        .Count("run_sequence", one => one.RunSequence, (one, value) => one.RunSequence = value)
        .Time("scheduled_time", one => one.ScheduledMs, (one, value) => one.ScheduledMs = value)
        .Time("until", one => one.UntilMs, (one, value) => one.UntilMs = value)
        .Person(one => (one.By, one.User, one.Note), (one, to) => (one.By, one.User, one.Note) = to)
        .Count("debts", one => one.Debts, (one, value) => one.Debts = value)
        .Flag("summary", one => one.IsSummary, (one, value) => one.IsSummary = value)
        .Count("count", one => one.Count, (one, value) => one.Count = value)
        .Text("task_ids", $"at most {MaxTasks} ids with spaces between them", IdsOf, TrySetIds)
            .Doc("The first periodic tasks of a summary.")
        .Text("names", $"at most {ChangeSummary.MaxNames} names with spaces between them", NamesOf, TrySetNames)
        .Text(
            "before", MaxValuesCharacters,
            one => one.Before.ToStringUtf8(), (one, value) => one.Before = ByteString.CopyFromUtf8(value))
        .Text(
            "after", MaxValuesCharacters,
            one => one.After.ToStringUtf8(), (one, value) => one.After = ByteString.CopyFromUtf8(value));

    private static readonly LineTable<RestoreChange> Line = new LineTable<RestoreChange>("")
        .Object(Name, Entry, line => line.Entry, (line, value) => line.Entry = value).Required()
            .Doc("An entry of the journal. ")
        .Flag("after_forgotten", line => line.HasForgotten, (line, value) => line.HasForgotten = value)
            .Doc("Only with the oldest entry: whether there were changes before it.")
        .Text("gaps", $"at most {Journal.MaxGaps} of PREFIX=MILLISECONDS with spaces between them", GapsOf, TrySetGaps)
        .Doc("Only with the oldest entry: until when entries of names with each prefix were dropped.");

    public static ChangeLineKind Instance { get; } = new();

    public string Key => Name;

    public string Plural => "changes";

    public FieldTable Fields => Line.Fields;

    public IEnumerable<RestoreItem> ItemsOf(StateView state) => state.Header.Journal.Select((entry, index) =>
        new RestoreItem
        {
            Change = new()
            {
                Entry = ChangeEntry.Parser.ParseFrom(entry),
                HasForgotten = index == 0 && state.Header.JournalHasForgotten,
                Gaps = { index == 0 ? state.Header.JournalGaps : [] },
            },
        });

    public void Write(LineWriter line, RestoreItem item)
    {
        var (before, after) = JournalPresenter.ValuesOf(item.Change.Entry);
        var shown = new ChangeEntry(item.Change.Entry) { Before = JsonOf(before), After = JsonOf(after) };
        Line.Write(line, new RestoreChange(item.Change) { Entry = shown });
    }

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context)
    {
        if (Line.ReadLine(line, out var change) is { } error)
            return LineContent.Of(error);
        change.Entry.IsJson = true;
        try
        {
            JournalPresenter.ValuesOf(change.Entry);
            return new LineContent(new RestoreItem { Change = change });
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return LineContent.Of(BadValues);
        }
    }

    private static string NamesOf(ChangeEntry entry) => string.Join(' ', entry.Names);

    private static bool TrySetNames(ChangeEntry entry, string names)
    {
        entry.Names.Add(names.Split(' ', ChangeSummary.MaxNames));
        return entry.Names.All(static name => Names.IsName(Encoding.UTF8.GetBytes(name)));
    }

    private static string GapsOf(RestoreChange line) =>
        string.Join(' ', line.Gaps.Select(static gap => FormattableString.Invariant($"{gap.Prefix}={gap.UntilMs}")));

    private static bool TrySetGaps(RestoreChange line, string gaps)
    {
        foreach (var gap in gaps.Split(' ', Journal.MaxGaps))
        {
            if (gap.Split('=') is not [{ Length: <= MaxNameCharacters } prefix, var until]
                || !long.TryParse(until, NumberStyles.None, CultureInfo.InvariantCulture, out var untilMs))
                return false;
            line.Gaps.Add(new JournalGap { Prefix = prefix, UntilMs = untilMs });
        }

        return true;
    }

    private static string IdsOf(ChangeEntry entry) => string.Join(' ', entry.Tasks.Select(static id => new TaskId(id)));

    private static bool TrySetIds(ChangeEntry entry, string ids)
    {
        foreach (var id in ids.Split(' ', MaxTasks))
            entry.Tasks.Add(long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var one) ? one : 0);
        return !entry.Tasks.Contains(0);
    }

    private static ByteString JsonOf(Dictionary<string, RawJson> values)
    {
        var members = values.Select(static one =>
            $"\"{JsonEncodedText.Encode(one.Key)}\":{Encoding.UTF8.GetString(one.Value.Utf8.Span)}");
        return values.Count == 0 ? ByteString.Empty : ByteString.CopyFromUtf8($"{{{string.Join(',', members)}}}");
    }
}
