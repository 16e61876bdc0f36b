using System.Text;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// Reads a refused object again, and names all its unknown fields in one error, each with what to write. The first
/// reading stops at its first error, so that valid requests pay nothing for this. The advice is computed only if the
/// error is shown.
/// </summary>
internal sealed class WrongFields
{
    private const int MaxNamed = 20;
    private const int MaxDepth = 4;

    private readonly FieldTable _root;
    private readonly ApiError _first;
    private readonly List<Wording> _found = [];

    // The objects whose fields a message has listed. Once is enough.
    private readonly HashSet<FieldTable> _listed = [];

    private WrongFields(FieldTable root, ApiError first)
    {
        _root = root;
        _first = first;
    }

    /// <param name="first">The error of the first reading. Its code stays.</param>
    /// <param name="document">The object.</param>
    /// <param name="table">Its fields.</param>
    public static ApiError Explain(ApiError first, ReadOnlyMemory<byte> document, FieldTable table)
    {
        var fields = new WrongFields(table, first);
        if (!fields.TryRead(document, table, table.Prefix, depth: 0) || fields._found.Count == 0)
            return first;
        var all = first.IsAboutShape ? fields._found : fields._found.Prepend(first.Text);
        return first with { Text = Wording.Deferred(() => Join(all)) };
    }

    /// <summary>Makes one text of several refusals. Some of them end with a full stop or a question mark.</summary>
    public static Wording Join(IEnumerable<Wording> refusals) => refusals.Aggregate(static (text, next) =>
        text.English is [.., '.' or '?']
            ? GuessRefusals.AlsoAfterSentence(text, next)
            : GuessRefusals.Also(text, next));

    /// <summary>Returns false if the document is no valid JSON object.</summary>
    /// <param name="prefix">The path of the object as it was written.</param>
    private bool TryRead(ReadOnlyMemory<byte> document, FieldTable table, string prefix, int depth)
    {
        var json = new StrictJson(document);
        json.OpenDocument();
        while (_found.Count < MaxNamed && json.NextEntryOrNull(out var utf8Name))
        {
            var isNull = json.IsNull;
            var value = !isNull && json.Scalar(out var text) && text.Length <= byte.MaxValue
                ? GuessedValue.Of(Encoding.UTF8.GetString(text.Span))
                : GuessedValue.None;
            var position = table.Find(utf8Name);
            var shown = position < 0 ? Wording.None : json.ShownValue(table.Fields[position]);
            var raw = json.SkipValue();
            var isObject = raw.Span is [(byte)'{', ..];
            if (position < 0)
                AddUnknown(table, prefix, FieldTable.Shorten(utf8Name), value, isObject ? raw : default, depth);
            else if (IsWrongCollection(table.Fields[position], raw.Span))
                AddWrongCollection(table.Fields[position], prefix, shown);
            else if (isNull || table.Fields[position] is not { Type: FieldType.Object, Fields: { } inner } known)
                continue;
            else if (isObject)
                ReadInner(raw, inner(), $"{prefix}{known.Name}.", depth);
            else
                AddFlatObject(table, known, prefix, shown, value);
        }

        return json.Error is null;
    }

    /// <summary>A list where a map belongs, as in "tags": ["a"], or the reverse.</summary>
    private static bool IsWrongCollection(Field field, ReadOnlySpan<byte> value) => field switch
    {
        { Type: FieldType.Object, Fields: null } => value is [(byte)'[', ..],
        { Type: FieldType.Array } => value is [(byte)'{', ..],
        _ => false,
    };

    /// <summary>If the first error is about a value, it is named already, and may be this one.</summary>
    private void AddWrongCollection(Field field, string prefix, Wording shown)
    {
        if (_first.IsAboutShape)
            _found.Add(FieldRefusals.Wrong(prefix + field.Name, shown, field.Expected));
    }

    private void ReadInner(ReadOnlyMemory<byte> document, FieldTable table, string prefix, int depth)
    {
        if (depth < MaxDepth)
            TryRead(document, table, prefix, depth + 1);
    }

    /// <param name="content">The value if it is an object, and otherwise empty.</param>
    private void AddUnknown(
        FieldTable table, string prefix, string name, GuessedValue value, ReadOnlyMemory<byte> content, int depth)
    {
        var adviser = new FieldAdvice(_root, table);
        var meantObject = content.IsEmpty ? null : adviser.ObjectOf(name);
        var isWrapper = !content.IsEmpty && table == _root && FieldSuggestions.IsWrapper(FieldSuggestions.Plain(name));
        _found.Add(Wording.Deferred(() =>
        {
            var advice = isWrapper ? GuessRefusals.Unwrap
                : meantObject is not null ? GuessRefusals.DidYouMean(meantObject.Name)
                : adviser.Of(name, value) ?? (_listed.Add(table) ? table.Known : null);
            return GuessRefusals.UnknownField(prefix + name, advice is null ? null : GuessRefusals.Then(advice));
        }));

        // Its fields may be wrong too, and would otherwise show only after it has been corrected.
        if (isWrapper || meantObject is not null)
            ReadInner(content, isWrapper ? _root : meantObject!.Fields!(), $"{prefix}{name}.", depth);
    }

    private void AddFlatObject(FieldTable table, Field field, string prefix, Wording shown, GuessedValue value)
    {
        var refusal = FieldRefusals.Wrong(prefix + field.Name, shown, field.Expected);
        _found.Add(Wording.Deferred(() => new FieldAdvice(_root, table).OfFlatObject(field.Name, value) is { } advice
            ? Wording.Concat(refusal, GuessRefusals.Then(advice))
            : refusal));
    }
}
