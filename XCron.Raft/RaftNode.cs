using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Core;
using XCron.Raft.Runtime;
using XCron.Raft.Storage;

namespace XCron.Raft;

/// <summary>One node of a replicated state machine. All members are thread-safe.</summary>
public sealed class RaftNode : IAsyncDisposable
{
    private readonly NodeAssembly _node;
    private readonly RaftOptions _options;
    private readonly Waits _waits;
    private readonly ILogger _logger;
    private readonly BackgroundTasks _background;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _stopping;
    private Exception? _failure;
    private ITimer? _directoryWatch;

    private RaftNode(NodeAssembly node, RaftOptions options, Waits waits, BackgroundTasks background, ILogger logger)
    {
        _waits = waits;
        _node = node;
        _options = options;
        _background = background;
        _logger = logger;
    }

    // The loop rejects new work because it is stopping or because too much is waiting.
    private RejectReason RefusedAtTheDoor => Volatile.Read(ref _stopping) != 0 // written by a dispose, or a failure
        ? RejectReason.Stopping
        : RejectReason.Overloaded;

    /// <summary>The id of this node.</summary>
    public NodeId Id => _node.Self;

    /// <summary>The status of this node and its cluster.</summary>
    public RaftStatus Status => _node.Loop.Status.Current;

    /// <summary>
    /// The role, term and leader. Updated immediately when they change. A node that has stopped or failed is a follower
    /// without a leader.
    /// </summary>
    public LeadershipChange Leadership => _node.Loop.Leadership.Current;

    /// <summary>
    /// Completes when the node has stopped. Fails if the node stopped because it can no longer trust its disk or its
    /// state. In that case, end the process, because it cannot do anything that is safe.
    /// </summary>
    public Task Completion => _ended.Task;

    /// <summary>Why this node rejects proposals and read barriers, or null.</summary>
    public Unfitness? Unfit => Fitness.Problem;

    internal Fitness Fitness { get; private init; } = new();

    internal TimeSpan SnapshotAge => _node.Parts.Keeper.Age;

    /// <summary>False while no command was ever applied here, and the node has no snapshot.</summary>
    internal bool HasCommands => _node.Parts.Applier.HasCommands;

    /// <summary>
    /// Reads the directory, restores the state machine from the snapshot, and starts the node. The node applies later
    /// commands in the background; use <see cref="ReadBarrierAsync"/> to wait until it is up to date. If this throws,
    /// nothing is running, and you can try again with the same directory.
    /// </summary>
    /// <param name="directory">Formed or joined (<see cref="RaftDirectory.Form"/>, <see cref="RaftDirectory.Join"/>).
    /// Dispose it after the node.</param>
    /// <param name="options">Timeouts and limits.</param>
    /// <param name="stateMachine">The state machine. It must be empty, because its content comes from the snapshot and
    /// the log, unless it implements <see cref="IPersistentStateMachine"/>.</param>
    /// <param name="transport">The connections to the other nodes. The node starts and disposes it.</param>
    /// <param name="logger">The log for operators. Null: no logging.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <exception cref="InvalidOperationException">The directory belongs to no cluster yet.</exception>
    /// <exception cref="ArgumentException">Two options contradict each other.</exception>
    /// <exception cref="LogDamagedException">A file is damaged.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version wrote a file.</exception>
    /// <exception cref="DiskFullException">There is no disk space for the first segment of the log.</exception>
    /// <exception cref="StateMismatchException">The state machine has applied another log.</exception>
    /// <exception cref="StateDivergedException">An earlier process stopped with this exception.</exception>
    /// <exception cref="NotSupportedException">The data has a version that the state machine does not know.</exception>
    public static Task<RaftNode> StartAsync(
        RaftDirectory directory,
        RaftOptions options,
        IStateMachine stateMachine,
        IRaftTransport transport,
        ILogger? logger = null,
        CancellationToken cancellationToken = default) =>
        StartNodeAsync(
            directory, options, stateMachine, transport, logger, new(), ensuresEmptyState: false, cancellationToken);

