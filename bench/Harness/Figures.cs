using System.Globalization;

namespace bench.Harness;

/// <summary>
/// Hands the main results of a benchmark to the command compare. That command names a file in a variable, and reads it
/// when the benchmark has ended. Without the variable, nothing is written.
/// </summary>
internal static class Figures
{
    public const string FileVariable = "BENCH_FIGURES";

    /// <param name="name">Unique within the benchmark, and the same for each build.</param>
    public static void Note(string name, double value, Unit unit)
    {
        if (Environment.GetEnvironmentVariable(FileVariable) is { } file)
            File.AppendAllText(file, FormattableString.Invariant($"{name}\t{unit}\t{value:R}\n"));
    }

    /// <summary>Notes the 99th percentile of sorted times.</summary>
    public static void NoteLateness(string name, long[] sortedMs) =>
        Note($"{name}, 99 %", sortedMs[sortedMs.Length * 99L / 100], Unit.Milliseconds);

    public static IEnumerable<(string Name, Unit Unit, double Value)> Read(string file) =>
        from line in File.ReadLines(file)
        let fields = line.Split('\t')
        select (fields[0], Enum.Parse<Unit>(fields[1]), double.Parse(fields[2], CultureInfo.InvariantCulture));
}
