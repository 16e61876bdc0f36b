using System.Globalization;

namespace bench.Harness;

/// <summary>The processor time of a thread since its start. Only for Linux.</summary>
internal static class ThreadTime
{
    /// <summary>Linux keeps only so much of a name.</summary>
    private const int NameLength = 15;

    public static TimeSpan Of(int processId, string name)
    {
        var kept = name[..Math.Min(name.Length, NameLength)];
        var thread = Directory.EnumerateDirectories($"/proc/{processId}/task").First(folder => NameIn(folder) == kept);
        var nanoseconds = File.ReadAllText(Path.Combine(thread, "schedstat")).Split(' ')[0];
        return TimeSpan.FromTicks(long.Parse(nanoseconds, CultureInfo.InvariantCulture) / TimeSpan.NanosecondsPerTick);
    }

    private static string? NameIn(string folder)
    {
        try
        {
            return File.ReadAllText(Path.Combine(folder, "comm")).TrimEnd('\n');
        }
        catch (IOException)
        {
            return null; // the thread has ended
        }
    }
}
