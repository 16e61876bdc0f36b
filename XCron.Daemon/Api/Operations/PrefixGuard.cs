using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// Limits an API key to the names that begin with its prefix. Such a key gets its own instances of the operations, on a
/// view of the state in which other tasks do not exist. So an operation cannot forget the prefix. This class checks the
/// names that the key writes, on the node that gets the request and before anything is proposed. Thread-safe.
/// </summary>
internal sealed class PrefixGuard(NamePrefix prefix)
{
    public NamePrefix Prefix => prefix;

    /// <summary>The error for everything that cannot be limited to a prefix.</summary>
    public ApiError WholeCluster { get; } = new(ApiCode.NotAllowed, NodeRefusals.WholeCluster(prefix));

    /// <summary>The error if an apply would create a calendar. All teams share the calendars.</summary>
    public ApiError NewCalendar => new(ApiCode.NotAllowed, NodeRefusals.SharedCalendar(Prefix));

    /// <summary>The warning for a calendar in an apply that differs from the stored one.</summary>
    public Wording OtherCalendar => ApplyRefusals.OtherCalendar(Prefix);

    /// <summary>Returns the error if the key cannot give this name to something, or null.</summary>
    /// <param name="field">The field of the request.</param>
    /// <param name="name">Its value, or empty if it is missing.</param>
    public ApiError? RefuseName(string field, string name) => Prefix.Covers(name) ? null : new ApiError(
        ApiCode.NotAllowed,
        NodeRefusals.OutsidePrefix(field, name.Length == 0 ? "missing" : Shown.Text(name), Prefix));

    /// <summary>
    /// Returns the error if the key cannot store this definition, or null. For this key, a queue or a task outside the
    /// prefix does not exist. But a task can keep the set, queue, predecessor and needs that a key with more rights
    /// gave it.
    /// </summary>
    /// <param name="before">The definition that it replaces, or empty.</param>
    public ApiError? RefuseTask(EncodedDefinition definition, EncodedDefinition before = default)
    {
        if (RefuseName("name", definition.Name) is { } error)
            return error;
        if (IsNewAndOutside(definition.Set, before.Set))
            return RefuseName("set", Encoding.UTF8.GetString(definition.Set));
        if (IsNewAndOutside(definition.Queue, before.Queue))
            return StateErrors.ErrorWithoutState(ResultCode.NoSuchQueue, definition);
        foreach (var need in definition.Needs)
        {
            if (!Prefix.Covers(need) && !before.Needs.Contains(need))
                return OrderFaults.ErrorOf(new(OrderFaultKind.Missing, Task: "", Other: need), guard: null);
        }

        var hasNewPredecessorOutside = definition.After is { } after && !Prefix.Covers(after.Name)
            && after.Name != before.After?.Name;
        return hasNewPredecessorOutside ? StateErrors.ErrorWithoutState(ResultCode.NoPredecessor, definition) : null;
    }

    private bool IsNewAndOutside(ReadOnlySpan<byte> name, ReadOnlySpan<byte> before) =>
        !name.IsEmpty && !Prefix.Covers(name) && !name.SequenceEqual(before);
}
