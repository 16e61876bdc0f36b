using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>GET /xcron/listAlerts: the alert addresses, the current incidents, and the last messages.</summary>
internal sealed class ListAlertsOperation(
    StateAccess state, ApiSettings settings, TestSender sender, IRecentRuns recentRuns, IClusterView clusterView)
    : IQueryOperation<ReadConsistency, AlertListResponse>
{
    /// <summary>The highest number of incidents in a response. Others are only counted.</summary>
    private const int MaxIncidents = 100;

    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<AlertListResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        return ResponseOf(state.Tasks.Alerts, caller.Audience.Language);
    }

    private AlertListResponse ResponseOf(AlertState alerts, Language language)
    {
        // The open incidents, latest first. A share only repeats a part of another problem for one team.
        var open = alerts.Incidents.Where(static one => one.Closed == 0 && !one.IsShare()).Reverse().ToArray();
        var targets = sender.AlertTargets();
        var families = FamilyNews.Of(open, state.Tasks);
        var cluster = clusterView.Read();
        return new AlertListResponse
        {
            Addresses = targets.Select(static target => target.Name),

            // Failing tasks are sorted last before the list is cut. So a flood of failed orders cannot hide a
            // settlement that is not done, or a node that is gone.
            Incidents = open.OrderBy(static incident => incident.Kind == IncidentKind.TaskFailing).Take(MaxIncidents)
                .OrderByDescending(static incident => incident.Opened)
                .Select(one =>
                    IncidentOf(one, cluster, language) with { Match = families.GetValueOrDefault(one)?.Name.Match }),
            More = Math.Max(0, open.Length - MaxIncidents),
            HeldBack = FindHeldBack(state, settings, recentRuns),
            Messages = alerts.Messages.Reverse().Select(message => MessageOf(message, targets)),
        };
    }

    private IncidentResponse IncidentOf(Incident incident, ClusterFigures cluster, Language language)
    {
        var task = new TaskId((long)incident.Subject);
        var isOfTask = incident.IsOfTask();
        var record = isOfTask ? state.Tasks.Find(task) : null;
        var found = PresentFindings.Of(incident, state, cluster);
        var debts = incident.Kind == IncidentKind.RunsOutstanding && record is not null
            ? DebtCauses.Describe(record, state.Tasks.Order.CauseOf, state.Tasks.ZoneOf(record) ?? Zone.Utc)
            : null;
        var detail = debts?.English ?? found.Detail ?? "";
        var translated = language == Language.English
            ? null
            : debts?.Write(isChinese: true) ?? StoredErrors.InChinese(detail);
        return new IncidentResponse
        {
            Kind = found.Kind,
            Name = found.Name,
            Title = ResponseValue.OrNull(new EncodedDefinition(record?.DefinitionBytes).Title),
            Family = record is null ? null : TaskRun.Due(record, dueMs: 0).FamilyName,
            Since = new Moment(incident.BeganMs),
            Detail = ResponseValue.OrNull(detail),
            DetailText = translated == detail ? null : translated,
            TaskId = isOfTask ? task.ToString() : null,
            RunId = incident.Kind == IncidentKind.TaskFailing ? RunId.Format(task, incident.RunSequence) : null,
            FailedRuns = incident.Count,
            Outstanding = incident.Outstanding,
        };
    }

    /// <summary>
    /// Finds the periodic tasks without done_within in which an open run has held the next run back for late_after. It
    /// reads only the tasks whose open run is at least that old.
    /// </summary>
    public static HeldTask[] FindHeldBack(StateAccess state, ApiSettings settings, IRecentRuns recentRuns)
    {
        var lateMs = state.NowMs - (long)settings.LateAfter.TotalMilliseconds;
        var held =
            from id in recentRuns.ReadOpen().Where(run => run.Type == TaskType.Periodic && run.ScheduledMs < lateMs)
                .Select(static run => run.Task).Distinct()
            let task = state.Tasks.Find(id)
            where task is { IsWatched: false, Phase: TaskPhase.Scheduled, Runs.IsEmpty: false }
            let sinceMs = DebtCauses.HeldBackSinceMs(task)
            where sinceMs < lateMs
            orderby sinceMs, id
            select new HeldTask
            {
                TaskId = id.ToString(),
                Name = ResponseValue.OrNull(task.Definition.Name),
                Title = ResponseValue.OrNull(task.Definition.Title),
                Since = new Moment(sinceMs),
            };
        return [.. held.Take(MaxIncidents)];
    }

    private static SentAlert MessageOf(RecordAlert message, IReadOnlyList<AlertTarget> targets) => new()
    {
        Time = new Moment(message.SentMs),
        Address = targets.FirstOrDefault(target => target.Hash == message.Address)?.Name,
        Title = message.Title,
        Status = message.Error.Length == 0 ? "ok" : "failed",
        Error = ResponseValue.OrNull(message.Error),
    };
}

/// <summary>
/// POST /xcron/testAlert: sends a test message, now and from this node. For a key with a prefix, only the addresses
/// within that prefix exist, also when positions are counted.
/// </summary>
internal sealed class TestAlertOperation(TestSender sender, NamePrefix? prefix)
    : IBodyOperation<TestAlertRequest, AlertTestResponse>
{
    private static readonly ObjectReader<TestAlertRequest> Reader = new ObjectReader<TestAlertRequest>().Integer(
        new("address", FieldType.Integer, FieldRefusals.AlertAddress)
        {
            Doc = "By default, xcron tests all addresses. For a key with a prefix, only those of its team count.",
        },
        1, int.MaxValue, static (request, address) => request.Address = address);

    private static readonly ApiError TooMany = new(ApiCode.Overloaded, ActionRefusals.TooManyTestAlerts);

    public static FieldTable Fields => Reader.Fields;

    private ApiError NoTarget => new(
        ApiCode.Conflict,
        prefix is null ? ActionRefusals.NoAlertAddress : ActionRefusals.NoAlertAddressFor(prefix));

    public ApiError? Read(ReadOnlyMemory<byte> body, out TestAlertRequest request)
    {
        request = new TestAlertRequest();
        return Reader.ReadDocument(body, request);
    }

    public async ValueTask<ApiResult<AlertTestResponse>> RunAsync(TestAlertRequest request, ICaller caller)
    {
        var targets = sender.AlertTargets().Where(IsVisible).ToArray();
        if (targets.Length == 0)
            return NoTarget;
        if (request.Address > targets.Length)
        {
            return ApiError.BadRequest(ActionRefusals.NoSuchAddress(request.Address, targets.Length, prefix));
        }

        var chosen = request.Address == 0 ? targets : [targets[request.Address - 1]];
        var tests = await Task.WhenAll(chosen.Select(async to => (to.Name, Test: await to.Test(caller.Aborted))));

        // The result of a test is null if it was refused because there were too many tests.
        return tests.Any(static test => test.Test is null) ? TooMany : new AlertTestResponse
        {
            Results = tests.Select(static each => new AddressTest(each.Test!.ToResponse(), each.Name)),
        };

        bool IsVisible(AlertTarget target) => prefix is null || (target.Prefix is { } own && prefix.Covers(own.Text));
    }
}

internal sealed class TestAlertRequest
{
    /// <summary>The position in [alerts] to, starting at 1. 0 for all addresses.</summary>
    public int Address { get; set; }
}
