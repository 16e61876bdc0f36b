using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Upgrades;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class ClusterVersionTests
{
    [TestCase(ClusterVersion.V02)]
    [TestCase(ClusterVersion.V03)]
    [TestCase(ClusterVersion.V04)]
    [TestCase(ClusterVersion.V05)]
    [TestCase(ClusterVersion.V06)]
    [TestCase(ClusterVersion.V07)]
    [TestCase(ClusterVersion.V08)]
    [TestCase(ClusterVersion.V09)]
    public void A_version_knows_exactly_the_fields_and_values_that_its_release_recorded(ClusterVersion version)
    {
        var commands = OneForEachField(TaskCommand.Descriptor, ReleasedFields.Of(version)).ToArray();

        Assert.That(
            commands.Where(one => version.Knows(one.Bytes) != one.IsOld).Select(static one => one.Path),
            Is.Empty);
        Assert.That(commands.Select(static one => one.Path), Is.SupersetOf(["update.definition.tags.key", "raise"]));
    }

    /// <summary>The simulations check only the snapshots of versions before the newest.</summary>
    [Test]
    public void While_0_9_is_the_newest_version_a_snapshot_can_have_no_field_that_its_release_lacks()
    {
        var release = ReleasedFields.Of(ClusterVersion.V09);

        var fields = SnapshotHeader.Descriptor.File.MessageTypes
            .SelectMany(static message => message.Fields.InFieldNumberOrder());

        Assert.That(fields.Where(field => !release.Has(field)).Select(static field => field.FullName), Is.Empty);
    }

    [Test]
    public void A_new_command_stays_out_of_the_log_until_the_version_is_raised()
    {
        var host = new ApiHost(state: ApiHost.NewState(ClusterVersion.V02));

        var refusal = Assert.ThrowsAsync<UpgradeNeededException>(
            async () => await host.Parts.State.Replica.ProposeAsync(TaskCommands.EncodeRaise()));

        Assert.That(refusal?.Obstacle, Does.Contain(ApiHost.OldNode));
        Assert.That(host.Replica.Proposed, Is.Empty);
    }

    [Test]
    public async Task The_version_never_falls_and_is_in_snapshots()
    {
        var state = new SchedulerState(version: ClusterVersion.V02);
        var log = new AppliedLog(state);
        var before = await StateFixture.Restored(await StateFixture.SnapshotOf(state));

        log.Apply(TaskCommands.EncodeRaise());
        log.Apply(new TaskCommand { Raise = new RaiseVersion() }.ToByteArray());

        var after = await StateFixture.Restored(await StateFixture.SnapshotOf(state));
        Assert.That((before.Version, after.Version), Is.EqualTo((ClusterVersion.V02, ClusterVersions.Newest)));
    }

    [Test]
    public void A_version_newer_than_this_build_stops_the_node()
    {
        var raise = new TaskCommand { Raise = new RaiseVersion { Version = (uint)ClusterVersions.Newest + 1 } };

        Assert.That(
            () => new AppliedLog(new SchedulerState()).Apply(raise.ToByteArray()),
            Throws.TypeOf<InvalidDataException>().With.Message.Contains("newer version"));
    }

    /// <summary>For each field at any depth, and each value of an enum: a message in which only that is set.</summary>
    private static IEnumerable<(string Path, byte[] Bytes, bool IsOld)> OneForEachField(
        MessageDescriptor type, ReleasedFields release, bool isStep = false)
    {
        foreach (var field in type.Fields.InFieldNumberOrder())
        {
            var (name, isOld) = (field.Name, release.Has(field));
            yield return (name, Encode(field, []), isOld);
            if (!isOld || (isStep && name == "batch"))
                continue;

            foreach (var value in field.FieldType == FieldType.Enum ? field.EnumType.Values : [])
                yield return ($"{name}={value.Name}", Encode(field, value.Number), release.Has(field, value.Number));
            var inner = name == "definition" ? TaskDefinition.Descriptor
                : name == "earlier_runs" ? RunHistoryMessage.Descriptor
                : field is { FieldType: FieldType.Message, IsMap: false } ? field.MessageType
                : null;
            foreach (var one in inner is null ? [] : OneForEachField(inner, release, name == "steps"))
                yield return ($"{name}.{one.Path}", Encode(field, one.Bytes), one.IsOld);
        }
    }

    private static byte[] Encode(FieldDescriptor field, int value)
    {
        var bytes = new byte[16];
        var writer = new WireWriter(bytes);
        writer.WriteNumber(field.FieldNumber, (ulong)value);
        return bytes[..writer.Written];
    }

    private static byte[] Encode(FieldDescriptor field, byte[] value)
    {
        var bytes = new byte[value.Length + 16];
        var writer = new WireWriter(bytes);
        writer.WriteBytes(field.FieldNumber, value);
        return bytes[..writer.Written];
    }
}
