using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>Reads and writes the definition of a task as JSON.</summary>
internal static class TaskJson
{
    /// <summary>A response has its own members for the type and the format, and paused is part of the state.</summary>
    private static readonly TaskField[] Options =
        [.. TaskFields.Task.Fields.ToArray().Except([TaskFields.Type, TaskFields.Format, TaskFields.Paused])];

    /// <summary>The fields of one task in a request with many tasks, for the OpenAPI document.</summary>
    public static FieldTable ItemFields => field ??=
        new("", [.. TaskFields.Task.Create.Fields.Where(static one => one.Name != TaskFields.DryRun.Name)]);

    /// <summary>Refuses dry_run on one task among many. Ignoring it would store a task meant as a preview.</summary>
    public static ApiError DryRunOfItem { get; } = ApiError.BadRequest(TaskRefusals.DryRunOfItem);

    /// <summary>What <see cref="WriteOptions"/> writes.</summary>
    public static FieldTable ShownOptions { get; } = FieldGroup.ShownTable(Options);

    /// <summary>
    /// Reads the current object, checks each field by itself, and infers the type of the task. If this returns false,
    /// the reader's <c>Error</c> has the reason.
    /// </summary>
    /// <param name="task">If it has a type already, as in an update, that type is the default.</param>
    public static bool Read(ref StrictJson json, ref TaskDraft task)
    {
        if (!TaskFields.Task.Read(ref json, ref task))
            return false;
        TaskTypes.Infer(ref task);
        return true;
    }

    /// <summary>Reads a document that is one task. Returns the error, or null.</summary>
    public static ApiError? Read(ReadOnlyMemory<byte> document, ref TaskDraft task)
    {
        var json = new StrictJson(document);
        var isRead = json.OpenDocument() && Read(ref json, ref task) && json.CloseDocument();
        return isRead ? null : Explain(json.Error!, document, task.IsUpdate);
    }

    /// <summary>Adds all unknown fields of a task to the first error in it.</summary>
    public static ApiError Explain(ApiError first, ReadOnlyMemory<byte> task, bool isUpdate = false) =>
        WrongFields.Explain(first, task, isUpdate ? TaskFields.Task.Update : TaskFields.Task.Create);

    /// <summary>Writes the callback and the options into the open object, for a query.</summary>
    public static void WriteOptions(Utf8JsonWriter json, ReadOnlyMemory<byte> definition, bool showsSecrets) =>
        FieldGroup.Write(
            json, Options, TaskDraft.Decode(definition), showsSecrets ? TaskView.Query : TaskView.QueryWithoutSecrets);

    /// <summary>Writes the fields of a create that gives the same definition into the open object.</summary>
    public static void WriteCreate(Utf8JsonWriter json, ReadOnlyMemory<byte> definition, bool withBody)
    {
        // An update of 0.3 could give a follower options that it ignores, and that a create refuses.
        var task = TaskDraft.Decode(definition);
        while (FollowerOptions.FindIgnored(in task) is { } ignored)
            task.Reset(ignored);

        // A replace of 0.10 could leave a one-time task in a set, which a create refuses too.
        if (task.IsOneShot)
            task.Reset(TaskFields.Set);
        FieldGroup.Write(json, TaskFields.Task.Fields, task, withBody ? TaskView.Export : TaskView.ExportWithoutBody);
    }
}

/// <summary>For whom a task is written.</summary>
internal enum TaskView
{
    Query,
    QueryWithoutSecrets,
    Export,

    /// <summary>The line of the export has the body in a separate field.</summary>
    ExportWithoutBody,
}
