using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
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

    /// <summary>
    /// The name under which the last line of a backup and the response of an import count these lines, such as
    /// "queues".
    /// </summary>
    string Plural { get; }

    FieldTable Fields { get; }

    IEnumerable<RestoreItem> ItemsOf(StateView state);

    void Write(LineWriter line, RestoreItem item);

    LineContent Read(ReadOnlyMemory<byte> line, LineContext context);
}

/// <summary>What reading a line depends on, apart from the line itself.</summary>
/// <param name="IsBackup">Whether the line is part of a backup, and not of an export.</param>
internal readonly record struct LineContext(long NowMs, ApiSettings Settings, TaskValidator Validator, bool IsBackup);

/// <summary>The result of reading a line: an item, an error, or <see cref="Skipped"/>.</summary>
internal readonly record struct LineContent(RestoreItem? Item, ApiError? Error = null)
{
    /// <summary>
    /// The result for a finished task of an export that is not imported. It has neither an item nor an error.
    /// </summary>
    public static LineContent Skipped => default;

    /// <summary>A warning that the response has once for the whole import, or null.</summary>
    public Wording? Warning { get; init; }

    /// <summary>Whether the item is a task of a chain, which is written when all of them are known.</summary>
    public bool IsInChain { get; init; }

    /// <summary>Whether the line says that other tasks run after its task.</summary>
    public bool HasFollowers { get; init; }

    /// <summary>Whether the task has finished, and is left out unless another task needs it.</summary>
    public bool IsOnlyIfNeeded { get; init; }

    public static LineContent Of(ApiError error) => new(null, error);
}
