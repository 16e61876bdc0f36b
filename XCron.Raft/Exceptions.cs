namespace XCron.Raft;

/// <summary>
/// A file in the node's data directory is damaged, and it may contain acknowledged data. The node must not vote or
/// answer with this data. Do not retry; get the data from the other nodes.
/// </summary>
public sealed class LogDamagedException : IOException
{
    internal LogDamagedException(string file, long offset, string what)
        : base($"{file} is damaged at byte {offset}: {what}")
    {
        File = file;
        Offset = offset;
        What = what;
    }

    /// <summary>For an outdated directory.</summary>
    internal LogDamagedException(string what)
        : base(what) => (File, What, IsOutdated) = ("log", what, true);

    /// <summary>The file's name in the data directory.</summary>
    public string File { get; }

    /// <summary>The position of the damage in the file, in bytes.</summary>
    public long Offset { get; }

    /// <summary>A text that says what is damaged.</summary>
    public string What { get; }

    /// <summary>
    /// Whether the files are intact, but lack entries that the node has acknowledged. This happens if the directory is
    /// replaced by an older copy, for example from a snapshot of the machine.
    /// </summary>
    public bool IsOutdated { get; }

    internal static LogDamagedException OfOutdatedLog(LogIndex acknowledged) => new(
        $"The node has acknowledged entry {acknowledged}, but its log lacks that entry. So its directory was replaced "
        + "by an older copy, or its disk has lost writes.");
}

/// <summary>
/// The node has committed entries that its cluster lacks, or has seen two leaders in one term. This happens if the
/// directories of other nodes were replaced by older copies. The node stops and keeps its files, which may have the
/// only copy of acknowledged changes. Save them before you use <see cref="RaftRecovery.Leave"/>.
/// </summary>
public sealed class LogDivergedException : Exception
{
    internal LogDivergedException(string evidence)
        : base($"This node may hold changes that its cluster has lost. {evidence}") => Evidence = evidence;

    /// <summary>A sentence that says what the node has seen.</summary>
    internal string Evidence { get; }

    internal static LogDivergedException OfTwoLeaders(Term term, NodeId one, NodeId other) =>
        new($"It has seen two leaders in term {term}: {one} and {other}.");
}

/// <summary>
/// A file has a format that only another version can read. The file is left unchanged. Do not retry; start the version
/// that wrote it.
/// </summary>
public sealed class UnsupportedFormatException : IOException
{
    internal UnsupportedFormatException(string file, uint format, uint known)
        : this(
            file, format,
            $"{file} has format {format}; this version reads format {known}. Start the version that wrote it.")
    {
    }

    internal UnsupportedFormatException(string file, uint format, string message)
        : base(message)
    {
        File = file;
        Format = format;
    }

    /// <summary>The file's name in the data directory.</summary>
    public string File { get; }

    /// <summary>The number of the file's format.</summary>
    public uint Format { get; }
}

/// <summary>
/// There was no disk space for a write, or no file descriptor for a file. Or, on Windows, another program holds the
/// file. Nothing was changed, and you can repeat the call later. A running node rejects proposals instead
/// (<see cref="RejectReason.DiskFull"/>).
/// </summary>
public sealed class DiskFullException : IOException
{
    internal DiskFullException(string file, string message, Exception? cause = null)
        : base(message, cause) => File = file;

    /// <summary>The name in the data directory of the file that could not be written.</summary>
    public string File { get; }

    /// <summary>Whether another program holds the file. Other files can still be written then.</summary>
    internal bool IsHeld { get; private init; }

    internal static DiskFullException Held(string file, Exception? cause = null) =>
        new(file, $"Another program holds {file}.", cause) { IsHeld = true };
}

/// <summary>
/// A write or sync of the log failed. From then on, nobody knows what is on disk: after a failed fsync, the system may
/// have dropped the data and can report success for the next one. So the node stops, and <see
/// cref="RaftNode.Completion"/> fails with this exception. Do not retry in the same process. After a restart, the node
/// reads what is on disk.
/// </summary>
internal sealed class LogWriteFailedException : IOException
{
    internal LogWriteFailedException(string what, Exception cause)
        : base($"{what} failed. The log can no longer be trusted, and the node must stop: {cause.Message}", cause)
    {
    }
}

/// <summary>Another process uses the data directory. Try again when that process has ended.</summary>
public sealed class DirectoryLockedException : IOException
{
    internal DirectoryLockedException(string directory, Exception cause)
        : base(
            $"The data directory {directory} is in use by another process. Stop that process, or use a different "
            + "directory.",
            cause) => Directory = directory;

    /// <summary>The path, as it was given to <see cref="RaftDirectory.Open"/>.</summary>
    public string Directory { get; }
}

/// <summary>
/// The cluster was recovered from a lost majority without this node (<see cref="RaftRecovery.ForceNewCluster"/>), so
/// this node's log has a different history. The node stops and leaves its data unchanged. Do not retry. The node can
/// join again with an empty directory (<see cref="RaftRecovery.Leave"/>).
/// </summary>
public sealed class ClusterSupersededException : Exception
{
    internal ClusterSupersededException(long ours, long theirs)
        : base(
            $"The cluster was recovered without this node and now has epoch {theirs}, but this node's data has epoch "
            + $"{ours}. The node stops, so that there are not two clusters. It can join again with an empty directory.")
    {
    }
}

/// <summary>
/// An <see cref="IPersistentStateMachine"/> has applied commands that are not in this node's log, so the node does not
/// run. The state is left unchanged. Do not retry; delete the state, or use the directory that belongs to it.
/// </summary>
public sealed class StateMismatchException : Exception
{
    internal StateMismatchException(LogIndex applied, string contradiction)
        : base(
            $"The state machine has applied the command at index {applied}, but {contradiction}. So its state belongs "
            + "to another log: the node's directory was emptied, replaced or recovered. Put that directory back, or "
            + "move the state away and start with an empty one. The node then rebuilds the state from its cluster.")
    {
    }
}

/// <summary>
/// The digest of this node's state (<see cref="IDigestStateMachine"/>) differs from those of so many voters that no
/// majority can share it. The node stops, so that it gives no wrong answers. It keeps its data, and each later start
/// throws this again, until you use <see cref="RaftRecovery.Leave"/> or <see cref="RaftRecovery.ForceNewCluster"/>.
/// </summary>
public sealed class StateDivergedException : Exception
{
    internal StateDivergedException(LogIndex index, string digests)
        : this(
            $"The nodes have applied the same commands up to index {index}, but the digests of their states differ: "
            + $"{digests}.")
    {
    }

    internal StateDivergedException(string evidence)
        : base(
            $"{evidence} Either Apply, RestoreAsync or ComputeDigest gives different results in different processes, "
            + "or something else has changed the state. This node does not start again until you act. Correct the "
            + "program, and delete no directory. If a majority still runs, let this node join again "
            + "(RaftRecovery.Leave). Otherwise, first choose one node whose state you keep "
            + "(RaftRecovery.ForceNewCluster). \"Compare the states\" in GUIDE.md has the steps.") =>
        Evidence = evidence;

    /// <summary>Sentences that say what the node has seen.</summary>
    internal string Evidence { get; }
}
