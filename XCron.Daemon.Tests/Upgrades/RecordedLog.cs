using System.Security.Cryptography;
using XCron.Daemon.Tests.State;
using XCron.Raft;

namespace XCron.Daemon.Tests.Upgrades;

/// <summary>
/// A log of commands as lines of text. Each line has a command in base64, and a hash of the whole state after it.
/// </summary>
internal static class RecordedLog
{
    /// <summary>A difference in the state also shows in the following lines, so a short hash is enough.</summary>
    private const int HashBytes = 3;

    public static byte[] CommandOf(string line) => Convert.FromBase64String(line.Split(' ')[0]);

    /// <summary>Applies a command, and returns its line.</summary>
    public static async Task<string> ApplyAsync(IStateMachine state, long index, byte[] command)
    {
        state.Apply([new LogEntry(new LogIndex(index), new Term(1), EntryKind.Command, command)], new ApplyResult[1]);
        using var view = state.Capture();
        var hash = SHA256.HashData(await StateFixture.BytesOf(view));
        return $"{Convert.ToBase64String(command)} {Convert.ToBase64String(hash, 0, HashBytes)}";
    }
}
