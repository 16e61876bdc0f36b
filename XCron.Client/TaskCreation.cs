using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Creates tasks, and updates a periodic task whose name is taken. Thread-safe.</summary>
internal sealed class TaskCreation(Servers servers, TaskFields fields)
{
    /// <summary>Below the default of max_request_bytes, with room for a note.</summary>
    public const int MaxBatchBytes = 250_000;

    private const int MaxBatchTasks = 1000;

    public async Task<XCronScheduled> CreateAsync(XCronTask task, string? note, CancellationToken cancellationToken)
    {
        task = await ResolveAsync(task, cancellationToken);
        try
        {
            var request = fields.ToCreate(task).With("note", note);
            return Read(task, await servers.CallAsync("createTask", request, task.IsRepeatable, cancellationToken));
        }
        catch (XCronException refusal) when (NeedsUpdate(task, refusal))
        {
            return await UpdateAsync(task, note, cancellationToken);
        }
    }

    public async Task<IReadOnlyList<XCronScheduled>> CreateManyAsync(
        IEnumerable<XCronTask> tasks, string? note, CancellationToken cancellationToken)
    {
        List<XCronScheduled> results = [];
        List<(XCronTask Task, JsonObject Fields)> batch = [];
        var batchBytes = 0;
        foreach (var given in tasks)
        {
            var task = await ResolveAsync(given, cancellationToken);
            var request = fields.ToCreate(task);
            var bytes = Servers.BytesOf(request).Length + 1;
            if (batch.Count == MaxBatchTasks || batchBytes + bytes > MaxBatchBytes)
            {
                await CreateBatchAsync(batch, note, results, cancellationToken);
                (batch, batchBytes) = ([], 0);
            }

            batch.Add((task, request));
            batchBytes += bytes;
        }

        await CreateBatchAsync(batch, note, results, cancellationToken);
        return results;
    }

    private static bool NeedsUpdate(XCronTask task, XCronException refusal) =>
        task is { Schedule: not null, Options.Replace: false } && refusal.Reason == "name_taken";

    private static XCronScheduled Read(XCronTask task, JsonElement data) => new()
    {
        Name = task.Name,
        TaskId = data.Text("task_id"),
        IsExisting = data.Is("existing"),
        IsReplaced = data.Is("replaced"),
        Warnings = data.Texts("warnings"),
    };

    private async Task<XCronTask> ResolveAsync(XCronTask task, CancellationToken cancellationToken) =>
        fields.Resolve(fields.IsForeign(task) ? await servers.Jobs.ResolveAsync(task, cancellationToken) : task);

    private async Task CreateBatchAsync(
        List<(XCronTask Task, JsonObject Fields)> batch,
        string? note,
        List<XCronScheduled> results,
        CancellationToken cancellationToken)
    {
        if (batch.Count == 0)
            return;
        var request = new JsonObject
        {
            ["tasks"] = new JsonArray([.. batch.Select(static one => one.Fields.DeepClone())]),
        };
        var isRepeatable = batch.TrueForAll(static one => one.Task.IsRepeatable);
        JsonElement data;
        try
        {
            data = await servers.CallAsync("createTasks", request.With("note", note), isRepeatable, cancellationToken);
        }
        catch (XCronException large) when (large.Code == Servers.TooLarge && batch.Count == 1)
        {
            results.Add(new XCronScheduled { Name = batch[0].Task.Name, Error = large });
            return;
        }
        catch (XCronException large) when (large.Code == Servers.TooLarge)
        {
            // This server has a lower limit than the default.
            await CreateBatchAsync(batch[..(batch.Count / 2)], note, results, cancellationToken);
            await CreateBatchAsync(batch[(batch.Count / 2)..], note, results, cancellationToken);
            return;
        }

        foreach (var ((task, _), result) in batch.Zip(data.Items("results")))
            results.Add(await ResultOfAsync(task, result, note, cancellationToken));
    }

    private async Task<XCronScheduled> ResultOfAsync(
        XCronTask task, JsonElement result, string? note, CancellationToken cancellationToken)
    {
        if (result.Count("code") == 0)
            return Read(task, result);
        var refusal = new XCronException(result.Text("message")!, (int)result.Count("code"), result.Text("reason"));
        try
        {
            if (NeedsUpdate(task, refusal))
                return await UpdateAsync(task, note, cancellationToken);
        }
        catch (XCronException failure) when (!failure.IsPassing)
        {
            refusal = failure;
        }

        servers.Log.TaskRefused(task.Name, refusal.Message);
        return new XCronScheduled { Name = task.Name, Error = refusal };
    }

    private async Task<XCronScheduled> UpdateAsync(XCronTask task, string? note, CancellationToken cancellationToken)
    {
        var request = fields.ToUpdate(task).With("note", note);
        var data = await servers.CallAsync("updateTask", request, isRepeatable: true, cancellationToken);
        return Read(task, data) with { IsReplaced = true };
    }
}
