namespace XCron.Raft;

/// <summary>
/// A state machine whose commands change from release to release. Its state has a version, which says what all members
/// understand. Propose a new kind of command, apply a command by new rules, or write a new format of snapshots only
/// when <see cref="Version"/> allows it.
/// </summary>
/// <remarks>
/// A <see cref="ClusterNode"/> raises the version when all members know a newer one, and then adds no older node. A
/// node stops at a version that its program does not know. A program without this interface knows version 0.
/// </remarks>
public interface IVersionedStateMachine : IStateMachine
{
    /// <summary>The newest version that this program knows. It must know all older ones too. A constant.</summary>
    uint NewestVersion { get; }

    /// <summary>
    /// The version in force: 0 in an empty state, and then that of the last <see cref="ApplyVersion"/>. It is a part of
    /// the state, so write it into snapshots and restore it. Other threads read it.
    /// </summary>
    uint Version { get; }

    /// <summary>
    /// Sets <see cref="Version"/>. Called in the order of the log, between two calls of Apply, and with the same rules.
    /// </summary>
    /// <param name="version">From <see cref="Version"/> to <see cref="NewestVersion"/>. It can skip numbers.</param>
    /// <param name="index">The index in the log. An <see cref="IPersistentStateMachine"/> must store it like that of a
    /// command.</param>
    void ApplyVersion(uint version, LogIndex index);
}