    // The type of the second argument tells these overloads apart, and "default" still selects the first.
#pragma warning disable RS0026, RS0027
    /// <summary>
    /// Proposes a command. You can call this on any node. It completes when the state machine of this node has applied
    /// the command, so the caller can then read its own write here. The command is applied at most once, even if the
    /// leader changes. Completes within <see cref="RaftOptions.RequestTimeout"/>, and does not throw because of the
    /// state of the cluster. Await the ValueTask exactly once.
    /// </summary>
    /// <param name="command">The command, with at most <see cref="RaftOptions.MaxEntryBytes"/>. It is copied, so
    /// you can reuse the memory as soon as this method returns, without waiting for the outcome.</param>
    /// <param name="urgency">Whether to accept the command even if disk space is low or the node is overloaded.</param>
    public ValueTask<ProposeOutcome> ProposeAsync(
        ReadOnlyMemory<byte> command, ProposalUrgency urgency = ProposalUrgency.Ordinary) =>
        Propose(command, urgency, term: null);

    /// <summary>
    /// Proposes a command that enters the log only while this node leads in <paramref name="term"/>. Use this for
    /// decisions that only a leader may make. The command is never sent to another leader. If it is already in the log
    /// when the term ends, the next leader can still commit it, before any command of its own term. Otherwise it is
    /// rejected with <see cref="RejectReason.TermEnded"/>. In all other respects, this is an ordinary proposal.
    /// </summary>
    /// <param name="command">The command, with at most <see cref="RaftOptions.MaxEntryBytes"/>. It is copied, so
    /// you can reuse the memory as soon as this method returns, without waiting for the outcome.</param>
    /// <param name="term">The term in which this node became the leader (<see cref="Leadership"/>).</param>
    /// <param name="urgency">Whether to accept the command even if disk space is low or the node is overloaded.</param>
    public ValueTask<ProposeOutcome> ProposeAsync(
        ReadOnlyMemory<byte> command, Term term, ProposalUrgency urgency = ProposalUrgency.Ordinary) =>
        Propose(command, urgency, term);
#pragma warning restore RS0026, RS0027

    /// <summary>Proposes a command with <see cref="ProposalUrgency.Ordinary"/>.</summary>
    /// <inheritdoc cref="ProposeAsync(ReadOnlyMemory{byte}, ProposalUrgency)" path="/param[@name='command']"/>
    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        ProposeAsync(command, ProposalUrgency.Ordinary);

    /// <summary>
    /// Waits until this node has applied every command that was acknowledged on any node before this call. If this
    /// returns true, a read of the state machine is linearizable (Raft §8, thesis §6.4). If it returns false, no leader
    /// has confirmed this within <see cref="RaftOptions.RequestTimeout"/>, or the node is <see cref="Unfit"/>. The cost
    /// is one round of heartbeats, which all waiting reads share. Without this call, a read of the state machine can
    /// miss commands that were acknowledged long ago.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken = default) =>
        Fitness.AgainstReads is null ? CatchUpAsync(cancellationToken) : new(false);

    /// <summary>
    /// Adds a member that receives the log and has no vote. If the member is already known, this changes its address.
    /// Call this and all other changes of members on the leader. They complete within <see
    /// cref="RaftOptions.RequestTimeout"/> and do not throw because of the state of the cluster.
    /// </summary>
    /// <param name="member">A node that was prepared with <see cref="RaftDirectory.Join"/>. Its suffrage is
    /// ignored.</param>
    /// <param name="expected">Refused unless the current configuration is at this index. Null: no check.</param>
    /// <param name="cancellationToken">Cancels the wait, not the change.</param>
    /// <exception cref="ArgumentException">The id or the address of a new member is invalid.</exception>
    public Task<ChangeOutcome> AddLearnerAsync(
        Member member, LogIndex? expected = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(member);
        member.ThrowIfInvalid(nameof(member));
        return ChangeAsync(new MemberEdit.AddLearner(member), expected, cancellationToken);
    }

