namespace XCron.Raft.Cluster;

/// <summary>
/// Asks the given hosts one by one until one of them returns the members of the cluster. After each round, it waits a
/// little longer. When a host gives a different reason than before for not returning the members, the reason is
/// reported.
/// </summary>
/// <param name="hosts">The addresses to ask.</param>
/// <param name="limit">How long each host may take to answer.</param>
/// <param name="options">The pauses.</param>
/// <param name="timeProvider">The clock.</param>
/// <param name="random">Spreads the asking.</param>
/// <param name="tell">Called with an address and the reason why it did not return the members.</param>
internal sealed class AskAround(
    IReadOnlyList<string> hosts,
    TimeSpan limit,
    MemberOptions options,
    TimeProvider timeProvider,
    Random random,
    Action<string, string> tell)
{
    private readonly RoundWaits _backoff = new(options, random);
    private readonly Dictionary<string, string> _said = []; // by address; at most one entry per host
    private volatile string _heard = "No node was asked yet."; // written by RunAsync, read by any thread

    /// <summary>The last answers of all hosts, as text. Thread-safe.</summary>
    public string Heard => _heard;

    /// <summary>Gets <see cref="Heard"/> when all hosts were asked in vain.</summary>
    public Action<string> RoundFailed { get; init; } = static _ => { };

    /// <summary>Returns the first membership that a host returns.</summary>
    /// <param name="ask">Asks one host. It may throw <see cref="PeerCallException"/>, and the exceptions for a
    /// membership that cannot be read.</param>
    /// <param name="stopping">Ends the asking.</param>
    public async Task<Membership> RunAsync(
        Func<string, CancellationToken, Task<HostAnswer>> ask, CancellationToken stopping)
    {
        while (true)
        {
            foreach (var address in hosts)
            {
                var answer = await AskAsync(ask, address, stopping);
                if (answer.Members is { } members)
                    return members;

                Heed(address, answer.Instead);
            }

            RoundFailed(_heard);
            await Task.Delay(_backoff.Next(), timeProvider, stopping);
        }
    }

    private async Task<HostAnswer> AskAsync(
        Func<string, CancellationToken, Task<HostAnswer>> ask, string address, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(limit, timeProvider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        try
        {
            return await ask(address, either.Token);
        }
        catch (PeerCallException failure)
        {
            return HostAnswer.Not(failure.Message);
        }
        catch (OperationCanceledException) when (!stopping.IsCancellationRequested)
        {
            return HostAnswer.Not("no answer");
        }
        catch (Exception damage) when (damage is FormatException or ArgumentException)
        {
            return HostAnswer.Not($"this version cannot read its membership: {damage.Message}");
        }
    }

    private void Heed(string address, string said)
    {
        if (_said.GetValueOrDefault(address) == said)
            return;

        _said[address] = said;
        _heard = string.Join("; ", hosts.Where(_said.ContainsKey).Select(host => $"{host} says: {_said[host]}"));
        tell(address, said);
    }
}

/// <param name="Members">The members, or null if the host does not know them.</param>
/// <param name="Instead">Why the host does not know them; empty if it does.</param>
internal readonly record struct HostAnswer(Membership? Members, string Instead)
{
    public static HostAnswer Of(Membership members) => new(members, "");

    public static HostAnswer Not(string why) => new(null, why);
}
