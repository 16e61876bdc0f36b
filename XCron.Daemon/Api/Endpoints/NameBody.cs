namespace XCron.Daemon.Api.Endpoints;

/// <summary>A request that has only the name of a queue or a calendar.</summary>
internal static class NameBody
{
    public static readonly FieldTable Fields = new(
        "", [new("name", FieldType.Text, TaskKey.ExpectedName) { IsRequired = true, TakesNumber = true }]);

    public static ApiError? Read(ReadOnlyMemory<byte> body, out string name)
    {
        name = "";
        var seen = 0u;
        var json = new StrictJson(body);
        json.OpenDocument();
        while (json.NextField(Fields, ref seen) != StrictJson.End)
            json.String(Fields, 0, out name);
        return json.Finish(Fields, seen);
    }
}
