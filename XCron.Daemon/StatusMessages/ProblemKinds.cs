using System.Collections.Frozen;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>Finds the declaration of a finding.</summary>
internal static class ProblemKinds
{
    public static FrozenDictionary<string, ProblemKind> All { get; } =
        ClusterProblems.All.Concat(TaskProblems.All).ToFrozenDictionary(static kind => kind.Name);

    public static bool Is(this Finding found, ProblemKind kind) => found.Kind == kind.Name;

    public static ProblemKind Of(Finding found) => All.GetValueOrDefault(found.Kind) ?? OfOtherRelease(found.Kind);

    /// <summary>Returns the part of a finding about the cluster that every team may see, or null for no part.</summary>
    public static Finding? ForTeams(this Finding found) => Of(found).ForTeams?.Invoke(found);

    /// <summary>
    /// A member or a stored incident can have a kind that this release lacks. The problem response_cut_off of 0.10
    /// only expired.
    /// </summary>
    private static ProblemKind OfOtherRelease(string name) => new(name, static (found, _) =>
        new(Wording.Same(found.Message ?? $"{found.Kind}: {found.Name} {found.Detail}".Trim()), Wording.None))
    {
        EndsQuietly = name == "response_cut_off",
    };
}
