using XCron.Raft.Storage;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.EndToEnd;

[CancelAfter(60_000)]
internal sealed class QuarantineTests
{
    [Test]
    public async Task Damaged_files_stay_while_no_leader_vouches_for_them(CancellationToken cancellation)
    {
        var (address, down) = (FreePorts.NextAddress(), FreePorts.NextAddress());
        var disk = StoppedNode.Make(
            new(Sample.Identity.ClusterId, [new(Sample.Identity.Node, address), new(new(2), down)]));
        disk.FlipBit(disk.Segments()[^1], SegmentHeader.Bytes);
        using var recovery = new RaftRecovery("data", disk, null);
        using var quarantine = new Quarantine(recovery, new() { Directory = "data", Address = address });
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellation);

        var running = quarantine.RunAsync(stopping.Token);
        while (!running.IsCompleted && !quarantine.WhyNotReady.Contains($"{down} says", StringComparison.Ordinal))
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, cancellation);
        await stopping.CancelAsync();

        await Assert.ThatAsync(() => running, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(disk.Folders(), Is.Empty);
    }
}
