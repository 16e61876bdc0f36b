using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Sends the rows of one pass to xcron. None of them waits for another, so their order is free.</summary>
internal sealed class OutboxBatch(Servers servers, List<OutboxRow> rows, DateTimeOffset now)
{
    private const int CallsAtOnce = 32;
    private const string RunInProgress = "run_in_progress";

    private readonly ConcurrentDictionary<long, string?> _errors = [];
    private readonly List<(OutboxCreate Create, string Error)> _nameTaken = [];
    private readonly List<(OutboxRow Row, string Error)> _behindRun = [];

    /// <summary>For each row that is decided: its error, or null if it can be removed.</summary>
    public IReadOnlyDictionary<long, string?> Errors => _errors;

    /// <summary>Throws if xcron cannot take rows now. Those that it has decided before are in the errors.</summary>
    public async Task SendAsync(CancellationToken limit)
    {
        // A late create would run before its delete arrives.
        foreach (var row in rows.Where(static row => row.IsDeletedLater || row.IsProof))
            _errors[row.Id] = null;
        foreach (var row in rows.Where(static row => row.IsGivenUp))
            _errors.TryAdd(row.Id, row.Error);

        var open = rows.FindAll(row => !_errors.ContainsKey(row.Id));
        List<OutboxCreate> creates = [];
        foreach (var row in open.Where(static row => row.Task is not null))
        {
            if (await ReadAsync(row, limit) is { } create)
                creates.Add(create);
        }

        // Deletes go first, because they make room in a cluster whose memory is full.
        var together = new ParallelOptions { MaxDegreeOfParallelism = CallsAtOnce, CancellationToken = limit };
        await Parallel.ForEachAsync(open.Where(static row => row.Task is null), together, DeleteAsync);
        await CreateAsync(creates, limit);
        await Parallel.ForEachAsync(_nameTaken, together, FaceHolderAsync);
        await Parallel.ForEachAsync(_behindRun, together, FaceRunAsync);
    }

    /// <summary>Whether the row is the cause. The codes from 1050 to 1060 are about the cluster or the key.</summary>
    private static bool IsRefusal(XCronException failure) =>
        failure is { IsPassing: false, Code: < 1050 or > 1060, Reason: not "concurrent_change" };

    /// <summary>Returns null if that has decided the row.</summary>
    private async Task<OutboxCreate?> ReadAsync(OutboxRow row, CancellationToken limit)
    {
        try
        {
            var create = new OutboxCreate(row, servers.CallbackUrl);
            if (!create.IsReplacedInTime(now))
            {
                await servers.Jobs.ResolveAsync(create.Fields, limit);
                return create;
            }

            _errors[row.Id] = null;
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or ArgumentException)
        {
            _errors[row.Id] = $"the column task is not the body of a create: {wrong.Message}";
        }
        catch (XCronException refusal) when (IsRefusal(refusal))
        {
            _errors[row.Id] = refusal.Message;
        }

        return null;
    }

    private async Task CreateAsync(List<OutboxCreate> creates, CancellationToken limit)
    {
        if (creates.Count == 0)
            return;
        if (creates.Count == 1 || creates.Sum(static one => (long)one.Bytes) <= TaskCreation.MaxBatchBytes)
        {
            try
            {
                var tasks = new JsonArray([.. creates.Select(static one => one.Fields.DeepClone())]);
                var data = await servers.CallQuietlyAsync("createTasks", new() { ["tasks"] = tasks }, limit);
                Decide(creates.Zip(data.Items("results")));
                return;
            }
            catch (XCronException refusal) when (IsRefusal(refusal))
            {
                if (creates.Count == 1)
                {
                    _errors[creates[0].Row.Id] = refusal.Message;
                    return;
                }
            }
        }

        // The request is too large, or xcron has refused all of it because of one row.
        await CreateAsync(creates[..(creates.Count / 2)], limit);
        await CreateAsync(creates[(creates.Count / 2)..], limit);
    }

