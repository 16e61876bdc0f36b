using System.Text;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Api;

internal sealed class AuditFieldsTests
{
    /// <summary>
    /// They can quote a request or a service, or are tokens of any length. People parse the log, so it keeps all other
    /// fields.
    /// </summary>
    private static readonly string[] LeftOut =
    [
        "warnings", "message", "parts", "error", "error_text", "answer", "work_detail", "filter",
        "ApplyChange.before", "ApplyChange.after", "effects", "ChangeResponse.plan", "ChangeTasksResponse.plan",
        "DismissResponse.plan", "EndedPause.plan", "RunFailedResponse.plan",
        "HolidaysResponse.files", "HolidaysResponse.errors",
    ];

    private static IEnumerable<ApiCall> Audited =>
        ApiCalls.All.Where(static call => call is { Method: "POST", Role: >= ApiRole.Operate });

    [TestCaseSource(nameof(Audited))]
    public void The_log_has_each_harmless_field_and_none_that_it_does_not_know(ApiCall call)
    {
        var response = new JsonObject { ["code"] = 0, ["message"] = "", ["data"] = Sample(call.Data!, isWhole: true) };
        var harmless = new JsonObject { ["code"] = 0, ["data"] = Sample(call.Data!, isWhole: false) };

        var written = AuditFields.Of(call).Pick(Encoding.UTF8.GetBytes(response.ToJsonString()));

        Assert.That(written, Is.EqualTo(harmless.ToJsonString()));
    }

    /// <param name="type">That of a field.</param>
    /// <param name="isWhole">Whether each object also has what must be left out, and an unknown field.</param>
    private static JsonNode Sample(Type type, bool isWhole)
    {
        var contract = ResponseJson.ContractOf(Nullable.GetUnderlyingType(type) ?? type);
        if (contract.Kind == JsonTypeInfoKind.Enumerable)
            return new JsonArray(Sample(contract.ElementType!, isWhole));
        if (contract.Kind != JsonTypeInfoKind.Object)
            return 1;

        var sample = isWhole ? new JsonObject { ["later"] = 1 } : [];
        foreach (var field in contract.Properties)
        {
            if (isWhole || !(LeftOut.Contains(field.Name) || LeftOut.Contains($"{type.Name}.{field.Name}")))
                sample[field.Name] = Sample(field.PropertyType, isWhole);
        }

        return sample;
    }
}
