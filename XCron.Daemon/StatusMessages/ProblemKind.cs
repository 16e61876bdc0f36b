using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// All that xcron knows about one kind of problem or notice, except how to find it. <see cref="ClusterProblems"/> and
/// <see cref="TaskProblems"/> declare the kinds.
/// </summary>
/// <param name="Name">Scripts use it, so it never changes.</param>
/// <param name="Words">
/// The title, the details and the next step. The zone is for times that belong to no task. A title is short, so that
/// the summary of an alert can use it.
/// </param>
internal sealed record ProblemKind(string Name, Func<Finding, Zone, Message> Words)
{
    /// <summary>The title of the all-clear. Null for "This has ended: " and the title of the problem.</summary>
    public Func<Finding, Wording>? EndTitle { get; init; }

    /// <summary>The numbers of a finding as a phrase, or null if it has none. In English, that is its detail.</summary>
    public Func<Finding, Wording?>? Figures { get; init; }

    /// <summary>Whether its explanation says what must happen before its command, or why that may do harm.</summary>
    public Func<Finding, bool>? IsAllCaution { get; init; }

    /// <summary>The path in the console at which a person goes on. Null for the page of its first task.</summary>
    public Func<Finding, string?>? Page { get; init; }

    /// <summary>
    /// What tells two problems of this kind apart. It must stay the same while a problem lasts, and in every release.
    /// Null if there can be only one.
    /// </summary>
    public Func<Finding, string?> Subject { get; init; } = static found => found.Name ?? "";

    /// <summary>The problems that can cause it. It then follows its cause in status, and begins no alert.</summary>
    public IReadOnlyList<Cause> Causes { get; init; } = [];

    /// <summary>Whether the earlier one of two problems of this kind stands for both.</summary>
    public Func<Finding, Finding, bool>? StandsFor { get; init; }

    /// <summary>For a finding about the cluster: the part that every team may see. Null for no part.</summary>
    public Func<Finding, Finding>? ForTeams { get; init; }

    public Reporter Reporter { get; init; }

    /// <summary>The kind that its alert has, if that is another one.</summary>
    public string AlertName { get => field ?? Name; init; }

    /// <summary>How long a problem must last for an alert. A node that takes over waits again.</summary>
    public TimeSpan BeginsAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long it must be gone for the all-clear.</summary>
    public TimeSpan EndsAfter { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Whether it simply expires. Its end says nothing about the work, so it has no all-clear.</summary>
    public bool EndsQuietly { get; init; }

    /// <summary>Whether it is over when it is reported. It is then no open problem, and gets no reminders.</summary>
    public bool IsPast { get; init; }

    /// <summary>Whether its count is a number of runs, which a webhook gets too.</summary>
    public bool CountsRuns { get; init; }

    /// <summary>Whether a person must act on it, whatever causes it.</summary>
    public bool AlertsDespiteCause { get; init; }

    /// <summary>Whether a finding needs no alert, because the open alert in the second argument tells of it.</summary>
    public Func<Finding, Finding, bool>? IsCoveredBy { get; init; }

    /// <summary>
    /// Whether a finding needs another alert, although the one in the second argument has reported it. That one has
    /// the lowest count since then. A count that has grown tenfold always needs a notification.
    /// </summary>
    public Func<Finding, Finding, bool>? NeedsNotification { get; init; }

    /// <summary>
    /// For what only members can say about themselves: whether nobody can tell if it has ended, while the members at
    /// these addresses are silent. For example, a frozen node still has its expired certificate.
    /// </summary>
    public Func<Finding, IReadOnlySet<string?>, bool>? MayHide { get; init; }

    public Finding About(string? name = null, string? detail = null) =>
        new() { Kind = Name, Name = name, Detail = detail };

    /// <summary>One finding for all these tasks, or none if there are none.</summary>
    public Finding[] About(FoundTask[] tasks, bool hasMore = false) =>
        tasks.Length == 0 ? [] : [About() with { Count = tasks.Length, More = hasMore, Tasks = tasks }];
}

/// <param name="When">Whether a problem of that kind, in the first argument, causes the one in the second.</param>
internal sealed record Cause(ProblemKind Kind, Func<Finding, Finding, bool> When);

/// <summary>Who stores a problem as an incident.</summary>
internal enum Reporter
{
    /// <summary>The one node that watches the cluster. For a team's address, the node that sends to it.</summary>
    Watcher,

    /// <summary>The node that has the problem. It does so even while its state is stale.</summary>
    ItsNode,

    /// <summary>The watcher. It cannot know how often it was silent itself, so all other nodes report on it.</summary>
    OtherNodes,
}
