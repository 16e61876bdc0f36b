using System.Globalization;

namespace bench.Harness;

/// <summary>What Linux knows of a running process.</summary>
internal sealed class ProcessFigures(int processId)
{
    public double ResidentMegabytes() => Megabytes("VmRSS:");

    /// <summary>The part of the resident memory that is no page of a file, such as the program itself.</summary>
    public double PrivateMegabytes() => Megabytes("RssAnon:") + Megabytes("RssShmem:");

    public double PeakMegabytes() => Megabytes("VmHWM:");

    /// <summary>Returns the processor time since the start. It does not depend on how busy the machine is.</summary>
    public double ProcessorSeconds()
    {
        const int TicksPerSecond = 100; // USER_HZ
        const int UserColumn = 11;
        var stat = File.ReadAllText($"/proc/{processId}/stat");
        var columns = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        var ticks = long.Parse(columns[UserColumn], CultureInfo.InvariantCulture)
            + long.Parse(columns[UserColumn + 1], CultureInfo.InvariantCulture);
        return (double)ticks / TicksPerSecond;
    }

    private double Megabytes(string label)
    {
        const double BytesPerUnit = 1024; // The line is in kB.
        const double BytesPerMegabyte = 1e6;
        var line = File.ReadLines($"/proc/{processId}/status")
            .First(line => line.StartsWith(label, StringComparison.Ordinal));
        var kilobytes = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2];
        return double.Parse(kilobytes, CultureInfo.InvariantCulture) * BytesPerUnit / BytesPerMegabyte;
    }
}
