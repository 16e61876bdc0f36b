using Google.Protobuf;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Cli;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State.Rules;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Brings what "recover" has done into the journal. That command runs without a cluster, so it leaves a file with the
/// entry in raft_dir. The node proposes the entry, and then deletes the file. After a crash between the two it proposes
/// the entry again, which replaces the first one.
/// </summary>
internal sealed class RecoveryNotes(string directory)
{
    private const string Prefix = "recovered-";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <param name="host">The address of this node.</param>
    /// <param name="note">The options of the command.</param>
    public void Add(string host, string note, TimeProvider time)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var user = ConnectionSettings.ReadUser(Environment.GetEnvironmentVariable);
        var command = new TaskCommand
        {
            Node = new() { Action = ChangeAction.Recover, Host = host },
            Author = new()
            {
                TimeMs = nowMs, Call = nowMs, By = "recover", Note = note,
                User = RunEnding.Cut(user, ApiLimits.MaxUserCharacters),
            },
        };
        var unfinished = Path.Join(directory, $".{Prefix}new");
        using (var file = File.Create(unfinished, bufferSize: 0, FileOptions.WriteThrough))
            command.WriteTo(file);
        File.Move(unfinished, Path.Join(directory, $"{Prefix}{nowMs}"), overwrite: true);
    }

    /// <summary>Ends when all entries are in the journal.</summary>
    public async Task RecordAsync(StateAccess state, ILogger logger, CancellationToken stopping)
    {
        foreach (var path in Directory.GetFiles(directory, $"{Prefix}*").Order(StringComparer.Ordinal))
        {
            try
            {
                var command = TaskCommand.Parser.ParseFrom(await File.ReadAllBytesAsync(path, stopping));
                if (command is not { Node.Action: ChangeAction.Recover, Author: not null })
                    throw new IOException("it is not a note of recover");
                while (await state.Replica.ProposeAsync(command.ToByteArray()) is not ProposeOutcome.Applied)
                    await Task.Delay(Interval, state.Time, stopping);
                File.Delete(path);
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                logger.RecoveryNotRecorded(path, error.Message);
            }
        }
    }
}
