using System.Text;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>The request of runFailed, which selects the failed runs to repeat.</summary>
internal sealed class RunFilter
{
    public const string SameId = "same_id";

    public static readonly Field RunIdsField =
        new("run_ids", FieldType.Array, FieldRefusals.RunIds(ApiLimits.MaxTaskIds))
        {
            ValueType = FieldType.Text,
            RefusesNull = true,
        };

    private static readonly ObjectReader<RunFilter> Reader = new ObjectReader<RunFilter>()
        .Add(
            Filter(Field.OfTime("since", "Only runs with this scheduled_time or a later one.")),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.SinceMs))
        .Add(
            Filter(Field.OfTime("until", "Only runs with an earlier scheduled_time.")),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.UntilMs))
        .Add(
            Filter(Field.OfTime("ended_since", "Only runs that failed at this time or later.")),
            static (ref json, table, field, filter) => json.Time(table, field, filter.NowMs, out filter.EndedSinceMs))
        .CheckedText(
            new("url_prefix", FieldType.Text, FieldRefusals.UrlPrefix)
            {
                Doc = "Only runs that called a URL with this beginning.",
                RefusesNull = true,
            },
            static (filter, text) => (filter.UrlPrefix = text).Length > 0)
        .Name(
            new("queue", TextKind.Name)
            {
                Doc = "Only runs of tasks in this queue.",
                TakesNumber = true,
                RefusesNull = true,
            },
            static (filter, name) => filter.Queue = name)
        .CheckedText(
            Filter(new("error", FieldType.Text, FieldRefusals.ListedError)),
            static (filter, text) => (filter.Error = text).Length > 0)
        .Add(
            RunIdsField with { Doc = "Only these runs, even if they were dismissed." },
            static (ref json, table, field, filter) => ReadRunIds(ref json, table, field, out filter.Runs))
        .Name(
            new("set", TextKind.Name)
            {
                Doc = "Only runs of the tasks that are now in this set of apply.",
                TakesNumber = true,
                RefusesNull = true,
            },
            static (filter, name) => filter.Set = Encoding.UTF8.GetBytes(name))
        .CheckedText(
            Filter(KindFilter.FamilyField), static (filter, text) => Family.IsValid(filter.InFamily = text))
        .CheckedText(Filter(KindFilter.MatchField), static (filter, text) => Family.IsValid(filter.Match = text))
        .Flag(
            SameId,
            "Retries each run with its own run id, as retryRun does. This is no filter.",
            static (filter, value) => filter.KeepsIds = value)
        .Flag(
            "unless_settled", "With run_ids: leaves out runs that are settled or in doubt, as the other filters do.",
            static (filter, value) => filter.UnlessSettled = value)
        .WithIntent(static filter => filter.Intent);

    /// <summary>The filters are the fields before same_id.</summary>
    private static readonly int FilterCount = Array.IndexOf(Fields.Names, SameId);

    private static readonly ApiError NoFilter = ApiError.BadRequest(
        RequestRefusals.NoFilter(string.Join(", ", Fields.Names[..FilterCount])));

    /// <summary>The time from which a delay in the request counts.</summary>
    public long NowMs;
    public long SinceMs;
    public long UntilMs = long.MaxValue;
    public long EndedSinceMs;
    public bool KeepsIds;
    public bool UnlessSettled;
    public string UrlPrefix = "";
    public string? Queue;
    public string? InFamily;
    public string? Match;
    public byte[]? Set;
    public string? Error;
    public HashSet<(TaskId Task, long Sequence)>? Runs;

    /// <summary>Ask for it only after the request is read.</summary>
    public RunSelector Selector => field ??= new()
    {
        SinceMs = SinceMs,
        UntilMs = UntilMs,
        EndedSinceMs = EndedSinceMs,
        UrlPrefix = UrlPrefix,
        Queue = Queue,
        Family = InFamily,
        Match = Match,
    };

    public Intent Intent { get; } = new(PlanAction.Run);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body)
    {
        if (Reader.ReadGivenFields(body, this, out var seen) is { } error)
            return error;

        // Each given field has a bit in seen.
        var hasFilter = (seen & ((1UL << FilterCount) - 1)) != 0;
        Intent.Action = KeepsIds ? PlanAction.Retry : PlanAction.Run;
        return hasFilter ? Intent.ReadPlan() : NoFilter;
    }

    public bool Matches(TaskRun run) =>
        run.Ended is { IsFailure: true }
        && run.IsIn(Selector)
        && (Error is null || run.Ended.Error == Error)
        && (Runs is null || Runs.Contains((run.Task, run.Ended.Sequence)));

    public bool MatchesSet(EncodedDefinition definition) =>
        Set is null || definition.Set.SequenceEqual(Set);

    /// <summary>A filter that is null would select more than the caller has meant, so it is refused.</summary>
    public static Field Filter(Field field) => field with { RefusesNull = true };

    public static bool ReadRunIds(
        ref StrictJson json, FieldTable table, int field, out HashSet<(TaskId Task, long Sequence)>? runs)
    {
        runs = [];
        if (!json.Array(table, field))
            return false;
        while (json.NextElement() && json.String(table, field, out var text))
        {
            if (RunId.Parse(text) is not { } run)
                return json.Refuse(table, field);
            if (runs.Add(run) && runs.Count > ApiLimits.MaxTaskIds)
                return json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements("run_ids", table.Expected(field))));
        }

        return runs.Count == 0
            ? json.Fail(ApiError.BadRequest(FieldRefusals.Empty("run_ids", table.Expected(field))))
            : json.Error is null;
    }
}
