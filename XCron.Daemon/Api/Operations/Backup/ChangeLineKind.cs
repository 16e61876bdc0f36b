using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Changes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// An entry of the <see cref="Journal"/> in a backup. The line has the values before and after the change twice: as
/// JSON for people, and in stored_values in the compact form that the journal keeps.
/// </summary>
internal sealed class ChangeLineKind : ILineKind
{
    private const string Name = BackupLines.ChangeKey;

    private const int MaxNameCharacters = Journal.MaxPrefixCharacters;
    private const int MaxTasks = ChangeSummary.MaxRemembered;

    /// <summary>Only the size of the line limits these texts, because no call has such a limit for them.</summary>
    private const int AnyLength = int.MaxValue;

    private static readonly ApiError BadValues =
        ApiError.BadRequest(ImportRefusals.BadValues(Name));

    private static readonly LineTable<ChangeEntry> Entry = new LineTable<ChangeEntry>($"{Name}.")
        .Count("order", one => one.Order, (one, value) => one.Order = value).Required()
            .Doc("Its place in the journal.")
        .Time("time", one => one.TimeMs, (one, value) => one.TimeMs = value).Required()
        .Choice("action", JournalPresenter.Actions, one => (int)one.Action, (one, to) => one.Action = (ChangeAction)to)
        .Choice("kind", JournalPresenter.Kinds, one => (int)one.Kind, (one, value) => one.Kind = (ChangeKind)value)
        .Text("name", AnyLength, one => one.Name, (one, value) => one.Name = value)
            .Doc("In a summary: what all names begin with. For a node: its address.")
        .Text("former_name", MaxNameCharacters, one => one.FormerName, (one, value) => one.FormerName = value)
        .TaskId("task_id", one => one.TaskId, (one, value) => one.TaskId = value).WrittenIf(one => one.TaskId != 0)
        .Count("run_sequence", one => one.RunSequence, (one, value) => one.RunSequence = value)
        .Time("scheduled_time", one => one.ScheduledMs, (one, value) => one.ScheduledMs = value)
        .Time("until", one => one.UntilMs, (one, value) => one.UntilMs = value)
        .Person(one => (one.By, one.User, one.Note), (one, to) => (one.By, one.User, one.Note) = to)
        .Count("debts", one => one.Debts, (one, value) => one.Debts = value)
        .Flag("summary", one => one.IsSummary, (one, value) => one.IsSummary = value)
        .Count("count", one => one.Count, (one, value) => one.Count = value)
        .Text("task_ids", FieldRefusals.SpacedIds(MaxTasks), IdsOf, TrySetIds)
            .Doc("The first periodic tasks of a summary.")
        .Text("names", FieldRefusals.SpacedNames(ChangeSummary.MaxNames), NamesOf, TrySetNames)
        .Text(
            "before", AnyLength,
            one => one.Before.ToStringUtf8(), (one, value) => one.Before = ByteString.CopyFromUtf8(value))
        .Text(
            "after", AnyLength,
            one => one.After.ToStringUtf8(), (one, value) => one.After = ByteString.CopyFromUtf8(value));

