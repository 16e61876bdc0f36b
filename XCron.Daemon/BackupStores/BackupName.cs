using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Raft;

namespace XCron.Daemon.BackupStores;

/// <summary>The name of an automatic backup: xcron-CLUSTER-NODE-NUMBER-TIME.jsonl.gz.</summary>
/// <param name="Prefix">xcron-CLUSTER-NODE-, which all names of one node in one cluster begin with.</param>
/// <param name="Number">Counts the node's backups. It gives their order, because clocks can be wrong.</param>
/// <param name="Time">The moment of the backup. The name has whole seconds.</param>
internal sealed partial record BackupName(string Prefix, long Number, DateTimeOffset Time)
{
    public const string Beginning = "xcron-";

    private const string TimeAndEnding = "yyyyMMdd'T'HHmmss'Z.jsonl.gz'";
    private const int ClusterDigits = 8;

    /// <summary>The beginning of the cluster's id.</summary>
    public string Cluster => Prefix.Split('-')[1];

    public static string ShortIdOf(Guid cluster) => cluster.ToString("N")[..ClusterDigits];

    public static string PrefixOf(Guid cluster, NodeId node) => $"{Beginning}{ShortIdOf(cluster)}-{node}-";

    /// <summary>Null unless a node of any cluster has made the name.</summary>
    public static BackupName? Parse(string text) =>
        AnyName().IsMatch(text) && text.Split('-') is [_, { Length: ClusterDigits } cluster, var node, _, _]
            ? Parse($"{Beginning}{cluster}-{node}-", text)
            : null;

    /// <summary>Null unless a node with this prefix has made the name.</summary>
    public static BackupName? Parse(string prefix, string text)
    {
        if (!text.StartsWith(prefix, StringComparison.Ordinal))
            return null;
        if (text[prefix.Length..].Split('-') is not [var digits, var rest])
            return null;
        if (!long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return null;
        if (!DateTimeOffset.TryParseExact(
            rest, TimeAndEnding, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time))
            return null;

        var name = new BackupName(prefix, number, time);
        return name.ToString() == text ? name : null;
    }

    /// <summary>The numbers say which backup of a node is its newest. Between nodes, only the times can.</summary>
    public static BackupName NewestOf(IEnumerable<BackupName> names) => names
        .GroupBy(static name => name.Prefix, static (_, ofNode) => ofNode.MaxBy(static one => (one.Number, one.Time))!)
        .MaxBy(static name => name.Time)!;

    /// <summary>Removes the names of backups, so that an error that repeats is not reported as a new error.</summary>
    public static string WithoutNames(string error) => AnyName().Replace(error, "…");

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{Prefix}{Number:00000000}-{Time.UtcDateTime.ToString(TimeAndEnding, CultureInfo.InvariantCulture)}");

    [GeneratedRegex(@"\.?xcron-[0-9a-f]+-[0-9a-f]+-[0-9]+-[0-9T]+Z\.jsonl\.gz(\.partial)?")]
    private static partial Regex AnyName();
}
