using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>Commands by which a test decides which processes are alive, and so who owns which shard.</summary>
internal static class Sessions
{
    public const int OwnerTimeoutMs = 2000;

    public static RenewSession Of(OwnerSession session, long proposed = 1) => new()
    {
        Session = SessionMessage.Of(session),
        Proposed = proposed,
        HoldMs = OwnerTimeoutMs,
        OwnerTimeoutMs = OwnerTimeoutMs,
        SlowestMs = 1,
        Rules = 1,
    };

    public static byte[] Renew(OwnerSession session, long proposed = 1) =>
        TaskCommands.EncodeRenew(Of(session, proposed));

    /// <summary>From now on this one alone is alive, and owns everything; <see cref="OwnerSession.None"/>: nobody.
    /// </summary>
    public static IEnumerable<byte[]> Only(Ownership owners, OwnerSession session)
    {
        foreach (var live in owners.Live)
        {
            if (live.Session != session)
                yield return TaskCommands.EncodeEnd(live);
        }

        if (!session.IsNone)
            yield return Renew(session);
    }

    /// <summary>This one gets everything, and all others stay alive.</summary>
    public static IEnumerable<byte[]> GiveAllTo(Ownership owners, OwnerSession session)
    {
        yield return Renew(session);
        foreach (var live in owners.Live)
        {
            if (live.Session == session)
                continue;
            var said = live.LastRenewal.Clone();
            said.Draining = true;
            yield return new TaskCommand { Renew = said }.ToByteArray();
        }
    }
}