    private static readonly LineTable<ChangeLine> Line = new LineTable<ChangeLine>("")
        .Object(Name, Entry, line => line.Change.Entry, (line, value) => line.Change.Entry = value).Required()
            .Doc("An entry of the journal. ")
        .Text("stored_values", AnyLength, line => line.Stored, (line, text) => line.Stored = text)
            .Doc("before and after in the short form that xcron stores. It is ignored if it differs from them.")
        .Flag("after_forgotten", line => line.Change.HasForgotten, (line, value) => line.Change.HasForgotten = value)
            .Doc("Only with the oldest entry: whether there were changes before it.")
        .Text("gaps", FieldRefusals.Gaps(Journal.MaxGaps), GapsOf, TrySetGaps)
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
        var entry = item.Change.Entry;
        var values = new ChangeEntry { Before = entry.Before, After = entry.After, LongValues = { entry.LongValues } };
        Line.Write(line, new ChangeLine
        {
            Change = new(item.Change) { Entry = WithJsonValues(entry) },
            Stored = entry.IsJson ? "" : values.ToByteString().ToBase64(),
        });
    }

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context)
    {
        if (Line.ReadLine(line, out var read) is { } error)
            return LineContent.Of(error);
        read.Change.Entry.IsJson = true;
        try
        {
            // The values are JSON already. Writing them again throws if they are invalid, and gives them the spelling
            // of JsonOf, so that they can be compared with stored_values byte for byte.
            var asJson = WithJsonValues(read.Change.Entry);
            read.Change.Entry = WithCompactValues(asJson, read.Stored);
            return new LineContent(new RestoreItem { Change = read.Change });
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return LineContent.Of(BadValues);
        }
    }

    private static string NamesOf(ChangeEntry entry) => string.Join(' ', entry.Names);

    private static bool TrySetNames(ChangeEntry entry, string names)
    {
        // With too many names, the last part keeps its spaces and is refused. The ids are limited in the same way.
        entry.Names.Add(names.Split(' ', ChangeSummary.MaxNames));
        return entry.Names.All(static name => Names.IsName(Encoding.UTF8.GetBytes(name)));
    }

    private static string GapsOf(ChangeLine line) => string.Join(
        ' ', line.Change.Gaps.Select(static gap => FormattableString.Invariant($"{gap.Prefix}={gap.UntilMs}")));

    private static bool TrySetGaps(ChangeLine line, string gaps)
    {
        foreach (var gap in gaps.Split(' ', Journal.MaxGaps))
        {
            if (gap.Split('=') is not [{ Length: <= MaxNameCharacters } prefix, var until]
                || !long.TryParse(until, NumberStyles.None, CultureInfo.InvariantCulture, out var untilMs))
                return false;
            line.Change.Gaps.Add(new JournalGap { Prefix = prefix, UntilMs = untilMs });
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

    /// <summary>The entry with its values as JSON.</summary>
    private static ChangeEntry WithJsonValues(ChangeEntry entry)
    {
        var (before, after) = JournalPresenter.ValuesOf(entry);
        var asJson = new ChangeEntry(entry) { IsJson = true, Before = JsonOf(before), After = JsonOf(after) };
        asJson.LongValues.Clear();
        return asJson;
    }

    /// <summary>
    /// The entry with the values of stored_values, if they say the same as its JSON. Otherwise it keeps the JSON. As
    /// JSON, a journal takes several times the memory, so a full journal would not fit again.
    /// </summary>
    private static ChangeEntry WithCompactValues(ChangeEntry asJson, string text)
    {
        try
        {
            var values = ChangeEntry.Parser.ParseFrom(Convert.FromBase64String(text));
            var stored = new ChangeEntry(asJson) { IsJson = false, Before = values.Before, After = values.After };
            stored.LongValues.Add(values.LongValues);
            return WithJsonValues(stored).Equals(asJson) ? stored : asJson;
        }
        catch (Exception exception) when (exception is SystemException or JsonException)
        {
            // stored_values can have any bytes, and the decoders expect only what xcron has stored.
            return asJson;
        }
    }

    /// <summary>Escapes little, so that people can read the values.</summary>
    private static ByteString JsonOf(Dictionary<string, RawJson> values)
    {
        var members = values.Select(static one =>
            $"\"{JsonEncodedText.Encode(one.Key, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\":"
            + Encoding.UTF8.GetString(one.Value.Utf8.Span));
        return values.Count == 0 ? ByteString.Empty : ByteString.CopyFromUtf8($"{{{string.Join(',', members)}}}");
    }

    private sealed class ChangeLine
    {
        public RestoreChange Change { get; init; } = new();

        /// <summary>In Base64, an entry that has only the values. Empty if they are stored as JSON.</summary>
        public string Stored { get; set; } = "";
    }
}
