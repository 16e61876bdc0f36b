using XCron.Raft.Core;
using XCron.Raft.Grpc;

namespace XCron.Raft.Tests.Simulation;

/// <summary>Says what a link with a wrong MTU loses.</summary>
internal static class Packets
{
    public const int MaxBytes = 1400;

    public static bool IsLarge(Message message) => MaxBytes < (message is Message.AppendRequest append
        ? EntryBlock.BytesOf(append.Entries)
        : WireCodec.Encode(message).CalculateSize());
}
