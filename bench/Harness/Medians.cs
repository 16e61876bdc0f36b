namespace bench.Harness;

internal static class Medians
{
    /// <summary>Of an even number of values, it is the higher one in the middle.</summary>
    public static T Median<T>(this IEnumerable<T> values)
    {
        T[] sorted = [.. values.Order()];
        return sorted[sorted.Length / 2];
    }
}
