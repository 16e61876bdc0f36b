using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Tests.Node.Diagnostics;

internal sealed class TelemetryVariablesTests
{
    [Test]
    public void Headers_are_split_before_they_are_unescaped()
    {
        var variables = new TelemetryVariables(new Dictionary<string, string>
        {
            ["OTEL_EXPORTER_OTLP_HEADERS"] = "x=a%2Cb, Authorization=Basic%20YQ==,",
            ["OTEL_EXPORTER_OTLP_LOGS_HEADERS"] = "y=1",
        });

        using (Assert.EnterMultipleScope())
        {
            Assert.That(variables.Ignored, Is.Empty);
            Assert.That(Headers("TRACES"), Is.EqualTo(["x: a,b", "Authorization: Basic YQ=="]));
            Assert.That(Headers("LOGS"), Is.EqualTo(["y: 1"]));
            Assert.That(variables.ForLibrary.Select(static one => one.Key), Has.None.EndsWith("HEADERS"));
        }

        string[] Headers(string signal) => [.. variables.HeadersOf(signal).Select(one => $"{one.Key}: {one.Value}")];
    }

    [TestCase("OTEL_EXPORTER_OTLP_HEADERS", "Bearer secret")]
    [TestCase("OTEL_EXPORTER_OTLP_HEADERS", "x=secret%0D%0Ay")]
    [TestCase("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "a b=secret")]
    [TestCase("OTEL_EXPORTER_OTLP_ENDPOINT", "collector:4317")]
    [TestCase("OTEL_EXPORTER_OTLP_LOGS_PROTOCOL", "http/json")]
    [TestCase("OTEL_EXPORTER_OTLP_TIMEOUT", "10s")]
    [TestCase("OTEL_EXPORTER_OTLP_CERTIFICATE", "missing.pem")]
    [TestCase("OTEL_METRIC_EXPORT_INTERVAL", "-5")]
    [TestCase("OTEL_BSP_MAX_QUEUE_SIZE", "many")]
    [TestCase("OTEL_BLRP_MAX_EXPORT_BATCH_SIZE", "20000")]
    [TestCase("OTEL_TRACES_SAMPLER_ARG", "10%")]
    [TestCase("OTEL_RESOURCE_ATTRIBUTES", "team:pay")]
    public void A_wrong_value_is_ignored_with_a_sentence_that_names_the_variable(string name, string value)
    {
        var variables = new TelemetryVariables(new Dictionary<string, string> { [name] = value });

        Assert.That(variables.Ignored.Single(), Does.StartWith($"{name} is ignored; it must").And.Not.Contain(value));
        Assert.That(variables.ForLibrary.Select(static one => one.Value), Has.None.EqualTo(value));
    }
}
