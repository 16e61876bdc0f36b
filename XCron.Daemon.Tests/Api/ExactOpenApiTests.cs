using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Json.Schema;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Api;

/// <summary>Gives /openapi/v2.json to a public validator of JSON Schema.</summary>
internal sealed partial class ExactOpenApiTests
{
    private static readonly JsonNode Document = JsonNode.Parse(OpenApiDocument.Write("1"))!;
    private static readonly ConcurrentDictionary<string, JsonSchema> Schemas = [];

    [Test]
    public void Every_request_of_the_manual_is_valid()
    {
        var pages = Directory.GetFiles(Path.Join(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(Directory.GetFiles(Repository.Root, "README*.md"));
        var requests = pages.SelectMany(static page => Request().Matches(
            ShellVariable().Replace(File.ReadAllText(page), "1900000000"))).ToArray();

        var invalid = requests.Where(static one => !IsValid(one.Groups["call"].Value, one.Groups["body"].Value));

        Assert.That(requests, Has.Length.AtLeast(50));

        // The everyday calls show this misspelt field with its error, once in each language.
        Assert.That(invalid.Select(static one => one.Value), Has.Exactly(2).Items.And.All.Contain("fromat"));
    }

    [Test]
    public void The_document_and_the_server_agree_on_the_values_of_a_task()
    {
        string[] values =
        [
            "\"2h\"", "\"1m30s\"", "\"PT5M\"", "\"banana\"", "\"skip\"", "\"GET\"", "\"a b\"", "true", "-1", "0",
            "0.05", "1", "2.5", "100", "101", "1e12", "[302]", "[99]", "[-1]", """{"a":"b"}""",
        ];
        var schema = SchemaOf("createTask");
        var differences =
            from field in TaskFields.All
            where field is not (ObjectField or { IsOnlyInUpdate: true })
            from value in values
            let task = TaskWith(field.Path, value)
            let isTaken = IsRead(task)
            where isTaken != schema.Evaluate(task).IsValid

            // The server also takes a number as a name. A pattern cannot limit the length of a duration.
            let isNumberAsName = isTaken && field is TextField { IsValid: not null } or NeedsField
            let isLongDuration = value == "\"2h\"" && (field == TaskFields.Timeout || field == TaskFields.Jitter)
            where !(isNumberAsName && !value.Contains('"')) && !isLongDuration
            select $"{field.Path} = {value}";

        Assert.That(string.Join(", ", differences), Is.Empty);
    }

    [TestCase("updateTask", """{"name": "a", "deadline": null, "misfire": null}""", true)]
    [TestCase("updateTask", """{"name": "a", "format": null}""", false)]
    [TestCase("createTask", """{"type": "once", "format": "+1h", "callback": {"url": "u"}}""", true)]
    [TestCase("createTask", """{"type": "twice", "format": "+1h", "callback": {"url": "u"}}""", false)]
    [TestCase("changeTasks", """{"name_prefix": "a", "action": "banana"}""", false)]
    [TestCase("setQueue", """{"name": "a", "max_concurrent": -1}""", false)]
    [TestCase("setCalendar", """{"name": "a", "weekdays": ["banana"]}""", false)]
    public void Other_calls_have_their_limits(string call, string body, bool isValid) =>
        Assert.That(IsValid(call, body), Is.EqualTo(isValid));

    [Test]
    public void A_field_whose_error_lists_words_has_the_same_choices()
    {
        var listed = ApiCalls.All.Where(static call => !call.TakesLines)
            .SelectMany(static call => call.Query.Fields.Concat(call.Body?.Fields ?? []))
            .Where(static field => Regex.IsMatch(field.Expected.English, "^(one of|\")")).ToArray();

        Assert.That(listed, Has.Length.AtLeast(20));
        foreach (var field in listed)
        {
            var words = Regex.Split(field.Expected.English, @"\W+").Except(["", "one", "of", "or", "the", "default"]);
            Assert.That(field.Choices ?? [], Is.SupersetOf(words), field.Name);
        }
    }

    [Test]
    public void No_shape_inside_a_request_or_response_is_there_twice() => Assert.That(
        from one in Document["components"]!["schemas"]!.AsObject()
        where !Regex.IsMatch(one.Key, "(Request|Response)$")
        select one.Value!.ToJsonString(),
        Is.Unique);

    [Test]
    public void Each_object_is_a_component()
    {
        var components = Document["components"]!["schemas"]!.AsObject();
        var objects = Regex.Count(Document.ToJsonString(), "\"properties\":\\{");

        Assert.That(objects, Is.EqualTo(components.Count(static one => one.Value!["properties"] is not null)));
        Assert.That(
            components.Select(static one => one.Key),
            Is.SupersetOf((string[])["CreateTaskRequest", "CreateTaskRequestCallback", "CreateTaskResponse", "Task"]));
    }

    private static JsonNode TaskWith(string path, string value)
    {
        var task = JsonNode.Parse(
            """{"type": 1, "format": "@daily", "callback": {"url": "u"}, "retry": {}, "async": {"timeout": 9}}""")!;
        var names = path.Split('.');
        (names.Length == 1 ? task : task[names[0]]!)[names[^1]] = JsonNode.Parse(value);
        return task;
    }

    private static bool IsRead(JsonNode task)
    {
        var draft = new TaskDraft();
        return TaskJson.Read(Encoding.UTF8.GetBytes(task.ToJsonString()), ref draft) is null;
    }

    private static bool IsValid(string call, string body) => SchemaOf(call).Evaluate(JsonNode.Parse(body)).IsValid;

    private static JsonSchema SchemaOf(string call) => Schemas.GetOrAdd(call, static call =>
    {
        var body = Document["paths"]![$"/xcron/{call}"]!["post"]!["requestBody"]!["content"]![0]!["schema"]!;
        var schema = $$"""{"allOf": [{{body}}], "$defs": {{Document["components"]!["schemas"]}} }""";
        return JsonSchema.FromText(schema.Replace("#/components/schemas/", "#/$defs/"));
    });

    [GeneratedRegex(@"/xcron/(?<call>\w+)([^\n]|\\\n)*? -d '(?<body>\{[^']*)'")]
    private static partial Regex Request();

    [GeneratedRegex("""'"?\$\w+"?'""")]
    private static partial Regex ShellVariable();
}