    private void Decide(IEnumerable<(OutboxCreate Create, JsonElement Result)> results)
    {
        XCronException? passing = null;
        foreach (var (create, result) in results)
        {
            foreach (var warning in result.Texts("warnings"))
                servers.Log.ServerWarned($"createTask {create.Row.Name}", warning);
            var failure = result.Count("code") is not 0 and var code
                ? new XCronException($"{result.Text("message")} (code {code})", (int)code, result.Text("reason"))
                : null;
            if (failure?.Reason == "name_taken")
                _nameTaken.Add((create, failure.Message));
            else if (failure?.Reason == RunInProgress)
                _behindRun.Add((create.Row, failure.Message));
            else if (failure is null || IsRefusal(failure))
                _errors[create.Row.Id] = failure?.Message;
            else
                passing = failure;
        }

        if (passing is not null)
            throw passing;
    }

    /// <summary>A row that stays refused is given up. It would otherwise run as soon as the name is free.</summary>
    private async ValueTask FaceHolderAsync((OutboxCreate Create, string Error) taken, CancellationToken limit)
    {
        var (create, row) = (taken.Create, taken.Create.Row);
        try
        {
            var holder = await servers.GetAsync("queryTask", new() { ["name"] = row.Name }, limit);
            if (create.Facing(holder) is not { } fields)
            {
                _errors[row.Id] = OutboxRow.GivenUp + taken.Error;
                return;
            }

            await servers.CallQuietlyAsync("createTask", fields, limit);
            if (!create.IsPeriodic)
                servers.Log.ScheduledAgain(row.Name);
            _errors[row.Id] = null;
        }
        catch (XCronException refusal) when (IsRefusal(refusal))
        {
            _errors[row.Id] = create.IsPeriodic ? refusal.Message : OutboxRow.GivenUp + taken.Error;
        }
    }

    /// <summary>
    /// A run keeps a replace from its task, so the row is put back. An attempt ends by itself. But the receiver would
    /// refuse each retry because of this row, so a run that waits for one is cancelled.
    /// </summary>
    private async ValueTask FaceRunAsync((OutboxRow Row, string Error) behind, CancellationToken limit)
    {
        var row = behind.Row;
        try
        {
            var retrying = new JsonObject { ["name"] = row.Name, ["status"] = "retrying" };
            foreach (var run in (await servers.GetAsync("listRuns", retrying, limit)).Items("runs"))
            {
                if (row.ReplacesBefore(OutboxRow.TimeOf(run.Text("scheduled_time")) ?? 0))
                    await servers.CallQuietlyAsync("cancelRun", new() { ["run_id"] = run.Text("run_id") }, limit);
                else
                    _errors[row.Id] = behind.Error;
            }
        }
        catch (XCronException refusal) when (IsRefusal(refusal))
        {
            _errors[row.Id] = behind.Error;
        }
    }

    /// <summary>It deletes by id, so a request that arrives late cannot hit a later task with this name.</summary>
    private async ValueTask DeleteAsync(OutboxRow row, CancellationToken limit)
    {
        try
        {
            var task = await servers.GetAsync("queryTask", new() { ["name"] = row.Name }, limit);
            limit.ThrowIfCancellationRequested();
            var deleted =
                await servers.CallQuietlyAsync("deleteTask", new() { ["task_id"] = task.Text("task_id") }, limit);

            // A callback that is on its way must still find the row, so the row is put back once.
            if (!deleted.Is("running"))
                _errors[row.Id] = null;
        }
        catch (XCronException refusal) when (refusal.Reason == RunInProgress)
        {
            // The row is put back until the attempt of a long job has ended.
        }
        catch (XCronException refusal) when (IsRefusal(refusal))
        {
            _errors[row.Id] = refusal.Code == Servers.NotFound ? null : refusal.Message;
        }
    }
}
