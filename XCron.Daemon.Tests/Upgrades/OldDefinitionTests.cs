using Google.Protobuf;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Backup;
using XCron.Daemon.Tests.Jobs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>Definitions that an earlier release has stored, and that a create would refuse today.</summary>
internal sealed class OldDefinitionTests
{
    [TestCase("overlap")]
    [TestCase("misfire")]
    public async Task An_option_that_a_follower_ignores_is_refused_in_an_update_and_left_out_of_a_line(string option)
    {
        var host = new ApiHost(state: ApiHost.NewState());
        await host.PostAsync("/xcron/createTask", JobWorld.TaskOf("a", "+1h"));
        var definition = new TaskDefinition { Type = TaskType.Periodic, Name = "b", Format = "@after a", };
        definition.Url = "http://a.test";
        (definition.TimeoutMs, definition.MaxAttempts) = (1000, 1);
        (definition.MinBackoffMs, definition.MaxBackoffMs) = (1000, 1000);
        (definition.Timezone, definition.Overlap, definition.Misfire) = ("UTC", Overlap.Skip, Misfire.Skip);
        var create = new CreateTask { CreateTimeMs = FixedTime.StartMs, Definition = definition.ToByteString() };
        await host.Replica.ProposeAsync(new TaskCommand { Create = new() { Tasks = { create } } }.ToByteArray());

        var refused = await host.PostAsync("/xcron/updateTask", $$"""{"name":"b","{{option}}":"skip"}""");
        var other = await host.PostAsync("/xcron/updateTask", """{"name":"b","deadline":60}""");
        var restored = await new ApiHost(state: ApiHost.NewState())
            .PostAsync("/xcron/import?paused=false", await host.SaveAsync("backup"));

        Assert.That(refused.Message, Does.Contain("has no times of its own"));
        Assert.That((other.Code, restored.Code), Is.EqualTo((0, 0)), $"{other} {restored}");
    }
}
