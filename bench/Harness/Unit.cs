namespace bench.Harness;

/// <summary>What a figure measures. More is better only for <see cref="PerSecond"/> and <see cref="Share"/>.</summary>
internal enum Unit
{
    Number,
    Microseconds,
    Milliseconds,
    Seconds,
    Bytes,
    Megabytes,
    PerSecond,
    Share,
}
