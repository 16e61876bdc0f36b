using System.Diagnostics.CodeAnalysis;
using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The filters that listRuns, listHistory and runFailed share. A filter with its default value selects all.
/// </summary>
[SuppressMessage("Performance", "CA1852", Justification = "Its subtypes are in other layers.")]
internal record RunSelector
{
    public TaskType? Type { get; init; }

    /// <summary>Selects the tasks of one group, as <see cref="Contract.Family"/> forms it.</summary>
    public string? Family { get; init; }

    /// <summary>Selects the tasks that fit a <see cref="NamePattern"/>.</summary>
    public string? Match { get; init; }

    public string? Queue { get; init; }

    public string NamePrefix { get; init; } = "";

    public string UrlPrefix { get; init; } = "";

    /// <summary>
    /// A part of the title or the name, or of the URL if the task has no name. The case does not matter. A * stands for
    /// any text, so a family finds its tasks.
    /// </summary>
    public string Part { get; init; } = "";

    /// <summary>The first scheduled time that is selected.</summary>
    public long SinceMs { get; init; }

    /// <summary>Only scheduled times before this time are selected.</summary>
    public long UntilMs { get; init; } = long.MaxValue;

    public long EndedSinceMs { get; init; }

    /// <summary>A family or a pattern selects periodic tasks only if the type asks for them.</summary>
    public TaskType? SelectedType => (Family ?? Match) is null ? Type : Type ?? TaskType.OneShot;

    /// <summary>No run that matches has ended earlier.</summary>
    public long BeginMs => Math.Max(SinceMs, EndedSinceMs);

    public bool MatchesTask(TaskType type, string name, string url, string queue, string? title) =>
        (SelectedType is null || SelectedType == type)
        && (Queue is null || Queue == queue)
        && name.StartsWith(NamePrefix, StringComparison.Ordinal)
        && HasUrlPrefix(url)
        && (HasPart(name.Length > 0 ? name : url) || HasPart(title))
        && (Match is null || NamePattern.Matches(Match, name, url))
        && (Family is null || Contract.Family.Of(name, url) == Family);

    /// <summary>Whether the text has the words between the stars of <see cref="Part"/>, in their order.</summary>
    public bool HasPart(ReadOnlySpan<char> text)
    {
        foreach (var range in Part.AsSpan().Split('*'))
        {
            var word = Part.AsSpan(range);
            var index = text.IndexOf(word, StringComparison.OrdinalIgnoreCase);
            if (index < 0)
                return false;
            text = text[(index + word.Length)..];
        }

        return true;
    }

    /// <summary>Whether one of the scheduled times from the first to the last is within since and until.</summary>
    public bool Covers(long firstMs, long lastMs) => lastMs >= SinceMs && firstMs < UntilMs;

    /// <summary>"http://shop/" selects "http://shop" too, and neither "http://shop2" nor its other ports.</summary>
    private bool HasUrlPrefix(string url) =>
        url.StartsWith(UrlPrefix, StringComparison.Ordinal) || (url.Length > 0 && $"{url}/" == UrlPrefix);
}
