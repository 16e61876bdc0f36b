using System.Buffers.Text;
using System.Globalization;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Plans;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>
/// Writes and reads a <see cref="Plan"/> as text: the field plan for a whole call, and an element of task_ids for one
/// task. A token grants nothing, because it only narrows a call. So it needs no signature.
/// </summary>
internal static class PlanTokens
{
    /// <summary>The most characters that one item takes in a token.</summary>
    private const int MaxItemBytes = 48;

    public static readonly Field Field = new("plan", FieldType.Text, FieldRefusals.PlanOfDryRun)
    {
        Doc = "Makes the call touch only what that dry run has counted, as it was then.",
    };

    /// <summary>The largest plan fits, however small max_request_bytes is.</summary>
    public static BodyRules RulesOf(ApiSettings settings) =>
        new() { MaxBytes = Math.Max(settings.MaxRequestBytes, Plan.MaxItems * MaxItemBytes) };

    public static string Write(PlanAction action, IEnumerable<PlanItem> items, params IEnumerable<string> confirmed)
    {
        var token = new PlanToken { Action = (int)action, Confirmed = { confirmed } };
        var lastId = 0L;
        foreach (var item in items.OrderBy(static item => item.Task))
        {
            token.IdSteps.Add(item.Task.Value - lastId);
            lastId = item.Task.Value;
            token.Fingerprints.Add(item.Fingerprint);
            if (action.IsForTasks())
                continue;

            token.TimesMs.Add(item.TimeMs);
            token.Sequences.Add(item.Sequence);
            token.Attempts.Add(item.Attempt);
            token.Warnings.Add(item.Warnings);
        }

        return Base64Url.EncodeToString(token.ToByteArray());
    }

    /// <summary>Returns the error, or null. Without a text, the plan is <see cref="Plan.None"/>.</summary>
    public static ApiError? Read(string? text, PlanAction action, out Plan plan)
    {
        plan = Plan.None;
        if (text is null)
            return null;
        if (Decode(text) is not { } token || token.Action != (int)action)
            return ApiError.BadRequest(ActionRefusals.NoPlanOfCall);

        plan = new Plan(action, ItemsOf(token)) { IsWhole = true, Confirmed = token.Confirmed };
        return null;
    }

    /// <summary>The elements of task_ids, in the order of the items. Each is an id, a colon and a token.</summary>
    public static IEnumerable<string> WriteElements(PlanAction action, IEnumerable<PlanItem> items) =>
        items.GroupBy(static item => item.Task).Select(ofTask => $"{ofTask.Key}:{Write(action, ofTask)}");

    /// <summary>Reads an element of task_ids, and adds its items. A bare id has none. Null if it is invalid.</summary>
    public static TaskId? ReadElement(string text, List<PlanItem> items)
    {
        var parts = text.Split(':', 2);
        if (!long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            return null;
        if (parts is [_, var rest])
        {
            if (Decode(rest) is not { IdSteps: [var firstId, ..] } token || firstId != id)
                return null;
            items.AddRange(ItemsOf(token));
        }

        return new TaskId(id);
    }

    private static PlanToken? Decode(string text)
    {
        PlanToken token;
        try
        {
            token = PlanToken.Parser.ParseFrom(Base64Url.DecodeFromChars(text));
        }
        catch (Exception error) when (error is FormatException or InvalidProtocolBufferException)
        {
            return null;
        }

        var count = token.IdSteps.Count;
        var isOfTasks = ((PlanAction)token.Action).IsForTasks();
        int[] counts = [token.TimesMs.Count, token.Sequences.Count, token.Attempts.Count, token.Warnings.Count];
        var isComplete = token.Fingerprints.Count == count && counts.All(each => each == (isOfTasks ? 0 : count));
        return isComplete && count <= Plan.MaxItems ? token : null;
    }

    private static PlanItem[] ItemsOf(PlanToken token)
    {
        var items = new PlanItem[token.IdSteps.Count];
        var id = 0L;
        for (var index = 0; index < items.Length; index++)
        {
            id = unchecked(id + token.IdSteps[index]);
            var item = new PlanItem(new TaskId(id), token.Fingerprints[index]);
            items[index] = token.TimesMs.Count == 0 ? item : item with
            {
                TimeMs = token.TimesMs[index],
                Sequence = token.Sequences[index],
                Attempt = token.Attempts[index],
                Warnings = token.Warnings[index],
            };
        }

        return items;
    }
}
