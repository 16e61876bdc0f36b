namespace XCron.Raft;

/// <summary>
/// A state machine that can sum up its state, so that the nodes notice if their states differ. They compare digests at
/// the same index, once in each <see cref="RaftOptions.DigestInterval"/>. A node whose digest cannot be that of a
/// majority stops with a <see cref="StateDivergedException"/>.
/// </summary>
public interface IDigestStateMachine : IStateMachine
{
    /// <summary>
    /// Returns a hash of the state. It must be equal for equal states in every process, also after a restore, and in
    /// all releases of your program that run together. So do not use GetHashCode, and sort what has no fixed order.
    /// No command is applied in the meantime. For a large state, keep the digest up to date in Apply.
    /// </summary>
    ulong ComputeDigest();
}
