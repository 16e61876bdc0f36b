using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>Says what an attempt tells about its endpoint. Of a long job, only the request counts.</summary>
internal static class Replies
{
    public static Reply Of(SendPermit permit, SendOutcome outcome) => outcome is not SendOutcome.Made made
        ? default
        : new(KindOf(made), permit.Ticket.Task.Value ^ (permit.Ticket.RunSequence << 22), permit.Definition.TimeoutMs);

    private static ReplyKind KindOf(SendOutcome.Made made) => made.Answer switch
    {
        { IsOk: true } => ReplyKind.Success,
        { ErrorType: "timeout" } or { HasHungUp: true } => ReplyKind.Timeout,
        { HttpStatus: 0 } or { IsInDoubt: true } => ReplyKind.Refusal,
        { IsFinal: true } => ReplyKind.Success,
        { HttpStatus: 429 or 502 or 503 or 504 } => ReplyKind.Refusal,
        _ => ReplyKind.Failure,
    };
}
