using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>GET /xcron/listAlerts: the alert addresses, the current incidents, and the last messages.</summary>
internal sealed class ListAlertsOperation(
    StateAccess state, ProblemScope scope, TestSender sender, IClusterView clusterView)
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
        var open = alerts.Incidents
            .Where(static one => one.Closed == 0 && !one.IsShare() && !ProblemKinds.Of(one.ToFinding()).IsPast)
            .Reverse().ToArray();
        var targets = sender.AlertTargets();
        var families = FamilyNotification.Of(open, state.Tasks);
        Finding[] current = [.. NodeFinder.Find(clusterView.Read(), scope)];
        return new AlertListResponse
        {
            Addresses = targets.Select(static target => target.Name),

            // HashCode has a random seed in each process, so nobody can test guesses of a secret against this.
            Revision = $"{targets.Aggregate(0, static (hash, target) => HashCode.Combine(hash, target.Hash)):x8}",

            // Failing tasks are sorted last before the list is cut. So a flood of failed orders cannot hide a
            // settlement that is not done, or a node that is gone.
            Incidents = open.OrderBy(one => (families.ContainsKey(one), one.Kind == IncidentKind.TaskFailing))
                .Take(MaxIncidents)
                .OrderByDescending(static incident => incident.Opened)
                .Select(one =>
                    IncidentOf(one, current, language) with { Match = families.GetValueOrDefault(one)?.Name.Match }),
            More = Math.Max(0, open.Length - MaxIncidents),
            HeldBack = HeldBackFinder.FindTasks(scope).Select(static task =>
                new HeldTask { TaskId = task.TaskId, Name = task.Name, Title = task.Title, Since = task.Since!.Value }),
            Messages = alerts.Messages.Reverse().Select(message => MessageOf(message, targets)),
        };
    }

    private IncidentResponse IncidentOf(Incident incident, Finding[] current, Language language)
    {
        var task = new TaskId((long)incident.Subject);
        var isOfTask = incident.IsOfTask();
        var record = isOfTask ? state.Tasks.Find(task) : null;
        var found = incident.ToFinding();
        var debts = incident.Kind == IncidentKind.RunsOutstanding && record is not null
            ? DebtCauses.Describe(record, state.Tasks.Order.CauseOf, state.Tasks.ZoneOf(record) ?? Zone.Utc)
            : null;

        // The incident has the numbers of its beginning. Those of a node are shown as they are now.
        var hasFigures = ProblemKinds.Of(found).Figures is not null;
        var now = hasFigures ? Array.Find(current, one => StoredFindings.IsAbout(found, one)) : null;
        var detail = debts ?? FindingMessages.PhraseOf(now ?? found);
        return new IncidentResponse
        {
            Kind = found.Kind,
            Name = found.Name,
            Title = ResponseValue.OrNull(new EncodedDefinition(record?.DefinitionBytes).Title),
            Family = record is null ? null : TaskRun.Due(record, dueMs: 0).FamilyName,
            Since = found.Since!.Value,
            Detail = ResponseValue.OrNull(detail.English),
            DetailText = detail.In(language) == detail.English ? null : detail.In(language),
            TaskId = isOfTask ? task.ToString() : null,
            RunId = incident.Kind == IncidentKind.TaskFailing ? RunId.Format(task, incident.RunSequence) : null,
            FailedRuns = incident.Count,
            Outstanding = incident.Outstanding,
        };
    }

    private static SentAlert MessageOf(RecordAlert message, IReadOnlyList<AlertDestination> targets) => new()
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

        bool IsVisible(AlertDestination target) =>
            prefix is null || (target.Prefix is { } own && prefix.Covers(own.Text));
    }
}

internal sealed class TestAlertRequest
{
    /// <summary>The position in [alerts] to, starting at 1. 0 for all addresses.</summary>
    public int Address { get; set; }
}
