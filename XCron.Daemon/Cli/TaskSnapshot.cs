using System.Buffers.Binary;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Cli;

/// <summary>The tasks that match filters before a question, for a node that cannot compare them by itself.</summary>
internal sealed class TaskSnapshot(Listing<TaskResponse> tasks, HashSet<UInt128> fingerprints)
{
    public static async Task<TaskSnapshot> TakeAsync(ApiClient api, IReadOnlyList<(string Name, string? Value)> filters)
    {
        var tasks = api.ListTasks(filters);
        return new(tasks, await tasks.ReadAsync().Select(task => FingerprintOf(task.Data)).ToHashSetAsync());
    }

    /// <summary>Changes with an edit, a pause and a resume, but not with a run.</summary>
    public static UInt128 FingerprintOf(TaskResponse task)
    {
        var options = task.Options.OrderBy(option => option.Key, StringComparer.Ordinal)
            .Select(option => $"{option.Key}={option.Value.Parse().GetRawText()}");
        var text = $"{task.TaskId}\n{task.Format}\n{task.Paused}\n{string.Join('\n', options)}";
        return BinaryPrimitives.ReadUInt128LittleEndian(ManagedSha256.Of(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Whether each task that matches now is in the snapshot, unedited.</summary>
    public async Task<bool> CoversAllAsync() =>
        await tasks.ReadAsync().AllAsync(task => fingerprints.Contains(FingerprintOf(task.Data)));
}
