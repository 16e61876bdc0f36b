using XCron.Raft;

namespace XCron.Daemon.Node.Firing;

/// <summary>The reason why a command was not applied, as one word.</summary>
internal static class OutcomeText
{
    public static string Of(ProposeOutcome outcome) => outcome switch
    {
        ProposeOutcome.Rejected rejected => rejected.Reason.ToString(),
        ProposeOutcome.Unknown => "outcome unknown",
        _ => "applied",
    };
}
