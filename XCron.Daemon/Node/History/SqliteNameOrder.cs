using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.History;

/// <summary>
/// The index of a sealed file for searches by type and by prefix. It is a table with only the numbers of the rows,
/// sorted by <see cref="Key"/>, so its rowid is the <i>rank</i> of a row. An index of SQLite would repeat each name.
/// </summary>
internal static class SqliteNameOrder
{
    public const string Schema = $"CREATE TABLE IF NOT EXISTS name_order AS SELECT n FROM rows ORDER BY {Key};";

    /// <summary>If more rows match, a scan from the newest row fills a page sooner than they are sorted.</summary>
    private const int MaxSortedRows = 5000;

    /// <summary>The keys are cut, because they are sorted in memory.</summary>
    private const string KeyCharacters = "64";

    /// <summary>It is 1 for a one-time task and otherwise 0, followed by the name, or else by the URL.</summary>
    private const string Key = $"(type IS 2) || substr(coalesce(name, url, ''), 1, {KeyCharacters})";

    /// <summary>
    /// A condition that selects at least the rows of this type whose name, or else URL, has the prefix. Null if a scan
    /// is better, or if the file has no such index: it is not sealed, or 0.10 or an earlier release has sealed it.
    /// </summary>
    public static string? FindCondition(SqliteDatabase database, int rows, TaskType? type, string prefix)
    {
        if (type is null && prefix.Length == 0)
            return null;
        if (database.ReadNumbers("SELECT 1 FROM sqlite_master WHERE name = 'name_order'") is [])
            return null;

        string[] kinds = type switch { null => ["0", "1"], TaskType.OneShot => ["1"], _ => ["0"] };
        var ranges = Array.ConvertAll(kinds, kind =>
            (After: CountBefore(database, rows, kind, prefix, end: ""),
                Until: CountBefore(database, rows, kind, prefix, end: "\U0010FFFF")));
        if (ranges.Sum(static range => range.Until - range.After) > MaxSortedRows)
            return null;
        var selects = ranges.Select(static range =>
            $"SELECT n FROM name_order WHERE rowid > {range.After} AND rowid <= {range.Until}");
        return $"n IN ({string.Join(" UNION ALL ", selects)})";
    }

    /// <summary>A binary search for how many rows have a smaller key than the three texts together.</summary>
    private static long CountBefore(SqliteDatabase database, int rows, string kind, string prefix, string end)
    {
        const string IsBefore = $"SELECT {Key} < ? || substr(?, 1, {KeyCharacters}) || ? "
            + "FROM name_order JOIN rows USING (n) WHERE name_order.rowid = ?";
        long first = 1;
        long last = rows;
        while (first <= last)
        {
            var middle = first + ((last - first) / 2);
            if (database.ReadNumbers(IsBefore, kind, prefix, end, middle) is not [var isBefore])
                throw database.Damage("a row is missing");
            if (isBefore == 1)
                first = middle + 1;
            else
                last = middle - 1;
        }

        return last;
    }
}
