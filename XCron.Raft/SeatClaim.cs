namespace XCron.Raft;

/// <summary>
/// A process that says that it is a member, but does not answer at the member's address. It counts for nothing. Usually
/// it runs on a clone of the member's machine.
/// </summary>
/// <param name="Member">The member that it claims to be.</param>
/// <param name="From">The IP address from which it calls.</param>
public sealed record SeatClaim(Member Member, string From);
