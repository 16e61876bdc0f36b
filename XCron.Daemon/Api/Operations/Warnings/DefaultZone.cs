using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Warnings;

/// <summary>
/// Names default_timezone as the cause, if a request without a zone meets a stored task that has another zone.
/// </summary>
internal static class DefaultZone
{
    /// <summary>For an apply or a replace, which gives the task the default.</summary>
    public static Wording[] WarningsOf(TaskRecord before, TaskRecord after)
    {
        // A follower has the zone of its chain.
        if (before.Definition.After is not null || after.Definition.After is not null)
            return [];
        var storedZone = TaskDraft.Decode(before.DefinitionBytes).Text(TaskFields.Timezone);
        var zone = TaskDraft.Decode(after.DefinitionBytes).Text(TaskFields.Timezone);
        var keepsZone = zone == storedZone || before.Definition.Type != after.Definition.Type;
        return keepsZone ? [] : [PlanWarnings.TakesDefaultZone(zone, storedZone)];
    }

    /// <summary>For a create whose name is taken. Returns null unless the zone is the only difference.</summary>
    /// <param name="create">The task of the request.</param>
    /// <param name="createTimeMs">When the request came.</param>
    /// <param name="holder">The task that has the name.</param>
    public static ApiError? ErrorOf(EncodedDefinition create, long createTimeMs, TaskRecord holder)
    {
        var task = TaskDraft.Decode(create.Bytes.ToArray());
        var stored = TaskDraft.Decode(holder.DefinitionBytes);
        var text = PlanWarnings.NameOfOtherZone(
            holder.Id, task.Text(TaskFields.Timezone), stored.Text(TaskFields.Timezone));
        task.Set(TaskFields.Timezone, stored.Bytes(TaskFields.Timezone).ToArray());
        return SameDefinition.Is(task.Encode(), holder.Definition, createTimeMs - holder.CreateTimeMs)
            ? new ApiError(ApiCode.Conflict, text, ApiReason.NameTaken)
            : null;
    }
}
