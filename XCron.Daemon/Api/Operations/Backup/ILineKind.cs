using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// A kind of line between the first and the last line of a backup. To add one, list it in
/// <see cref="BackupFormat.Kinds"/>, and give it a case in RestoreItem and <c>RestoreHandler</c>.
/// </summary>
internal interface ILineKind
{
    /// <summary>The field that only lines of this kind have. Its value is an object.</summary>
    string Key { get; }

    /// <summary>The name of their number, in the last line and in the response of an import.</summary>
    string Plural { get; }

    FieldTable Fields { get; }

    IEnumerable<RestoreItem> ItemsOf(StateView state);

    void Write(LineWriter line, RestoreItem item);

    LineContent Read(ReadOnlyMemory<byte> line, LineContext context);
}

/// <param name="NowMs">When the line is read.</param>
/// <param name="Settings">The limits.</param>
/// <param name="Validator">Checks the definitions of tasks.</param>
/// <param name="IsBackup">Whether the line is part of a backup.</param>
internal readonly record struct LineContext(long NowMs, ApiSettings Settings, TaskValidator Validator, bool IsBackup);

/// <summary>What a line has: an item, an error, or neither for a finished task in an export.</summary>
internal readonly record struct LineContent(RestoreItem? Item, ApiError? Error = null)
{
    /// <summary>Said once for the whole import, or null.</summary>
    public string? Warning { get; init; }

    /// <summary>Whether the item is a task of a chain, which is written when all of them are known.</summary>
    public bool IsInChain { get; init; }

    /// <summary>Whether the line says that other tasks run after its task.</summary>
    public bool HasFollowers { get; init; }

    /// <summary>Whether the task has finished, and is left out unless another task needs it.</summary>
    public bool IsOnlyIfNeeded { get; init; }

    public static LineContent Of(ApiError error) => new(null, error);
}
