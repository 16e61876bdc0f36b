namespace XCron.Daemon.Contract;

/// <summary>The sets of words that fields of responses can have. Each is a component of the OpenAPI document.</summary>
internal enum ValueSet
{
    TaskState,
    RunStatus,
    PastRunStatus,
    AttemptStatus,
    RunWork,
    RunRepair,
    RunCause,
    BackfillState,
    EndpointState,
    MemberRole,
    KeyRole,
    ApplyAction,
    JournalAction,
    DayMeaning,

    // Later versions add words to these, so the document does not make them enums.
    ProblemKind,
    ErrorReason,
}

/// <summary>Says which words a field of a response can have.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class OneOfAttribute(ValueSet set) : Attribute
{
    public ValueSet Set => set;
}
