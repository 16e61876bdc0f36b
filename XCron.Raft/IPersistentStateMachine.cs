namespace XCron.Raft;

/// <summary>
/// A state machine whose state outlives the process, for example in a database. After a restart, it receives only the
/// commands after <see cref="Applied"/>. It needs no fsync of its own: if it loses its newest transactions or is
/// deleted, the node rebuilds it. The state belongs to one <see cref="RaftDirectory"/>; delete the two together.
/// </summary>
/// <remarks>
/// The node applies a command to such a state machine only when the command is also on its own disk.
/// </remarks>
public interface IPersistentStateMachine : IStateMachine
{
    /// <summary>
    /// The <see cref="LogEntry.Index"/> of the last command in the state, or zero if the state is empty. Store it in
    /// the same transaction as the effects of the batch, also if the commands change nothing. Write it into snapshots,
    /// and restore it in the same transaction as the rest, or last. The node reads it at the start, and checks it
    /// after each batch and each restore.
    /// </summary>
    LogIndex Applied { get; }
}
