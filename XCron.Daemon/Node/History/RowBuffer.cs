using System.Text;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.History;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Encodes rows as a <see cref="HistoryRows"/>. The applier does this for every run, so it creates no objects. Not
/// thread-safe.
/// </summary>
internal sealed class RowBuffer
{
    /// <summary>Of an error, a message and a note. Longer ones are cut.</summary>
    public const int MaxTextCharacters = 1000;

    /// <summary>No row is larger.</summary>
    public const int MaxRowBytes = 26 * 1024;

    private const int MaxUrlBytes = 256;

    private readonly byte[] _row = new byte[MaxRowBytes];
    private readonly byte[] _text = new byte[4 * MaxTextCharacters];
    private readonly byte[] _rows = new byte[HistoryRecorder.ChunkBytes + MaxRowBytes];

    public int Bytes { get; private set; }

    /// <summary>The latest end of a row.</summary>
    public long NewestMs { get; private set; }

    /// <inheritdoc cref="HistorySpan.OldestMs"/>
    public long OldestMs { get; private set; } = long.MaxValue;

    /// <summary>FNV-1a, cut to 23 bits, which SQLite stores in three bytes. It is stored, and never 0.</summary>
    public static int HashOf(ReadOnlySpan<byte> name)
    {
        var hash = 0x811C9DC5;
        foreach (var unit in name)
            hash = (hash ^ unit) * 0x01000193;
        return Math.Max(1, (int)((hash ^ (hash >> 23)) & 0x7F_FFFF));
    }

    /// <summary>Call this only while the buffer has less than <see cref="HistoryRecorder.ChunkBytes"/>.</summary>
    public void Add(Position position, TaskRecord task, FinishedRun run, HistoryStatus status, Author? author)
    {
        var row = new WireWriter(_row);
        row.WriteNumber(HistoryRow.TermFieldNumber, (ulong)position.Term);
        row.WriteNumber(HistoryRow.EntryFieldNumber, (ulong)position.Entry);
        row.WriteNumber(HistoryRow.OrdinalFieldNumber, (ulong)position.Ordinal);

        // The row has no URL if the task has got another one since the run was sent.
        WriteTask(ref row, task, hasUrl: !run.IsUrlChanged);
        row.WriteNumber(HistoryRow.RunFieldNumber, (ulong)run.Sequence);
        row.WriteNumber(HistoryRow.StatusFieldNumber, (ulong)status);
        row.WriteNumber(HistoryRow.ScheduledMsFieldNumber, (ulong)run.ScheduledMs);
        row.WriteNumber(HistoryRow.StartedMsFieldNumber, (ulong)run.StartMs);
        row.WriteNumber(HistoryRow.EndedMsFieldNumber, (ulong)run.AttemptEndMs);
        row.WriteNumber(HistoryRow.AttemptsFieldNumber, (ulong)run.Attempt);
        row.WriteNumber(HistoryRow.HttpStatusFieldNumber, (ulong)run.HttpStatus);
        row.WriteNumber(HistoryRow.NodeFieldNumber, run.NodeId);
        row.WriteNumber(HistoryRow.WorkFieldNumber, status == HistoryStatus.Ok ? 0 : (ulong)run.Work);
        row.WriteNumber(HistoryRow.MissedFieldNumber, (ulong)run.Missed);
        row.WriteNumber(HistoryRow.UntilMsFieldNumber, (ulong)run.MissedUntilMs);
        WriteText(ref row, HistoryRow.ErrorFieldNumber, run.Error);
        WriteText(ref row, HistoryRow.MessageFieldNumber, run.Message);
        WriteText(ref row, HistoryRow.WorkerFieldNumber, run.Worker);
        WriteText(ref row, HistoryRow.ActorFieldNumber, author?.By);
        WriteText(ref row, HistoryRow.ActorUserFieldNumber, author?.User);
        WriteText(ref row, HistoryRow.NoteFieldNumber, author?.Note);

        var rows = new WireWriter(_rows.AsSpan(Bytes));
        rows.WriteBytes(HistoryRows.RowsFieldNumber, _row.AsSpan(0, row.Written));
        Bytes += rows.Written;
        NewestMs = Math.Max(NewestMs, run.EndMs);
        OldestMs = Math.Min(OldestMs, HistoryQuery.TimeOf(run.ScheduledMs, run.AttemptEndMs));
    }

    /// <summary>Returns the rows, and begins anew.</summary>
    public byte[] Take()
    {
        var rows = _rows[..Bytes];
        Bytes = 0;
        NewestMs = 0;
        OldestMs = long.MaxValue;
        return rows;
    }

    private static void WriteTask(ref WireWriter row, TaskRecord task, bool hasUrl)
    {
        row.WriteNumber(HistoryRow.TaskIdFieldNumber, (ulong)task.Id.Value);
        for (var definition = new WireReader(task.DefinitionBytes); !definition.AtEnd;)
        {
            switch (definition.ReadTag())
            {
                case DefinitionTag.Type:
                    row.WriteNumber(HistoryRow.TypeFieldNumber, definition.ReadVarint());
                    break;
                case DefinitionTag.Name:
                    var name = definition.ReadBytes();
                    row.WriteText(HistoryRow.NameFieldNumber, name);
                    row.WriteNumber(HistoryRow.NameHashFieldNumber, (ulong)HashOf(name));
                    break;
                case DefinitionTag.Url when hasUrl:
                    row.WriteText(HistoryRow.UrlFieldNumber, WithoutQuery(definition.ReadBytes()));
                    break;
                case DefinitionTag.Queue:
                    row.WriteText(HistoryRow.QueueFieldNumber, definition.ReadBytes());
                    break;
                case var tag:
                    definition.Skip(tag);
                    break;
            }
        }
    }

    private static ReadOnlySpan<byte> WithoutQuery(ReadOnlySpan<byte> url)
    {
        var length = Math.Min(MaxUrlBytes, url.IndexOfAny("?#"u8) is >= 0 and var end ? end : url.Length);

        // The further bytes of a character begin with the bits 10.
        while (length < url.Length && (url[length] & 0xC0) == 0x80)
            length--;
        return url[..length];
    }

    private void WriteText(ref WireWriter row, int field, string? text)
    {
        if (text is not { Length: > 0 })
            return;
        var bytes = Encoding.UTF8.GetBytes(RunEnding.Cut(text, MaxTextCharacters), _text);
        row.WriteBytes(field, _text.AsSpan(0, bytes));
    }
}
