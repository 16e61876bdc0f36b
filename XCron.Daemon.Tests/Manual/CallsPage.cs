using System.Text.RegularExpressions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Manual;

/// <summary>
/// The calls of one subject. Each call lists all its fields, with two exceptions: only createTask describes the fields
/// that define a task, and the page describes a large object only once.
/// </summary>
internal sealed partial class CallsPage(MarkdownPage page, Subject subject, Language language)
{
    /// <summary>An object with more fields is quicker to look up than to read twice.</summary>
    private const int MaxRepeatedFields = 6;

    private static readonly FieldRow[] OfCreate = FieldRow.Of(ApiCalls.CreateTask.Body, []);

    // Both are by the key of an object's fields. A home is the heading under which the page describes an object.
    private readonly Dictionary<string, int> _uses = [];
    private readonly Dictionary<string, string> _homes = [];
    private readonly Queue<(string Heading, FieldRow[] Fields)> _sections = [];

    // The call whose section is being written.
    private string _call = "";

    public static void WriteIndex(MarkdownPage page)
    {
        page.Block("# All calls");
        page.Block("[Everyday calls](../guides/calls.md) has examples, and [Using the API](../guides/api.md) has the "
            + "rules that all calls share. Each node has this reference as OpenAPI 3.1 at `/openapi/v2.json`.");
        foreach (var subject in Subject.All)
        {
            page.Block($"## {subject.Title}");
            page.Table(
                ["call", "what it does"],
                subject.Calls.Select(name =>
                    (string[])[LinkTo(name, subject.Page), MarkdownPage.Plain(CallOf(name).Summary)]));
        }
    }

    public void Write()
    {
        foreach (var name in subject.Calls)
        {
            _homes.TryAdd(FieldRow.KeyOf(ResponseOf(name)), name);
            CountUses(ResponseOf(name));
        }

        page.Block($"# {language.Markdown(subject.Title)}");
        page.Block(string.Join(" · ", subject.Calls.Select(static name => LinkTo(name))));
        foreach (var name in subject.Calls)
            WriteCall(name);
        while (_sections.TryDequeue(out var section))
        {
            page.Block($"## {section.Heading}");
            WriteTable("field", LinesOf(section.Fields));
        }
    }

    private static ApiCall CallOf(string name) => ApiCalls.All.Single(call => Path.GetFileName(call.Path) == name);

    private static string LinkTo(string heading, string page = "") =>
        $"[{heading}]({page}#{heading.ToLowerInvariant().Replace(' ', '-').Replace(".", "")})";

    private static FieldRow[] ResponseOf(string name) => CallOf(name).Data is { } record
        ? FieldRow.Of(
            ResponseFields.Success(record).Fields.Single(static field => field.Name == "data").Fields!(),
            UnusedFields.Of(name))
        : [];

    private static bool IsLarge(FieldRow[] fields) => FieldRow.CountOf(fields) > MaxRepeatedFields;

    private static bool DefinesTask(FieldRow[] fields) => fields != OfCreate
        && fields.Any(static row => row.Field is { Name: "format", Expected.English.Length: > 0 })
        && fields.Any(static row => row.Field.Name == "callback");

    private static FieldRow[] Without(FieldRow[] fields, FieldRow[] others) =>
        [.. fields.ExceptBy(others.Select(static row => row.Field.Name), static row => row.Field.Name)];

    private static string ListOf(IEnumerable<FieldRow> fields) =>
        string.Join(", ", fields.Select(static row => $"`{row.Field.Name}`"));

    /// <summary>A sentence that begins like "For runTask or retryRun: ".</summary>
    [GeneratedRegex(@"(?<=^|\. )For (?:(?<call>[a-z]+[A-Z]\w+|apply)(?:, | or )?)+: (?<rest>.+?\.(?: |$))")]
    private static partial Regex SentenceForCalls();

    private void CountUses(FieldRow[] fields)
    {
        var key = FieldRow.KeyOf(fields);
        _uses[key] = _uses.GetValueOrDefault(key) + 1;
        if (_uses[key] > 1)
            return;
        foreach (var row in fields)
            CountUses(row.Inner);
    }

    private void WriteCall(string name)
    {
        _call = name;
        var call = CallOf(name);
        var access = call.Role == ApiRole.None ? "`{0}`, without a key" : "`{0}`, with the role `{1}`";
        page.Block($"## {name}");
        page.Block(language.Format(access, $"{call.Method} {call.Path}", call.Role.Name()));
        page.Block(language.Text($"{call.Summary} {CallRemarks.Of(call)}"));
        WriteTable("parameter", LinesOf(FieldRow.Of(call.Query, [])));
        if (!call.TakesLines)
            WriteTable("request", LinesOf(name == "createTask" ? OfCreate : FieldRow.Of(call.Body, [])));
        WriteTable("response", LinesOf(ResponseOf(name)));
    }

    private void WriteTable(string head, List<string[]> lines) =>
        page.Table([language.Markdown(head), language.Markdown("meaning")], lines);

    private List<string[]> LinesOf(FieldRow[] fields, string parent = "")
    {
        List<string[]> lines = [];
        if (DefinesTask(fields))
        {
            lines.Add([$"`{parent}…`", DifferencesFromCreate(fields)]);
            fields = Without(fields, OfCreate);
        }

        foreach (var row in fields)
        {
            var home = HomeOf(row);
            var link = home is null ? "" : language.Format("For its fields, see {0}.", LinkTo(home));
            lines.Add([$"`{parent}{row.Field.Name}`", language.Join([MeaningOf(row), link])]);
            if (home is null)
                lines.AddRange(LinesOf(row.Inner, $"{parent}{row.Field.Name}."));
        }

        return lines;
    }

    private string DifferencesFromCreate(FieldRow[] fields)
    {
        var lacks = ListOf(Without(OfCreate, fields));
        var required = ListOf(fields.Where(static row => row.Field.IsRequired));
        return language.Join(
        [
            language.Format("The fields of {0}, without {1}.", LinkTo("createTask", "tasks.md"), lacks),
            required == "" ? language.Markdown("None is required.") : language.Format("**Required:** {0}.", required),
        ]);
    }

    /// <summary>The heading that has the fields inside this one, or null if they follow its row.</summary>
    private string? HomeOf(FieldRow row)
    {
        var key = FieldRow.KeyOf(row.Inner);
        if (!IsLarge(row.Inner) || _uses.GetValueOrDefault(key) < 2)
            return null;
        if (_homes.TryAdd(key, language.Format("{0} object", row.Schema ?? row.Field.Name)))
            _sections.Enqueue((_homes[key], row.Inner));
        return _homes[key];
    }

    private string MeaningOf(FieldRow row)
    {
        var values = language.ValuesOf(row.Field);
        var isRequired = row.Field.IsRequired && values != "";
        var doc = SentenceForCalls().Replace(row.Field.Doc, OnlyForThisCall);
        return language.Join([isRequired ? language.Markdown("**Required.**") : "", language.Text(doc), values]);
    }

    private string OnlyForThisCall(Match sentence)
    {
        var rest = sentence.Groups["rest"].Value;
        var isForThisCall = sentence.Groups["call"].Captures.Any(call => call.Value == _call);
        return isForThisCall ? char.ToUpperInvariant(rest[0]) + rest[1..] : "";
    }
}
