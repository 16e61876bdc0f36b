using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli;

/// <summary>
/// The items of a call that has pages. It reads the next page while the caller handles one, so the caller must not use
/// the <see cref="ApiClient"/> between two items.
/// </summary>
/// <param name="request">The call without limit and cursor.</param>
/// <param name="field">The field of the data that has the items.</param>
/// <param name="limit">How many items to read at most.</param>
internal sealed class Listing<TItem>(ApiClient api, ApiRequest request, string field, int limit)
{
    /// <summary>How many items to ask for at once.</summary>
    public int PageItems { get; init; } = 1000;

    /// <summary>The field with the id of an item. If it is set, an item that comes again is dropped.</summary>
    public string? IdField { get; init; }

    /// <summary>After the last item: whether the limit left some out.</summary>
    public bool HasMore { get; private set; }

    /// <summary>After the last item: false if xcron may have forgotten items that match.</summary>
    public bool IsComplete { get; private set; } = true;

    /// <summary>For the history: from when on it has no gap.</summary>
    public Moment? CompleteSince { get; private set; }

    /// <summary>The warnings of the last page that had any.</summary>
    public IReadOnlyList<string> Warnings { get; private set; } = [];

    public async IAsyncEnumerable<ApiReply<TItem>> ReadAsync()
    {
        await foreach (var items in ReadPagesAsync())
        {
            foreach (var item in items)
                yield return new ApiReply<TItem>(item.Deserialize(ResponseJson.TypeOf<TItem>())!, item.Clone());
        }
    }

    /// <summary>Writes all items as one object, like the data of one large page.</summary>
    public async Task WriteJsonAsync(Terminal terminal)
    {
        // Nothing is written before the first page has come, so that an error leaves the output empty.
        var start = $"{{\"{field}\":[";
        var isFirst = true;
        var page = new ArrayBufferWriter<byte>();
        await foreach (var items in ReadPagesAsync())
        {
            page.ResetWrittenCount();
            foreach (var item in items)
            {
                Encoding.UTF8.GetBytes(isFirst ? start : ",", page);
                page.Write(PlainText.OfJson(JsonMarshal.GetRawUtf8Value(item)));
                isFirst = false;
            }

            terminal.WriteRaw(page.WrittenSpan);
        }

        var end = $"{(isFirst ? start : "")}],\"complete\":{(IsComplete && !HasMore ? "true" : "false")}}}\n";
        terminal.WriteRaw(Encoding.UTF8.GetBytes(end));
    }

    /// <summary>The items of a page are valid until the next page.</summary>
    private async IAsyncEnumerable<JsonElement[]> ReadPagesAsync()
    {
        var left = limit;
        HashSet<string> listed = [];
        for (var next = AskAsync(cursor: null); next is not null;)
        {
            using var envelope = await next;
            var page = ApiClient.DataOf(envelope);
            var cursor = page.GetProperty("next_cursor").GetString();
            HasMore = cursor is not null;
            IsComplete &= !page.TryGetProperty("complete", out var complete) || complete.GetBoolean();
            if (page.TryGetProperty("complete_since", out var since) && since.ValueKind != JsonValueKind.Null)
                CompleteSince = since.Deserialize(ResponseJson.TypeOf<Moment>());
            if (page.TryGetProperty("warnings", out var warnings))
                Warnings = [.. warnings.EnumerateArray().Select(static warning => warning.GetString()!)];
            JsonElement[] items = [.. page.GetProperty(field).EnumerateArray().Where(IsNew)];
            left -= items.Length;
            next = HasMore && left > 0 ? AskAsync(cursor) : null;
            try
            {
                yield return items;
            }
            finally
            {
                // The caller may stop early, and then uses the client itself.
                await (next ?? Task.CompletedTask).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            }
        }

        Task<JsonDocument> AskAsync(string? cursor)
        {
            var size = Math.Min(left, PageItems).ToString(CultureInfo.InvariantCulture);
            return api.ReadAsync(request with { Query = [.. request.Query, ("limit", size), ("cursor", cursor)] });
        }

        bool IsNew(JsonElement item) => IdField is null || listed.Add(item.GetProperty(IdField).GetString()!);
    }
}

internal static class Listings
{
    /// <summary>Null if the key may not make the call.</summary>
    public static async Task<TData?> TryReadAsync<TData>(
        this ApiClient api, string call, params (string, string?)[] query)
        where TData : class
    {
        try
        {
            return (await api.SendAsync<TData>(ApiRequest.Get(call, query))).Data;
        }
        catch (ApiException error) when (error.Code == ApiCode.NotAllowed)
        {
            return null;
        }
    }

    /// <summary>A task that runs meanwhile gets another place in the orders that depend on its runs.</summary>
    public static Listing<TaskResponse> ListTasks(
        this ApiClient api, IReadOnlyList<(string Name, string? Value)> query, int limit = int.MaxValue) =>
        new(api, ApiRequest.Get("listTasks", query), "tasks", limit)
        {
            IdField = query.Any(static one => one is ("order", not ("id" or "name"))) ? "task_id" : null,
        };

    public static Listing<PastRunResponse> ListHistory(
        this ApiClient api, IReadOnlyList<(string Name, string? Value)> query, int limit = int.MaxValue) =>
        new(api, ApiRequest.Get("listHistory", query), "runs", limit);

    public static Listing<TaskRunResponse> ListRuns(
        this ApiClient api, IReadOnlyList<(string Name, string? Value)> query, int limit = int.MaxValue) =>
        new(api, ApiRequest.Get("listRuns", query), "runs", limit);
}
