namespace XCron.Raft.Runtime;

/// <summary>
/// Stands between the node and the application's state machine, which never sees a <see cref="VersionMarker"/>. At a
/// version that the program does not know, it stops the node before the state gets any data of that version. Every
/// state machine has one, because a program from before its first version can come back.
/// </summary>
internal class VersionFilter : IStateMachine
{
    private readonly IStateMachine _state;
    private readonly IVersionedStateMachine? _versioned;

    private VersionFilter(IStateMachine state)
    {
        (_state, _versioned) = (state, state as IVersionedStateMachine);
        RequireKnown(Version);
    }

    private uint Version => _versioned?.Version ?? 0;

    /// <exception cref="NotSupportedException">The state is persistent, and too new for this program.</exception>
    public static IStateMachine Around(IStateMachine state) =>
        state is IPersistentStateMachine persistent ? new Persistent(persistent) : new VersionFilter(state);

    /// <summary>The application's state machine if it has a digest, whether or not it is behind a filter.</summary>
    public static IDigestStateMachine? DigestOf(IStateMachine state) =>
        ((state as VersionFilter)?._state ?? state) as IDigestStateMachine;

    public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
    {
        var first = 0;
        for (var i = 0; i < batch.Length; i++)
        {
            if (batch[i].Payload.Length != VersionMarker.Bytes
                || VersionMarker.Decode(batch[i].Payload.Span) is not { } version)
                continue;

            if (i > first)
                _state.Apply(batch[first..i], results[first..i]);
            Raise(version, batch[i].Index);
            first = i + 1;
        }

        if (first < batch.Length)
            _state.Apply(batch[first..], results[first..]);
    }

    public ISnapshotView Capture() => Version == 0 ? _state.Capture() : new MarkedView(Version, _state.Capture());

    public async ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        var head = new byte[VersionMarker.Bytes];
        var headBytes = snapshot.ReadAtLeast(head, head.Length, throwOnEndOfStream: false);
        var version = VersionMarker.Decode(head.AsSpan(0, headBytes));
        RequireKnown(version ?? 0);
        var content = new ResumedStream(version is null ? head.AsMemory(0, headBytes) : default, snapshot);
        await _state.RestoreAsync(content, cancellationToken).ConfigureAwait(false);
        RequireVersion(version ?? 0, nameof(RestoreAsync));
    }

    public void SnapshotBegins(LogIndex index, Term term) => _state.SnapshotBegins(index, term);

    public void SnapshotRestored(LogIndex index, Term term) => _state.SnapshotRestored(index, term);

    private void Raise(uint version, LogIndex index)
    {
        RequireKnown(version);
        version = Math.Max(version, Version);
        _versioned?.ApplyVersion(version, index);
        RequireVersion(version, nameof(IVersionedStateMachine.ApplyVersion));
    }

    private void RequireKnown(uint version)
    {
        if ((_versioned?.NewestVersion ?? 0) is var newest && version > newest)
        {
            throw new NotSupportedException(
                $"The cluster uses version {version}, but this program knows only versions up to {newest}. Start a "
                + "newer program with the same data.");
        }
    }

    private void RequireVersion(uint version, string method)
    {
        if (Version != version)
        {
            throw new InvalidOperationException(
                $"{nameof(Version)} of the state machine is {Version} after {method}; must be {version}. The version "
                + "is a part of the state and of its snapshots.");
        }
    }

    private sealed class Persistent(IPersistentStateMachine state) : VersionFilter(state), IPersistentStateMachine
    {
        public LogIndex Applied => state.Applied;
    }

    private sealed class MarkedView(uint version, ISnapshotView view) : ISnapshotView
    {
        public ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken)
        {
            destination.Write(VersionMarker.Encode(version));
            return view.WriteAsync(destination, cancellationToken);
        }

        public void Dispose() => view.Dispose();
    }
}
