using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>Finds what to write in place of an unknown field or query parameter.</summary>
/// <param name="root">The fields of the whole request, or of the task in it.</param>
/// <param name="table">The fields of the object that has the unknown one.</param>
/// <param name="isQuery">Whether to write name=value, and not JSON.</param>
internal sealed class FieldAdvice(FieldTable root, FieldTable table, bool isQuery = false)
{
    private const string NoValue = "…";

    /// <summary>In shorter words, one other letter is more likely another word than a slip.</summary>
    private const int MinMisspeltLength = 4;

    /// <summary>Returns null if nothing matches.</summary>
    public Wording? Of(string name, GuessedValue value)
    {
        var word = FieldSuggestions.Plain(name);
        if (OfWord(word, value) is { } advice)
            return advice;
        if (FieldSuggestions.WithoutUnit(word) is var (stem, unit)
            && OfDuration(stem, value with { Unit = unit }) is { } timed)
            return timed;
        return table.AllowedNames.Select(FieldSuggestions.Plain).Concat(FieldSuggestions.Words)
            .Where(known => IsSlip(word, known))
            .Select(known => OfWord(known, value))
            .FirstOrDefault(static found => found is not null);
    }

    /// <summary>The object that a name stands for, such as callback for http_request, or null.</summary>
    public Field? ObjectOf(string name) => GuessesOf(FieldSuggestions.Plain(name))
        .Where(static guess => guess.Advice is null)
        .Select(guess => Find(guess.Target))
        .FirstOrDefault(static field => field is { Type: FieldType.Object, Fields: not null });

    /// <summary>The advice for an object that was given as a single value, or null.</summary>
    public Wording? OfFlatObject(string name, GuessedValue value) => name switch
    {
        "callback" => Write(new(name, "callback.url", GuessedValue.Same), value),
        "retry" => Write(new(name, "retry.max_attempts", GuessedValue.Hidden)
        {
            Reason = GuessRefusals.CountsFirstAttempt,
        }, value),
        "async" => Write(new(name, "async.timeout", GuessedValue.AsDuration), value),
        _ => null,
    };

    /// <summary>
    /// One wrong, missing or swapped letter, but not the first. More would find fields with another meaning, such as
    /// max_runs for min_runs.
    /// </summary>
    private static bool IsSlip(string word, string known) =>
        word.Length > 0 && word[0] == known[0] && Math.Max(word.Length, known.Length) >= MinMisspeltLength
        && Math.Abs(word.Length - known.Length) <= 1 && NearestName.Distance(word, known) == 1;

    private static Field? FindIn(FieldTable? fields, string name) =>
        fields?.Fields.FirstOrDefault(field => field.Name == name && !field.IsRefused);

    private Wording? OfWord(string word, GuessedValue value) =>
        table.AllowedNames.FirstOrDefault(known => FieldSuggestions.Plain(known) == word) is { } name
            ? GuessRefusals.DidYouMean(name)
            : OfBest([.. GuessesOf(word)], value);

    /// <summary>For a name with a unit, such as timeout_ms. A field of this object comes first.</summary>
    private Wording? OfDuration(string word, GuessedValue value)
    {
        var guesses = GuessesOf(word)
            .Where(guess => Find(guess.Target) is { TakesDuration: true } or { Name: "format" })
            .OrderByDescending(IsInThisObject);
        return OfBest([.. guesses], value);
    }

    private bool IsInThisObject(FieldSuggestion guess) =>
        guess.Target[..(guess.Target.IndexOf('.') + 1)] == (root == table ? "" : table.Prefix);

    /// <summary>
    /// A word can have several meanings, and its value then decides: a concurrency of "forbid" is overlap, but one of 5
    /// belongs to a queue.
    /// </summary>
    private Wording? OfBest(FieldSuggestion[] guesses, GuessedValue value)
    {
        var best = Array.Find(guesses, guess => guess.Convert(value, Find(guess.Target)!) is not null)
            ?? Array.Find(guesses, static guess => guess.Advice is not null)
            ?? guesses.FirstOrDefault();
        return best is null ? null : best.Advice ?? Write(best, value);
    }

    /// <summary>The rows for this object or else for any, and then the fields of that name at every level.</summary>
    private IEnumerable<FieldSuggestion> GuessesOf(string word)
    {
        var own = FieldSuggestions.Of(table.Prefix + word);
        var rows =
            (own.Any() ? own : FieldSuggestions.Of(word)).Where(guess => Find(guess.Target) is not null).ToArray();
        var conflicts = PathsOfRoot()
            .Where(path => FieldSuggestions.Plain(path[(path.IndexOf('.') + 1)..]) == word)
            .Select(path => new FieldSuggestion(word, path, GuessedValue.Same))
            .ToArray();

        // A field of the top level that is written inside an object is just misplaced.
        if (Array.Find(conflicts, static guess => !guess.Target.Contains('.')) is { } misplaced && !own.Any())
            return [misplaced];
        return rows.Length == 0 ? conflicts : rows.Concat(conflicts.Where(IsInThisObject));
    }

    private IEnumerable<string> PathsOfRoot() => root.AllowedNames.Concat(
        from parent in root.Fields
        where parent is { Type: FieldType.Object, Fields: not null }
        from name in parent.Fields!().AllowedNames
        select $"{parent.Name}.{name}");

    private Field? Find(string path) => path.Split('.') switch
    {
        [var parent, var name] => FindIn(FindIn(root, parent)?.Fields?.Invoke(), name),
        _ => FindIn(root, path),
    };

    private Wording? Write(FieldSuggestion guess, GuessedValue value)
    {
        if (Find(guess.Target) is not { } target)
            return null;
        var json = guess.Convert(value, target);
        var isInThisObject = IsInThisObject(guess);
        var form = isQuery
            ? $"{target.Name}={(json is null ? NoValue : Uri.EscapeDataString(json.Trim('"')))}"
            : $"\"{target.Name}\": {json ?? NoValue}";
        if (!isInThisObject && guess.Target.Split('.') is [var parent, _])
            form = $"\"{parent}\": {{{form}}}";

        var advice = GuessRefusals.Write(form);
        if (!isInThisObject && table != root)
            advice = GuessRefusals.Outside(advice, table.Prefix.TrimEnd('.'));
        if (json is null)
        {
            var expected = target.TakesDuration ? GuessRefusals.DurationWithUnit : target.Expected;
            advice = GuessRefusals.WithValue(advice, guess.Expected ?? expected);
        }

        return guess.Reason is null ? advice : GuessRefusals.Because(advice, guess.Reason);
    }
}
