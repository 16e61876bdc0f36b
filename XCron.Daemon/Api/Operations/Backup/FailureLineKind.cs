using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// A failed run of the <see cref="FailureLog"/> in a backup. It has a line of its own, because its task may have
/// forgotten the run, or may be deleted.
/// </summary>
internal sealed class FailureLineKind : ILineKind
{
    private const string Name = BackupLines.FailureKey;
    private const int MaxTextCharacters = FailureLog.MaxUrlCharacters;

    private static readonly ApiError NotFailed = ApiError.BadRequest(ImportRefusals.NotFailed(Name));

    private static readonly LineTable<Failure> Line = new LineTable<Failure>("")
        .Object(Name, RunTables.Finished($"{Name}."), line => line.Run, (line, value) => line.Run = value).Required()
            .Doc("One of the latest failed runs of the cluster. The fields beside it describe its task.")
        .TaskId("task_id", line => line.TaskId, (line, value) => line.TaskId = value).Required()
        .Integer(
            "task_type", (int)TaskType.OneShot, line => (int)line.Task.Type,
            (line, value) => line.Task.Type = (TaskType)value)
        .Text("task_name", MaxTextCharacters, line => line.Task.Name, (line, value) => line.Task.Name = value)
        .Text(
            "task_title", FailureLog.MaxTitleCharacters, line => line.Task.Title,
            (line, value) => line.Task.Title = value)
        .Text("task_url", MaxTextCharacters, line => line.Task.Url, (line, value) => line.Task.Url = value)
        .Text("task_queue", MaxTextCharacters, line => line.Task.Queue, (line, value) => line.Task.Queue = value)
        .Flag("unrepeated", line => line.IsUnrepeated, (line, value) => line.IsUnrepeated = value)
            .Doc("Whether no run for the same time has ended since.")
        .Time("forgotten_until", line => line.ForgottenUntilMs, (line, value) => line.ForgottenUntilMs = value)
            .Doc("Only with the last failed run: until when there were others that the cluster has forgotten.");

    public string Key => Name;

    public string Plural => "failed_runs";

    public FieldTable Fields => Line.Fields;

    public IEnumerable<RestoreItem> ItemsOf(StateView state)
    {
        var header = state.Header;
        var unrepeated = state.Header.Unrepeated.ToHashSet();
        var lastIndex = header.Failures.Count - 1;
        return header.Failures.Select((failed, index) => ItemOf(
            failed,
            isUnrepeated: unrepeated.Contains(index),
            forgottenUntilMs: index == lastIndex ? header.FailuresForgottenUntilMs : 0));
    }

    public void Write(LineWriter line, RestoreItem item) => Line.Write(line, new Failure
    {
        Run = item.Failure.Failed.Run,
        TaskId = item.Failure.Failed.TaskId,
        Task = TaskDefinition.Parser.ParseFrom(item.Failure.Failed.Definition),
        IsUnrepeated = item.Failure.Unrepeated,
        ForgottenUntilMs = item.Failure.ForgottenUntilMs,
    });

    public LineContent Read(ReadOnlyMemory<byte> line, LineContext context)
    {
        if (Line.ReadLine(line, out var read) is { } error)
            return LineContent.Of(error);
        var failed = new FailedRun { TaskId = read.TaskId, Definition = read.Task.ToByteString(), Run = read.Run };
        return FailureLog.IsValid(failed)
            ? new(ItemOf(failed, read.IsUnrepeated, read.ForgottenUntilMs))
            : LineContent.Of(NotFailed);
    }

    private static RestoreItem ItemOf(FailedRun failed, bool isUnrepeated, long forgottenUntilMs) => new()
    {
        Failure = new() { Failed = failed, Unrepeated = isUnrepeated, ForgottenUntilMs = forgottenUntilMs },
    };

    private sealed class Failure
    {
        public FinishedRunMessage? Run { get; set; }

        public long TaskId { get; set; }

        public TaskDefinition Task { get; init; } = new();

        public bool IsUnrepeated { get; set; }

        public long ForgottenUntilMs { get; set; }
    }
}
