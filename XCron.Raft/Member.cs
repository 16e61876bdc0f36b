using System.Globalization;

namespace XCron.Raft;

/// <summary>A member of the cluster.</summary>
/// <param name="Id">The id of the node.</param>
/// <param name="Address">The address at which the other nodes reach it, as "host:port".</param>
/// <param name="Suffrage">Whether it votes.</param>
public sealed record Member(NodeId Id, string Address, Suffrage Suffrage = Suffrage.Voter)
{
    // The longest DNS name with its final dot, a colon and a port.
    private const int MaxAddressLength = 260;

    /// <summary>For members that a caller names. Members in a log are not checked, so that every log opens.</summary>
    internal void ThrowIfInvalid(string parameter)
    {
        if (Id == NodeId.None)
            throw new ArgumentException("The id of a member must not be 0.", parameter);
        if (Address is not { Length: > 0 and <= MaxAddressLength })
            throw new ArgumentException($"The address of {Id} needs 1 to {MaxAddressLength} characters.", parameter);
        if (!IsAddress(Address))
        {
            throw new ArgumentException(
                $"The address of {Id} is \"{Address}\"; must be host:port, with a port from 1 to 65535.", parameter);
        }
    }

    internal static bool IsAddress(string address) => address is { Length: > 0 and <= MaxAddressLength }
        && !address.Any(static letter => char.IsWhiteSpace(letter) || char.IsControl(letter))
        && Uri.TryCreate($"http://{address}", UriKind.Absolute, out var uri)
        && uri is { Port: > 0, UserInfo: "", PathAndQuery: "/", Fragment: "" }
        && !address.EndsWith(':');

    /// <summary>Without a port, a call would go to port 80.</summary>
    internal static bool IsAddressWithPort(string address) =>
        IsAddress(address) && address.LastIndexOf(':') > address.LastIndexOf(']');
}

/// <summary>Whether a member takes part in decisions.</summary>
public enum Suffrage : byte
{
    /// <summary>It votes in elections, and counts towards the majority for commits.</summary>
    Voter = 0,

    /// <summary>It receives the log and has no vote.</summary>
    Learner = 1,

    /// <summary>
    /// It is being removed by the current change. Until that is complete, it receives the log, and votes if it is in
    /// <see cref="Membership.Outgoing"/>. Set by the change itself, never by a caller.
    /// </summary>
    Leaving = 2,
}

/// <summary>
/// The identity of a node: a random number that is created together with its data directory. It does not depend on the
/// address. 0 means no node. Printed as 16 hex digits, or as "none".
/// </summary>
/// <param name="Value">Any number except 0.</param>
public readonly record struct NodeId(ulong Value) : IComparable<NodeId>
{
    /// <summary>No node.</summary>
    public static NodeId None => default;

    /// <inheritdoc/>
    public int CompareTo(NodeId other) => Value.CompareTo(other.Value);

    /// <inheritdoc/>
    public override string ToString() => Value == 0 ? "none" : Value.ToString("x16", CultureInfo.InvariantCulture);
}
