using Google.Protobuf;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Upgrades;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

internal sealed class ClusterVersionTests
{
    /// <summary>A new field needs a gate that keeps it out until the raise. Name it here when it has one.</summary>
    [Test]
    public void Each_field_that_the_previous_release_lacks_has_a_gate()
    {
        var release = ReleasedFields.OfFloor;
        string[] gated =
        [
            "FinishAttempt.busy_until_ms", "TaskRecordMessage.busy_until_ms", "OpenRunMessage.lost_contact",
            "OpenRunMessage.last_try",
        ];

        var fields = SnapshotHeader.Descriptor.File.MessageTypes
            .SelectMany(static message => message.Fields.InFieldNumberOrder());

        var added = fields.Where(field => !release.Has(field));
        Assert.That(added.Select(static field => $"{field.ContainingType.Name}.{field.Name}"), Is.EquivalentTo(gated));
    }

    [Test]
    public async Task No_command_passes_the_guard_below_the_floor([Values] ClusterVersion version)
    {
        var state = ApiHost.NewState(version);
        var replica = new InMemoryReplica(new AppliedLog(state).Apply);

        var outcome = await new VersionGuard(replica, state).ProposeAsync(TaskCommands.EncodeProbe());

        var passes = version >= ClusterVersions.Floor;
        Assert.That((outcome is ProposeOutcome.Applied, replica.Proposed.Count > 0), Is.EqualTo((passes, passes)));
    }

    [TestCase(true, null)]
    [TestCase(false, ApiReason.UpgradePending)]
    public async Task A_request_that_needs_a_later_version_tries_to_raise_it(bool isRaised, string? reason)
    {
        var host = new ApiHost(state: ApiHost.NewState(ClusterVersion.V08));
        var state = host.Parts.State with
        {
            RaiseVersion = async _ =>
            {
                if (isRaised)
                    await host.Replica.ProposeAsync(TaskCommands.EncodeRaise(ClusterVersion.V09));
                return new MemberOutcome.Refused("one is old");
            },
        };

        var error = await state.RefuseUntilUpgradedAsync(
            new Rule(ClusterVersion.V09), Wording.Same("this"), CancellationToken.None);

        Assert.That(error?.Reason, Is.EqualTo(reason));
    }

    [Test]
    public async Task The_version_never_falls_and_is_in_snapshots()
    {
        var state = new SchedulerState(version: ClusterVersion.V02);
        var log = new AppliedLog(state);
        var before = await StateFixture.Restored(await StateFixture.SnapshotOf(state));

        log.Apply(TaskCommands.EncodeRaise(ClusterVersions.Newest));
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
}
