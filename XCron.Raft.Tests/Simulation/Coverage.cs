using System.Globalization;

namespace XCron.Raft.Tests.Simulation;

/// <summary>How often each rare event was reached.</summary>
internal sealed class Coverage
{
    private static readonly RareEvent[] Known = Enum.GetValues<RareEvent>();

    private readonly long[] _counts = new long[Known.Length];

    public long this[RareEvent reached] => _counts[(int)reached];

    public IEnumerable<RareEvent> Missing => Known.Where(rare => this[rare] == 0);

    public void Reached(RareEvent rare) => _counts[(int)rare]++;

    public void Add(Coverage other)
    {
        for (var i = 0; i < _counts.Length; i++)
            _counts[i] += other._counts[i];
    }

    /// <summary>Each with its count, and in the end how many were reached.</summary>
    public IEnumerable<string> Report()
    {
        foreach (var rare in Known)
            yield return string.Create(CultureInfo.InvariantCulture, $"{this[rare],10}  {rare}");

        string[] missing = [.. Missing.Select(static rare => rare.ToString())];
        yield return $"covered {Known.Length - missing.Length} of {Known.Length}"
            + (missing.Length == 0 ? "" : "; missing: " + string.Join(", ", missing));
    }
}
