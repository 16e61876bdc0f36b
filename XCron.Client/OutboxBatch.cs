using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Sends the rows of one pass to xcron. No two of them have the same name, so their order is free.</summary>
internal sealed class OutboxBatch(Servers servers, List<OutboxRow> rows)
{
    private const int DeletesAtOnce = 32;

    private readonly ConcurrentDictionary<long, string?> _errors = [];

    /// <summary>For each row that xcron has decided: its error, or null if it was taken.</summary>
    public IReadOnlyDictionary<long, string?> Errors => _errors;

    /// <summary>Throws if xcron cannot take rows now. Those that it has decided before are in the errors.</summary>
    public async Task SendAsync(CancellationToken limit)
    {
        List<(OutboxRow Row, JsonObject Fields, int Bytes)> creates = [];
        foreach (var row in rows.Where(static row => row.Task is not null))
        {
            try
            {
                var fields = JsonNode.Parse(row.Task!)?.AsObject() ?? throw new JsonException("It is null.");

                // An instance that is switched off may not know the application's URL.
                if ((string?)fields["callback"]?["url"] is ['/', ..] path)
                    fields["callback"]!["url"] = servers.CallbackUrl?.TrimEnd('/') + path;
                await servers.Jobs.ResolveAsync(fields, limit);
                creates.Add((row, fields, Encoding.UTF8.GetByteCount(row.Task!)));
            }
            catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or ArgumentException)
            {
                _errors[row.Id] = $"the column task is not the body of a create: {wrong.Message}";
            }
            catch (XCronException refusal) when (IsRefusal(refusal))
            {
                _errors[row.Id] = refusal.Message;
            }
        }

        // Deletes go first, because they make room in a cluster whose memory is full.
        var together = new ParallelOptions { MaxDegreeOfParallelism = DeletesAtOnce, CancellationToken = limit };
        await Parallel.ForEachAsync(rows.Where(static row => row.Task is null), together, DeleteAsync);
        await CreateAsync(creates, limit);
    }

    /// <summary>Whether the row is the cause. The codes from 1050 to 1060 are about the cluster or the key.</summary>
    private static bool IsRefusal(XCronException failure) =>
        failure is { IsPassing: false, Code: < 1050 or > 1060, Reason: not "concurrent_change" };

    private async Task CreateAsync(List<(OutboxRow Row, JsonObject Fields, int Bytes)> creates, CancellationToken limit)
    {
        if (creates.Count == 0)
            return;
        if (creates.Count == 1 || creates.Sum(static one => (long)one.Bytes) <= TaskCreation.MaxBatchBytes)
        {
            try
            {
                var tasks = new JsonArray([.. creates.Select(static one => one.Fields.DeepClone())]);
                var data = await servers.CallQuietlyAsync("createTasks", new() { ["tasks"] = tasks }, limit);
                Decide(creates.Select(static one => one.Row).Zip(data.Items("results")));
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

    private void Decide(IEnumerable<(OutboxRow Row, JsonElement Result)> results)
    {
        XCronException? passing = null;
        foreach (var (row, result) in results)
        {
            foreach (var warning in result.Texts("warnings"))
                servers.Log.ServerWarned($"createTask {row.Name}", warning);
            var failure = result.Count("code") is not 0 and var code
                ? new XCronException($"{result.Text("message")} (code {code})", (int)code, result.Text("reason"))
                : null;
            if (failure is null || IsRefusal(failure))
                _errors[row.Id] = failure?.Message;
            else
                passing = failure;
        }

        if (passing is not null)
            throw passing;
    }

    /// <summary>It deletes by id, so a request that arrives late cannot hit a later task with this name.</summary>
    private async ValueTask DeleteAsync(OutboxRow row, CancellationToken limit)
    {
        try
        {
            var task = await servers.GetAsync("queryTask", new() { ["name"] = row.Name }, limit);
            limit.ThrowIfCancellationRequested();
            await servers.CallQuietlyAsync("deleteTask", new() { ["task_id"] = task.Text("task_id") }, limit);
            _errors[row.Id] = null;
        }
        catch (XCronException refusal) when (IsRefusal(refusal))
        {
            _errors[row.Id] = refusal.Code == Servers.NotFound ? null : refusal.Message;
        }
    }
}
