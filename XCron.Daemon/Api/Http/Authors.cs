using System.Net;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Adds to each command who has asked for it, so that the state can write the journal. All operations propose through
/// this, so none of them has to think of it. The author belongs to the asynchronous flow of its request. Thread-safe.
/// </summary>
internal sealed class Authors(StateAccess state, ApiKeys keys, MemoryBudget budget) : IReplica
{
    private readonly AsyncLocal<Author?> _current = new();

    // Numbers the calls. All requests increment it with Interlocked. The clock gives each node a different start.
    private long _calls = state.Time.GetTimestamp() & uint.MaxValue;

    /// <summary>The commands that the calling method proposes from now on have this author.</summary>
    public Author Begin(HttpContext context, string note, bool isBulk = false)
    {
        var address = context.Connection.RemoteIpAddress;
        var caller = keys.Find(context.Request);

        // A token has a verified name. Only other callers can name a user in a header.
        var user = caller?.Token is null ? context.Request.Headers[ApiLimits.UserHeader].ToString() : "";
        AuditTrail.NotesOf(context)?.Note = note;
        var author = new Author
        {
            TimeMs = state.NowMs,
            By = NameOf(caller) ?? NameOf(address),
            User = RunEnding.Cut(user, ApiLimits.MaxUserCharacters),
            Note = note,
            Call = Interlocked.Increment(ref _calls),
            IsBulk = isBulk,
        };
        _current.Value = author;
        return author;
    }

    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
    {
        // The state stores no author for the create of a one-time task, unless the task is paused.
        if (_current.Value is not { } author
            || (CreateCommand.Is(command.Span) && !new CreateCommand(command.Span).NeedsAuthor()))
            return state.Replica.ProposeAsync(command);
        return ProposeAsync(command, author);
    }

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        state.Replica.ReadBarrierAsync(cancellationToken);

    /// <summary>
    /// The name of the caller in the journal and in a pause. No label has a space, so a key cannot pass for the person
    /// "user alice". xcron signs its own pauses with certain words, and a key with such a label gets "key " before it.
    /// </summary>
    private static string? NameOf(Identity? caller) => caller switch
    {
        { Token.Name: var name } => Shorten($"user {name}"),
        { Label: TaskWords.PausedByRestore or TaskWords.PausedBy410 } => $"key {caller.Label}",
        _ => caller?.Label,
    };

    private static string NameOf(IPAddress? address) =>
        address is { IsIPv4MappedToIPv6: true } ? $"{address.MapToIPv4()}" : $"{address}";

    /// <summary>Keeps both ends of a long name. A hash tells apart names that differ only in the middle.</summary>
    private static string Shorten(string name)
    {
        const int KeptAtEachEnd = 26;
        if (name.Length <= ApiLimits.MaxUserCharacters)
            return name;
        var end = char.IsLowSurrogate(name[^KeptAtEachEnd]) ? name[^(KeptAtEachEnd - 1)..] : name[^KeptAtEachEnd..];
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(name)), 0, 4);
        return $"{RunEnding.Cut(name, KeptAtEachEnd)}…{end} #{hash}";
    }

    private ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command, Author author)
    {
        // With IsMemoryShort, a task that the command pauses does not keep the user and the note.
        var hasUserOrNote = author is not { Note: "", User: "" };
        if (hasUserOrNote && !HasRoomForNotes(command.Span, author))
            author = new Author(author) { IsMemoryShort = true };

        // Protobuf reads two messages in a row as one, so this sets the author without decoding the command.
        byte[] authored = [.. command.Span, .. new TaskCommand { Author = author }.ToByteArray()];
        return state.Replica.ProposeAsync(authored);
    }

    /// <summary>
    /// Whether there is memory to store the user and the note in each task that the command pauses. A command for
    /// several tasks must leave a fifth of the memory free for other teams, and a tenth for the rest of its own pauses.
    /// The journal gets the note in any case.
    /// </summary>
    private bool HasRoomForNotes(ReadOnlySpan<byte> command, Author author)
    {
        // A restore is large, and its pause has neither a user nor a note. So it is not decoded.
        const uint RestoreTag = (TaskCommand.RestoreFieldNumber << 3) | WireTag.Bytes;
        var isRestore = new WireReader(command).ReadTag() == RestoreTag;
        var tasks = isRestore ? 0 : CountMayBePaused(TaskCommand.Parser.ParseFrom(command));
        var moreBytes = tasks > 1 ? ((long)tasks * author.CalculateSize()) + (budget.MaxTaskBytes() / 10 * 3) : 0;
        return budget.RefuseGrowth(moreBytes) is null;

        // A create can make its tasks paused, so each of them counts.
        static int CountMayBePaused(TaskCommand one) =>
            one.Batch?.Steps.Sum(CountMayBePaused) ?? one.Create?.Tasks.Count ?? (one.Pause is null ? 0 : 1);
    }
}