    /// <summary>
    /// Makes a learner a voter. Waits for it to catch up (<see cref="PeerStatus.IsCaughtUp"/>), and is refused if that
    /// takes nearly as long as <see cref="RaftOptions.RequestTimeout"/>.
    /// </summary>
    /// <param name="id">The learner.</param>
    /// <param name="expected">Refused unless the current configuration is at this index. Null: no check.</param>
    /// <param name="cancellationToken">Cancels the wait, not the change.</param>
    public Task<ChangeOutcome> PromoteAsync(
        NodeId id, LogIndex? expected = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new MemberEdit.Promote(id), expected, cancellationToken);

    /// <summary>
    /// Removes a member. If this is the leader itself, it leads until the change is committed and then hands over. To
    /// add the node again later, use a new directory, because an id must not be used twice.
    /// </summary>
    /// <param name="id">The member.</param>
    /// <param name="expected">Refused unless the current configuration is at this index. Null: no check.</param>
    /// <param name="cancellationToken">Cancels the wait, not the change.</param>
    public Task<ChangeOutcome> RemoveAsync(
        NodeId id, LogIndex? expected = null, CancellationToken cancellationToken = default) =>
        ChangeAsync(new MemberEdit.Remove(id), expected, cancellationToken);

    /// <summary>Removes one member and adds another in the same change.</summary>
    /// <param name="old">The member to remove.</param>
    /// <param name="replacement">The new member. It can be a voter only if it is a learner, as in <see
    /// cref="PromoteAsync"/>.</param>
    /// <param name="expected">Refused unless the current configuration is at this index. Null: no check.</param>
    /// <param name="cancellationToken">Cancels the wait, not the change.</param>
    /// <exception cref="ArgumentException">The id or the address of a new member is invalid.</exception>
    public Task<ChangeOutcome> ReplaceAsync(
        NodeId old, Member replacement, LogIndex? expected = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(replacement);
        ThrowIfLeaving(replacement);
        replacement.ThrowIfInvalid(nameof(replacement));
        return ChangeAsync(new MemberEdit.Replace(old, replacement), expected, cancellationToken);
    }

    /// <summary>
    /// Changes the membership to <paramref name="target"/> in one joint change (Raft §6). This can add, promote,
    /// demote, move and remove any number of members at once. New voters must be learners, as in <see
    /// cref="PromoteAsync"/>.
    /// </summary>
    /// <param name="target">The new membership, with the same cluster id and without leaving members.</param>
    /// <param name="expected">Refused unless the current configuration is at this index, so a retry is safe.</param>
    /// <param name="cancellationToken">Cancels the wait, not the change.</param>
    /// <exception cref="ArgumentException">The id or the address of a new member is invalid.</exception>
    public Task<ChangeOutcome> ChangeMembersAsync(
        Membership target, LogIndex expected, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(target);
        if (target.ClusterId != _node.ClusterId)
            throw new ArgumentException($"The target belongs to cluster {target.ClusterId}.", nameof(target));
        if (!target.Outgoing.IsEmpty)
            throw new ArgumentException("The target is itself an intermediate membership.", nameof(target));
        foreach (var member in target.Members)
        {
            ThrowIfLeaving(member);
            if (Status.Membership.Find(member.Id) is not { } known || known.Address != member.Address)
                member.ThrowIfInvalid(nameof(target));
        }

        return ChangeAsync(new MemberEdit.Become(target), expected, cancellationToken);
    }

    /// <summary>
    /// Hands the leadership over to another voter. The leader stops accepting proposals, brings the voter up to date,
    /// and lets it start an election. If this does not succeed within an election timeout, the leader stays.
    /// </summary>
    /// <param name="target">The new leader. By default, the voter that is most up to date.</param>
    /// <param name="cancellationToken">Cancels the wait, not the transfer.</param>
    public async Task<TransferOutcome> TransferLeadershipAsync(
        NodeId target = default, CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource<TransferOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_node.Loop.TryPostFromOutside(new NodeInput.TransferLeadership(target, done)))
            return new TransferOutcome.Refused(TransferRefusal.Stopping, Leadership.Leader);

