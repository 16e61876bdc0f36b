using System.ComponentModel;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using XCron.Daemon.Api.Operations.Changes;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Http;

/// <summary>Derives the fields of responses for the OpenAPI document from their records.</summary>
internal static class ResponseFields
{
    private const string Data = "data";
    private const string Message = "message";
    private const string Reason = "reason";

    /// <summary>The envelope of the errors of a call.</summary>
    public static FieldTable RefusalOf(ApiCall call)
    {
        if (call.Data == typeof(PreviewResponse))
            return Refusal("PreviewRefusal", call.Data, "Only for an ambiguous expression: its readings.");
        if (call.Data == typeof(ApplyResponse))
            return Refusal("ApplyRefusal", call.Data, "Only if items are wrong: all their errors.");
        if (call.Data == typeof(ChangeTasksResponse))
            return Refusal("ChangeTasksRefusal", call.Data, "Only if it had begun: what was done so far.");

        // All other calls share one schema. Among them, only the import has data in an error.
        return Refusal("Refusal", typeof(ImportResponse), "Only for an import: what happened to its lines.");
    }

    /// <summary>The envelope of a success with this record as its data.</summary>
    public static FieldTable Success(Type data) => new(
        "",
        [
            .. Of(typeof(Envelope)).Fields.Where(static field => field.IsRequired || field.Name == Data).Select(field =>
                field.Name == Data ? field with { IsRequired = true, Fields = () => Of(data) } : field),
        ]);

    /// <summary>The reason is neither required nor an enum, so generated clients can read other versions.</summary>
    private static FieldTable Refusal(string schema, Type data, string doc) => new(
        "",
        [
            .. Of(typeof(Envelope)).Fields.Select(each => each.Name switch
            {
                Reason => each with { Doc = $"{each.Doc} {ApiReason.Describe()}" },
                Message => each with { IsRequired = true },
                Data => each with { Doc = doc, Fields = () => Of(data) },
                _ => each,
            }),
        ])
    {
        Schema = schema,
    };

    private static FieldTable Of(Type record) => new("", [.. ResponseJson.ContractOf(record).Properties.Select(Of)])
    {
        Schema = record.GetCustomAttribute<SchemaAttribute>()?.Name,
        Record = record.Name.Replace("Response", "Data", StringComparison.Ordinal),
    };

    private static Field Of(JsonPropertyInfo property)
    {
        // A task shows its options as raw JSON, whose type says nothing. So the declaration of the option is used.
        if (property.DeclaringType == typeof(TaskResponse) && property.PropertyType == typeof(RawJson))
            return TaskJson.ShownOptions.Fields.Single(option => option.Name == property.Name);

        var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
        var json = ResponseJson.ContractOf(type);
        var isCollection = json.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary;
        var inner = isCollection ? json.ElementType! : type;
        var isRecord = ResponseJson.ContractOf(inner).Kind == JsonTypeInfoKind.Object;
        var doc = ResponseJson.Find<DescriptionAttribute>(property)?.Description
            ?? throw new InvalidOperationException($"{property.DeclaringType}.{property.Name} has no description.");
        var set = ResponseJson.Find<OneOfAttribute>(property)?.Set;
        return new Field(property.Name, TypeOf(type))
        {
            Doc = inner == typeof(Moment) ? $"{doc} In Unix seconds, with up to three decimals." : doc,
            IsRequired = property.IsRequired,
            // An optional field is usually left out if it is null. With WrittenWith, it can be written as null.
            IsNullable = property.IsRequired
                ? property.IsGetNullable
                : ResponseJson.Find<WrittenWithAttribute>(property) is not null,
            Fields = isRecord ? () => Of(inner) : null,
            ValueType = isCollection && !isRecord ? TypeOf(inner) : null,
            Choices = set is { } known ? WordsOf(known) : null,
            ChoicesName = set?.ToString(),
            HasOpenChoices = set is ValueSet.ProblemKind or ValueSet.ErrorReason,
        };
    }

    /// <summary>The tests of the API fail on a response with a word that is missing here.</summary>
    private static string[] WordsOf(ValueSet set) => set switch
    {
        ValueSet.TaskState => TaskWords.States,
        ValueSet.RunStatus => ["ok", "failed", "skipped", "cancelled", "running", "waiting", "due"],
        ValueSet.PastRunStatus => ListHistoryOperation.Statuses,
        ValueSet.AttemptStatus => ["ok", "failed"],
        ValueSet.RunWork => ["done", "failed", "unknown", "not_started"],
        ValueSet.RunRepair => [RepairWords.Retry, RepairWords.MakeUp, RepairWords.Wait, RepairWords.None],
        ValueSet.RunCause =>
        [
            RunCauses.Paused, RunCauses.Queue, RunCauses.EarlierRun, RunCauses.Running, RunCauses.Retrying,
            RunCauses.Failed, RunCauses.Skipped, RunCauses.Cancelled, RunCauses.Needs, RunCauses.Missing, "late",
        ],
        ValueSet.BackfillState =>
            [BackfillWords.Running, BackfillWords.Stopped, BackfillWords.Done, BackfillWords.Cancelled],
        ValueSet.EndpointState =>
            [EndpointStates.Healthy, EndpointStates.Failing, EndpointStates.BackingOff, EndpointStates.CatchingUp],
        ValueSet.MemberRole => ["leader", "follower", "candidate", "learner"],
        ValueSet.KeyRole => [.. Enum.GetValues<ApiRole>().Select(static role => role.Name())],
        ValueSet.ApplyAction => ["create", "update", "delete"],
        ValueSet.JournalAction => JournalPresenter.Actions,
        ValueSet.DayMeaning => ["off", "on", "skip", "undecided"],
        ValueSet.ProblemKind => [.. ProblemKinds.All.Keys.Order(StringComparer.Ordinal)],
        ValueSet.ErrorReason => [.. ApiReason.ByCode.Values.SelectMany(static reasons => reasons).Distinct()],
    };

    private static FieldType TypeOf(Type type) =>
        type == typeof(string) || type == typeof(Wording) ? FieldType.Text
        : type == typeof(Moment) || type == typeof(Guid) ? FieldType.Text
        : type == typeof(int) || type == typeof(long) ? FieldType.Integer
        : type == typeof(double) || type == typeof(decimal) ? FieldType.Number
        : type == typeof(RawJson) ? FieldType.ObjectOrArray
        : type == typeof(bool) ? FieldType.Boolean
        : type.IsValueType ? throw new InvalidOperationException($"A response cannot have a field of {type}.")
        : ResponseJson.ContractOf(type).Kind == JsonTypeInfoKind.Enumerable ? FieldType.Array
        : FieldType.Object;
}
