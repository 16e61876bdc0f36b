using System.Runtime.InteropServices;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using Values = System.Collections.Generic.OrderedDictionary<string, XCron.Daemon.Contract.RawJson>;

namespace XCron.Daemon.Api.Operations.Changes;

/// <summary>
/// Turns an entry of the journal into a response. The values before and after a change have the same form as in the
/// plan that the call apply returns.
/// </summary>
internal static class JournalPresenter
{
    /// <summary>If a calendar has more dates than this, only its changed dates are shown, up to this number.</summary>
    private const int MaxDates = 40;

    /// <summary>The word for each <see cref="ChangeAction"/>, indexed by its number.</summary>
    public static readonly string[] Actions = WordsOf<ChangeAction>();

    public static readonly string[] Kinds = WordsOf<ChangeKind>();

    public static JournalChange Of(ChangeEntry entry)
    {
        var (before, after) = ValuesOf(entry);

        // A create or a delete has the values of the whole item, but no list of changed fields.
        var hasFields = before.Count + after.Count > 0
            && entry.Action is not (ChangeAction.Create or ChangeAction.Delete);
        return new JournalChange
        {
            Time = new Moment(entry.TimeMs),
            Action = Actions[(int)entry.Action],
            Kind = Kinds[(int)entry.Kind],
            Name = entry.IsSummary ? null : ResponseValue.OrNull(entry.Name),
            TaskId = entry.TaskId == 0 ? null : new TaskId(entry.TaskId).ToString(),
            RunId = entry.RunSequence == 0 ? null : RunId.Format(new TaskId(entry.TaskId), entry.RunSequence),
            ScheduledTime = Moment.OrNull(entry.ScheduledMs),
            Until = Moment.OrNull(entry.UntilMs),
            Count = entry.IsSummary ? entry.Count : null,
            NamePrefix = entry.IsSummary ? ResponseValue.OrNull(entry.Name) : null,
            Debts = entry.Debts,
            By = entry.By,
            User = ResponseValue.OrNull(entry.User),
            Note = ResponseValue.OrNull(entry.Note),
            Fields = hasFields ? [.. after.Keys.Union(before.Keys)] : null,
            Before = hasFields || before.Count > 0 ? before : null,
            After = hasFields || after.Count > 0 ? after : null,
        };
    }

    /// <summary>Returns the values of the fields that the change has made different.</summary>
    /// <exception cref="JsonException">The entry is from a backup, and its values are not valid JSON.</exception>
    /// <exception cref="InvalidOperationException">Its values are JSON, but not objects.</exception>
    public static (Dictionary<string, RawJson> Before, Dictionary<string, RawJson> After) ValuesOf(ChangeEntry entry)
    {
        if (entry.IsJson)
            return (Parse(entry.Before), Parse(entry.After));

        using var values = new FieldValues();
        var (before, after) = entry.Kind switch
        {
            ChangeKind.Queue => (OfQueue(entry.Before), OfQueue(entry.After)),
            ChangeKind.Calendar =>
                (OfCalendar(entry.Before, entry.After, values), OfCalendar(entry.After, entry.Before, values)),
            _ => (OfTask(entry.Before, entry.After, values), OfTask(entry.After, entry.Before, values)),
        };
        foreach (var field in FieldValues.FindSame(before, after))
        {
            before.Remove(field);
            after.Remove(field);
        }

        foreach (var value in entry.LongValues)
        {
            AddLong(before, value.Field, value.Before, values);
            AddLong(after, value.Field, value.After, values);
        }

        return (FieldValues.Show(before), FieldValues.Show(after));

        Values OfQueue(ByteString queue) => values.Of(QueueFormat.LimitsOf(QueueMessage.Parser.ParseFrom(queue)));
    }

    private static string[] WordsOf<TEnum>()
        where TEnum : struct, Enum => Array.ConvertAll(Enum.GetNames<TEnum>(), static name => name.ToLowerInvariant());

    private static Values OfTask(ByteString definition, ByteString other, FieldValues values)
    {
        if (definition.IsEmpty)
            return [];
        var task = TaskDraft.Decode(definition.Memory);
        var compared = TaskDraft.Decode(other.Memory);
        var shown = values.Of(in task, in compared);

        // FieldValues leaves out the name, but an update can rename the task. ValuesOf drops it again if it is the
        // same.
        if (!other.IsEmpty && task.IsSet(TaskFields.Name))
            shown[TaskFields.Name.Path] = values.ValueOf(task.Text(TaskFields.Name));
        return shown;
    }

    private static Values OfCalendar(ByteString encoded, ByteString other, FieldValues values)
    {
        if (encoded.IsEmpty)
            return [];
        var calendar = CalendarMessage.Parser.ParseFrom(encoded);
        var compared = CalendarMessage.Parser.ParseFrom(other);
        Cut(calendar.Off, compared.Off);
        Cut(calendar.On, compared.On);
        return values.Of(calendar);

        static void Cut(RepeatedField<int> dates, RepeatedField<int> others)
        {
            if (Math.Max(dates.Count, others.Count) <= MaxDates)
                return;
            int[] changed = [.. dates.Except(others).Take(MaxDates)];
            dates.Clear();
            dates.Add(changed);
        }
    }

    /// <summary>
    /// The journal keeps only the beginning of a long value. That beginning is shown as a string, even if the whole
    /// value was JSON.
    /// </summary>
    private static void AddLong(Values shown, int number, string beginning, FieldValues values)
    {
        if (beginning.Length == 0)
            return;

        // The fields text and body are stored under one number. A text is stored as a JSON string.
        var isText = number == TaskDefinition.BodyFieldNumber && beginning[0] == '"';
        var field = isText ? TaskFields.Text : Array.Find(TaskFields.All, field => field.Number == number)!;
        shown[field.Path] = values.ValueOf(beginning);
    }

    private static Dictionary<string, RawJson> Parse(ByteString json)
    {
        Dictionary<string, RawJson> values = [];
        if (json.IsEmpty)
            return values;
        foreach (var member in new RawJson(json.Memory).Parse().EnumerateObject())
            values[member.Name] = new RawJson(JsonMarshal.GetRawUtf8Value(member.Value).ToArray());
        return values;
    }
}