        try
        {
            return await _waits.For(done.Task, _options.RequestTimeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            return new TransferOutcome.Failed(Leadership.Leader);
        }
    }

    /// <summary>
    /// Returns the current configuration, and then every later one in order. If a configuration is rolled back, the
    /// previous one follows again. Ends when the node stops.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    public IAsyncEnumerable<Membership> WatchMembershipAsync(CancellationToken cancellationToken = default) =>
        _node.Loop.Memberships.WatchAsync(_waits, cancellationToken);

    /// <summary>
    /// Takes a snapshot now, in addition to the automatic ones (<see cref="RaftOptions.SnapshotLogBytes"/>), and
    /// deletes the log before the previous snapshot. Returns the last index in the new snapshot.
    /// </summary>
    /// <param name="cancellationToken">Cancels the wait, not the snapshot.</param>
    /// <exception cref="IOException">The snapshot could not be written. The log is kept, and you can try
    /// again.</exception>
    /// <exception cref="OperationCanceledException">The call was cancelled, or the node stopped first.</exception>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    public async Task<LogIndex> SnapshotAsync(CancellationToken cancellationToken = default)
    {
        var done = new TaskCompletionSource<LogIndex>(TaskCreationOptions.RunContinuationsAsynchronously);
        ObjectDisposedException.ThrowIf(!_node.Parts.Applier.TryRequestSnapshot(done), this);

        return await done.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes a backup for <see cref="RaftDirectory.Restore"/>. It has every command that any node acknowledged before
    /// this call. You can call this on any node. It costs a snapshot, and the node goes on meanwhile.
    /// </summary>
    /// <param name="destination">Is neither flushed nor closed. If this method throws, discard its content.</param>
    /// <param name="cancellationToken">Cancels the backup.</param>
    /// <exception cref="TimeoutException">No leader has confirmed that this node is up to date.</exception>
    /// <exception cref="IOException">The snapshot could not be written or read.</exception>
    public async Task BackUpAsync(Stream destination, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        if (!await CatchUpAsync(cancellationToken).ConfigureAwait(false))
            throw new TimeoutException("No leader has confirmed that this node is up to date. No backup was written.");

        await SnapshotAsync(cancellationToken).ConfigureAwait(false);
        using var snapshot = _node.Parts.Keeper.OpenNewest()
            ?? throw new IOException("The new snapshot could not be read. No backup was written.");
        await Backup.WriteAsync(snapshot, destination, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the current leadership, and then every change in order. Ends when the node stops.</summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    public IAsyncEnumerable<LeadershipChange> WatchLeadershipAsync(CancellationToken cancellationToken = default) =>
        _node.Loop.Leadership.WatchAsync(_waits, cancellationToken);

    /// <summary>
    /// Stops the node. Proposals in progress end with an unknown outcome, and later ones are rejected. Everything that
    /// was acknowledged is on disk.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _stopping, 1) != 0) // pairs with Fail and a second dispose
        {
            await _ended.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return;
        }

        await StopAsync().ConfigureAwait(false);
    }

    /// <summary>For a simulation, which turns the executors of the node itself, and never disposes it.</summary>
    internal static RaftNode WithoutThreads(NodeAssembly node, RaftOptions options) =>
        new(node, options, new Waits(options.TimeProvider, staysInContext: true), new(), NullLogger.Instance);

    /// <summary>Starts an election now, so that a test need not wait for its first leader.</summary>
    internal void Campaign() => _node.Loop.TryPost(new NodeInput.Campaign());

    /// <summary>A read barrier that also works on an unfit node, which must be able to decide and to back up.</summary>
    internal async ValueTask<bool> CatchUpAsync(CancellationToken cancellationToken)
    {
        var time = _options.TimeProvider;
        var began = time.GetTimestamp();
        while (_options.RequestTimeout - time.GetElapsedTime(began) is var left && left > TimeSpan.Zero)
        {
            var done = _node.Parts.Reads.Join(out var isNew);
            if (isNew && !_node.Loop.TryPost(new NodeInput.ReadsWaiting()))
                return false;

            try
            {
                if (await _waits.For(done, left, cancellationToken))
                    return true;
            }
            catch (TimeoutException)
            {
                return false;
            }

            // There is no leader, or it has just changed. Ask the next one.
            await _waits.Delay(_options.RetryDelay, cancellationToken);
        }

        return false;
    }

    /// <summary>Proposes a <see cref="VersionMarker"/> that is bound to a term.</summary>
    internal ValueTask<ProposeOutcome> ProposeVersionAsync(uint version, Term term) =>
        Post(VersionMarker.Encode(version), ProposalUrgency.Vital, term);

    /// <summary>Like <see cref="StartAsync"/>. For <c>ensuresEmptyState</c>, see <see cref="EmptyState"/>.</summary>
    internal static async Task<RaftNode> StartNodeAsync(
        RaftDirectory directory,
        RaftOptions options,
        IStateMachine stateMachine,
        IRaftTransport transport,
        ILogger? logger,
        Fitness fitness,
        bool ensuresEmptyState,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(directory);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(stateMachine);
        ArgumentNullException.ThrowIfNull(transport);
        options.ThrowIfContradictory();
        var initial = directory.InitialMembership
            ?? throw new InvalidOperationException(
                $"{directory.Path} belongs to no cluster yet; call Form or Join first.");

        logger ??= NullLogger.Instance;
        directory.RequireLog();
        if (ensuresEmptyState)
        {
            var identity = new LogIdentity(initial.ClusterId, directory.NodeId);
            await EmptyState.EnsureAsync(directory.Disk, identity, stateMachine, logger, cancellationToken)
                .ConfigureAwait(false);
        }

        var background = new BackgroundTasks();
        var assembly = await NodeAssembly
            .BuildAsync(
                directory.Disk,
                initial,
                directory.NodeId,
                options,
                VersionFilter.Around(stateMachine),
                transport,
                background.Run,
                logger,
                cancellationToken)
            .ConfigureAwait(false);
        var waits = new Waits(options.TimeProvider, staysInContext: false);
        var node = new RaftNode(assembly, options, waits, background, logger) { Fitness = fitness };
        background.Failed = node.Fail;
        directory.MarkLogBegun();
        node._directoryWatch = fitness.Watch(
            directory, () => node.Status.Membership.Members is [var only] && only.Id == node.Id, node.Fail,
            why => RaftTrace.Unfit(logger, why));
        node.Start();
        return node;
    }

    private static ValueTask<ProposeOutcome> Rejected(RejectReason reason)
    {
        RaftMetrics.ProposalsRejected.Add(1);
        return ValueTask.FromResult<ProposeOutcome>(new ProposeOutcome.Rejected(reason));
    }

    private static void ThrowIfLeaving(Member member)
    {
        if (member.Suffrage == Suffrage.Leaving)
            throw new ArgumentException($"{member.Id} is leaving, which only the change itself says.", nameof(member));
    }

    private ValueTask<ProposeOutcome> Propose(ReadOnlyMemory<byte> command, ProposalUrgency urgency, Term? term) =>
        VersionMarker.Decode(command.Span) is not null
            ? throw new ArgumentException("These bytes are reserved for raising the version.", nameof(command))
            : Post(command, urgency, term);

    private ValueTask<ProposeOutcome> Post(ReadOnlyMemory<byte> command, ProposalUrgency urgency, Term? term)
    {
        if (Fitness.AgainstProposals is { } unfit)
            return Rejected(unfit.Reason);

        // The core checks this too, but only after the command was copied.
        if (command.Length > _options.MaxEntryBytes)
            return Rejected(RejectReason.TooLarge);
        if (_node.Loop.Waiting >= _options.MaxWaitingProposals && urgency < ProposalUrgency.Vital)
            return Rejected(RejectReason.Overloaded);

        var proposal = _node.Proposals.Rent();
        proposal.Begin(command, _node.Clock.NowMs, urgency, term);
        if (!_node.Loop.TryPostFromOutside(proposal))
            proposal.Complete(new ProposeOutcome.Rejected(RefusedAtTheDoor));
        return proposal.Outcome;
    }

    private async Task<ChangeOutcome> ChangeAsync(
        MemberEdit edit, LogIndex? expected, CancellationToken cancellationToken)
    {
        var time = _options.TimeProvider;
        var began = time.GetTimestamp();
        for (var left = _options.RequestTimeout; ;)
        {
            var outcome = await _waits.For(ChangeOnceAsync(edit, expected, left, cancellationToken));
            if (outcome is not ChangeOutcome.Refused refused || !IsTooEarly(edit, refused.Reason))
                return outcome;

            // The last attempt needs time to be committed, or its outcome would be unknown.
            await _waits.Delay(_options.RetryDelay, cancellationToken);
            left = _options.RequestTimeout - time.GetElapsedTime(began);
            if (left < _options.ElectionTimeout)
                return refused;
        }
    }

    /// <summary>
    /// Whether waiting helps. A change never waits for another one, because its caller decided without knowing of that.
    /// </summary>
    private bool IsTooEarly(MemberEdit edit, ChangeRefusal reason)
    {
        var current = Status.Membership;
        return reason == ChangeRefusal.NotReady
            || (reason == ChangeRefusal.NotCaughtUp && edit.ApplyTo(current).Target is { } target
                && target.Voters.All(voter => current.Find(voter) is not null));
    }

    private async Task<ChangeOutcome> ChangeOnceAsync(
        MemberEdit edit, LogIndex? expected, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<ChangeOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_node.Loop.TryPostFromOutside(new NodeInput.ChangeMembers(edit, expected, done)))
            return new ChangeOutcome.Refused(ChangeRefusal.Stopping, Leadership.Leader);

        try
        {
            return await _waits.For(done.Task, timeout, cancellationToken);
        }
        catch (TimeoutException)
        {
            return new ChangeOutcome.Unknown();
        }
    }

    private void Start()
    {
        _node.Parts.Writer.Start(Fail);
        _node.Parts.Reader.Start(Fail);
        _node.Parts.Applier.Start(Fail);
        _node.Loop.Start(Fail);
    }

    // Called on the thread that failed, at the end of it; the stop goes on elsewhere.
    private void Fail(Exception failure)
    {
        // Logging and stopping need memory. If they fail too, the application must still learn of the failure.
        if (failure is OutOfMemoryException)
            _ended.TrySetException(failure);
        if (failure is StateDivergedException diverged)
            _node.StoreVerdict(diverged);
        if (failure is LogDivergedException or StateDivergedException or LogDamagedException { IsOutdated: true })
            RaftTrace.LogDoesNotFit(_logger, failure.Message);
        else
            RaftTrace.NodeFailed(_logger, failure);
        if (Interlocked.CompareExchange(ref _failure, failure, null) is not null)
            return;
        if (Interlocked.Exchange(ref _stopping, 1) != 0) // pairs with DisposeAsync
            return;

        // The leadership ends now, even if the thread pool is busy. StopAsync waits for the loop.
        _ = _node.Loop.StopAsync();
        _ = Task.Run(StopAsync);
    }

    private async Task StopAsync()
    {
        var parts = _node.Parts;
        _directoryWatch?.Dispose();
        await _node.Loop.StopAsync().ConfigureAwait(false);
        parts.Installer.Dispose();
        await parts.Transport.DisposeAsync().ConfigureAwait(false);
        await parts.Writer.StopAsync().ConfigureAwait(false);
        await parts.Reader.StopAsync().ConfigureAwait(false);
        await parts.Applier.StopAsync().ConfigureAwait(false);
        parts.Keeper.Stop(); // after the applier, for which a cancelled restore is a failure
        await parts.Applier.Restoring.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _background.EndAsync().ConfigureAwait(false);

        parts.Reads.Close();
        _node.Loop.EndWaits();
        parts.Applier.EndWaits();
        parts.Keeper.Dispose();
        parts.Log.Dispose();
        RaftTrace.NodeStopped(_logger);
        if (_failure is null)
            _ended.TrySetResult();
        else
            _ended.TrySetException(_failure);
    }
}
