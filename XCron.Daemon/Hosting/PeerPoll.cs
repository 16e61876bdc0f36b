using System.Net.Sockets;
using System.Security.Authentication;
using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Cluster;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Asks each other member for its status, once in each interval. So this node knows which of its links work and whose
/// settings differ, also without a leader. Thread-safe.
/// </summary>
internal sealed class PeerPoll(
    IRaftAccess raft, IPeerDialer dialer, SharedSettings settings, TimeSpan interval, TimeProvider time)
{
    /// <summary>After so many failed calls in a row, a link is broken.</summary>
    private const int MaxFailures = 3;

    // Replaced by each iteration, read by requests.
    private volatile Peer[] _peers = [];

    /// <summary>How long it takes until all nodes know of a change of a link.</summary>
    public TimeSpan Delay => MaxFailures * interval;

    /// <summary>The answers of the members that have answered in the last iteration.</summary>
    public IEnumerable<PeerAnswer> Answers => _peers.Where(static peer => peer.Failures == 0).Select(one => one.Last!);

    /// <summary>Whether no member has answered yet, and it is too early to take all of them for down.</summary>
    public bool AwaitsFirstAnswer => Array.TrueForAll(_peers, static peer => peer.Last is null)
        && Array.Exists(_peers, static peer => peer.Failures < MaxFailures);

    /// <summary>For a node without keys. A member whose keys differ has some, even if it has not said so.</summary>
    public MemberKeys[] KeysOfOthers => Array.ConvertAll(_peers, static peer => peer.Last switch
    {
        null => MemberKeys.Unknown,
        { IsApiGuarded: false } => MemberKeys.None,
        _ => peer.Failures < MaxFailures ? MemberKeys.Live : MemberKeys.Down,
    });

    /// <summary>The last answer of a member, unless the link to it is broken. One lost call hides nothing.</summary>
    public PeerAnswer? RecentAnswerOf(NodeId id) =>
        Array.Find(_peers, peer => peer.Id == id && peer.Failures < MaxFailures)?.Last;

    /// <summary>
    /// By member: the error of a broken link, or an empty text if the last call has worked. A link with fewer failures
    /// than <see cref="MaxFailures"/> is left out as unknown.
    /// </summary>
    public Dictionary<ulong, string> Links => _peers.Where(static peer => peer.Failures is 0 or MaxFailures)
        .ToDictionary(static peer => peer.Id.Value, static peer => peer.Error);

    /// <summary>Who has answered at a member's address in the last iteration, if it was another node.</summary>
    public string? StrangerAt(NodeId id) => Array.Find(_peers, peer => peer.Id == id)?.Stranger;

    /// <summary>
    /// The settings in which more other members differ from this node than agree with it. Null while no other member
    /// answers. A member that is down still counts where it agreed. For example, A and B agree, and C differs. While B
    /// restarts, A must not become the odd one.
    /// </summary>
    public string[]? FindOddSettings()
    {
        // Only answers that were compared with the current settings of this node count.
        var compared = Array.FindAll(
            _peers, peer => peer.Last is { Reply.Condition: not null } last && last.Asked.Equals(settings.Digests));
        if (Array.TrueForAll(compared, static peer => peer.Failures == MaxFailures))
            return null;
        return
        [
            .. from name in settings.Digests.Keys
               let differs = compared.ToLookup(peer => peer.Last!.Reply.OtherSettings.Contains(name))
               where differs[true].Count(static peer => peer.Failures < MaxFailures) > differs[false].Count()
               select name,
        ];
    }

    /// <summary>
    /// The address of a member that has answered in the last iteration, and has another default zone.
    /// </summary>
    public string? FindMemberWithOtherZone() =>
        (from answer in Answers
         where answer.Reply.OtherSettings.Contains(Settings.DefaultTimezone.Label)
         join member in raft.Membership.Members on answer.Id equals member.Id
         select member.Address).FirstOrDefault();

    /// <summary>Call this from one thread at a time.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        settings.Refresh();
        _peers = await Task.WhenAll(raft.Membership.Members.Where(member => member.Id != raft.Self).Select(PollAsync));

        async Task<Peer> PollAsync(Member member)
        {
            var before = Array.Find(_peers, peer => peer.Id == member.Id);
            var (answer, failure) = await AskAsync(member, interval, stopping);
            var failures = answer is null ? Math.Min(MaxFailures, (before?.Failures ?? 0) + 1) : 0;
            return new Peer(member.Id, answer ?? before?.Last, failures, ErrorOf(answer, failure), failure?.Stranger);
        }
    }

    /// <summary>Returns neither an answer nor a failure if the time runs out.</summary>
    public async Task<(PeerAnswer? Answer, PeerCallException? Failure)> AskAsync(
        Member member, TimeSpan patience, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            var asked = time.GetTimestamp();
            var own = settings.Current;
            var request = new StatusRequest { SharedSecret = own.Key, Settings = { own.ByName } };
            var reply = await dialer.StatusAsync(member.Address, request, either.Token);

            // The other node read its clock about halfway between the request and now (Cristian's algorithm).
            var half = time.GetElapsedTime(asked) / 2;
            var offset = DateTimeOffset.FromUnixTimeMilliseconds(reply.NowMs) - (time.GetUtcNow() - half);
            var isApiGuarded = reply.OtherSettings.Any(SharedSettings.GuardsApi)
                ? await AskIfGuardedAsync(member, either.Token)
                : own.IsApiGuarded;
            var answer = new PeerAnswer(member.Id, reply, offset, half)
            {
                Asked = own.ByName,
                IsApiGuarded = isApiGuarded,
            };
            return (answer, null);
        }
        catch (PeerCallException failure)
        {
            return (null, failure);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return (null, null);
        }
    }

    /// <summary>The status shows only that the member's keys differ. They may be other keys, or none.</summary>
    private async Task<bool?> AskIfGuardedAsync(Member member, CancellationToken cancellationToken) =>
        MemberRules.ProtectionOf(await dialer.FindAsync(member, cancellationToken))?.HasFlag(Protection.ApiKeys);

    private static string ErrorOf(PeerAnswer? answer, PeerCallException? failure) => failure?.GetBaseException() switch
    {
        null when answer is not null => "",
        null or TimeoutException or OperationCanceledException => "no answer",
        (SocketException or AuthenticationException) and var cause => cause.Message,
        _ => failure.Message,
    };

    private sealed record Peer(NodeId Id, PeerAnswer? Last, int Failures, string Error, string? Stranger);
}

internal sealed record PeerAnswer(NodeId Id, StatusReply Reply, TimeSpan ClockOffset, TimeSpan ClockOffsetError)
{
    /// <summary>The settings that the member has compared with its own.</summary>
    public MapField<string, ByteString> Asked { get; init; } = [];

    /// <summary>Whether its clients need a key or a token. Null if it has not said.</summary>
    public bool? IsApiGuarded { get; init; }
}
