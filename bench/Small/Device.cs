using System.Diagnostics;
using System.Globalization;

namespace bench.Small;

/// <summary>The block device that has the temporary directory.</summary>
internal static class Device
{
    /// <summary>
    /// Returns what all programs have written to it since the machine started, with the file system's own writes. It
    /// first flushes the page cache. /proc/PID/io would count whole cached pages, which can be far larger.
    /// </summary>
    public static long WrittenBytes()
    {
        const int SectorsColumn = 6;
        const int SectorBytes = 512;
        OutputOf("sync");
        var number = OutputOf("stat", "--format=%Hd:%Ld", Path.GetTempPath());
        var counters = File.ReadAllText($"/sys/dev/block/{number}/stat");
        var columns = counters.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return SectorBytes * long.Parse(columns[SectorsColumn], CultureInfo.InvariantCulture);
    }

    private static string OutputOf(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        return process.StandardOutput.ReadToEnd().Trim();
    }
}
