using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Firing;

internal static class Sample
{
    public static TaskDefinition OneShot(string url = "http://target.test/hook") => new()
    {
        Type = TaskType.OneShot,
        Format = "1581823751",
        Url = url,
        TimeoutMs = 30_000,
        MaxAttempts = 5,
        MinBackoffMs = 1000,
        MaxBackoffMs = 300_000,
    };

    public static TaskDefinition Periodic(
        string format, Misfire misfire = Misfire.FireOnce, string url = "http://target.test/hook")
    {
        var definition = OneShot(url);
        definition.Type = TaskType.Periodic;
        definition.Format = format;
        definition.Timezone = "UTC";
        definition.Misfire = misfire;
        return definition;
    }

    public static AttemptInbox Inbox(TimeProvider time) =>
        new(new FiringLoad(new Endpoints(maxPerHost: 64, time), time));

    public static Lane Lane() => new CallbackEndpoint(default, isShared: false, maxAtOnce: 64).Plain;
}
