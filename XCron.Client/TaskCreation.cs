using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Creates tasks, and updates a periodic task whose name is taken. Thread-safe.</summary>
internal sealed class TaskCreation(Servers servers, TaskFields fields)
{
    /// <summary>Below the default of max_request_bytes, with room for a note.</summary>
    public const int MaxBatchBytes = 250_000;

    private const int MaxBatchTasks = 1000;

    private static readonly string[] FieldsOf05 = ["in_order", "needs", "must_report"];

    /// <summary>The fields that each version has added, newest first. Older servers refuse them even as null.</summary>
    private static readonly string[][] NewFields =
    [
        FieldsOf05,
        ["done_within", "only_latest", "ok_status"],
        ["async", "keep_runs", "title", "calendar", "day_off", "working_days", "expect", "text"],
    ];

    /// <summary>Concurrent calls can both warn, which is harmless.</summary>
    private volatile bool _hasWarned;

    /// <param name="task">The task.</param>
    /// <param name="kept">The fields that an update does not reset.</param>
    /// <param name="note">For the journal.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public async Task<XCronScheduled> CreateAsync(
        XCronTask task, string[] kept, string? note, CancellationToken cancellationToken)
    {
        task = await ResolveAsync(task, cancellationToken);
        try
        {
            return await CreateOrUpdateAsync(task, kept, note, cancellationToken);
        }
        catch (XCronException refusal) when (MayBeTooNew(task, refusal))
        {
            return await CreateOnOlderAsync(task, kept, note, cancellationToken);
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
        task is { Schedule: not null, Options.Replace: false } && refusal.MayBeConflict("name_taken");

    /// <summary>A job works with older servers too, which refuse its must_report.</summary>
    private static bool MayBeTooNew(XCronTask task, XCronException refusal) =>
        task is { NamesJob: true, Options: { MustReport: true, OkStatus: null, Expect: null } }
        && (refusal.Code == Servers.BadRequest || refusal.Reason == "upgrade_pending");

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

    private async Task<XCronScheduled> CreateOrUpdateAsync(
        XCronTask task, string[] kept, string? note, CancellationToken cancellationToken)
    {
        try
        {
            var request = fields.ToCreate(task).With("note", note);
            return Read(task, await servers.CallAsync("createTask", request, task.IsRepeatable, cancellationToken));
        }
        catch (XCronException refusal) when (NeedsUpdate(task, refusal))
        {
            return await UpdateAsync(task, kept, note, refusal, cancellationToken);
        }
    }

    /// <summary>If the refusal had another cause than must_report, it comes again.</summary>
    private async Task<XCronScheduled> CreateOnOlderAsync(
        XCronTask task, string[] kept, string? note, CancellationToken cancellationToken)
    {
        var result = await CreateOrUpdateAsync(task.WithoutMustReport(), kept, note, cancellationToken);
        if (!_hasWarned)
            servers.Log.MustReportLeftOut(task.Name);
        _hasWarned = true;
        return result;
    }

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
        catch (XCronException refusal) when (batch.Exists(one => MayBeTooNew(one.Task, refusal)))
        {
            var older = batch.Select(one => MayBeTooNew(one.Task, refusal) ? one.Task.WithoutMustReport() : one.Task);
            results.AddRange(await CreateManyAsync(older, note, cancellationToken));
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
                return await UpdateAsync(task, [], note, refusal, cancellationToken);
            if (MayBeTooNew(task, refusal))
                return await CreateOnOlderAsync(task, [], note, cancellationToken);
        }
        catch (XCronException failure) when (!failure.IsPassing)
        {
            refusal = failure;
        }

        servers.Log.TaskRefused(task.Name, refusal.Message);
        return new XCronScheduled { Name = task.Name, Error = refusal };
    }

    private async Task<XCronScheduled> UpdateAsync(
        XCronTask task, string[] kept, string? note, XCronException refusal, CancellationToken cancellationToken)
    {
        var request = fields.ToUpdate(task).With("note", note);
        TaskFields.RemoveNulls(request, kept);
        while (true)
        {
            try
            {
                var data = await servers.CallAsync("updateTask", request, isRepeatable: true, cancellationToken);
                return Read(task, data) with { IsReplaced = true };
            }
            catch (XCronException missing) when (missing.Code == Servers.NotFound && refusal.Reason is null)
            {
                // A server older than 0.4 gives no reason. The name is free, so the create had another conflict.
                throw refusal;
            }
            catch (XCronException unknown) when (unknown is { Code: Servers.BadRequest, Reason: null })
            {
                if (!Array.Exists(NewFields, names => TaskFields.RemoveNulls(request, names)))
                    throw;
            }
            catch (XCronException invalid) when (invalid.Reason == "invalid_request")
            {
                // A server of 0.4 refuses these nulls. They can be left out only if they would change nothing.
                if (!TaskFields.RemoveNulls(request, FieldsOf05))
                    throw;
                var stored = await servers.GetAsync("queryTask", new() { ["name"] = task.Name }, cancellationToken);
                if (stored.Is("in_order") || stored.Find("async")?.Is("must_report") == true)
                    throw;
            }
        }
    }
}
