using Google.Protobuf;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State;

/// <summary>
/// What the applier returns for a command about one task, such as a pause, run, update or delete. The API builds its
/// response from it.
/// </summary>
/// <param name="Id">The task that the command has found.</param>
/// <param name="RunSequence">The run that the command is about, if it is about a run. Otherwise the last run that
/// started, or 0.</param>
internal readonly record struct ChangeResult(TaskId Id, long RunSequence)
{
    /// <summary>
    /// Whether a run is open, that is, in progress or waiting for its retry. For a deleted task, which is not retried:
    /// whether a run was in progress.
    /// </summary>
    public bool Running { get; init; }

    /// <summary>
    /// Whether a command about a run has changed nothing: the run already existed, or was already cancelled.
    /// </summary>
    public bool Existing { get; init; }

    public byte[] Encode()
    {
        var message = new TaskChangeResult
        {
            TaskId = Id.Value, RunSequence = RunSequence, Running = Running, Existing = Existing,
        };
        return message.ToByteArray();
    }

    /// <summary>Reads the data of an answer with code 0.</summary>
    /// <exception cref="InvalidDataException">The bytes are no TaskChangeResult.</exception>
    public static ChangeResult Decode(ReadOnlySpan<byte> encoded)
    {
        try
        {
            var message = TaskChangeResult.Parser.ParseFrom(encoded);
            return new(new TaskId(message.TaskId), message.RunSequence)
            {
                Running = message.Running,
                Existing = message.Existing,
            };
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new InvalidDataException($"No TaskChangeResult: {exception.Message}", exception);
        }
    }
}
