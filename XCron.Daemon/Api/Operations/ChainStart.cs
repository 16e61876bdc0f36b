using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Api.Operations;

/// <summary>The task whose schedule decides when a task runs: itself, or the first of its chain.</summary>
internal sealed record ChainStart(ReadOnlyMemory<byte> Definition, long NextDueMs)
{
    /// <summary>The watch that the task gets from it.</summary>
    public WatchTerms Watch { get; init; } = Definition.View.Watch;
}
