using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace XCron.Daemon.Hosting;

/// <summary>
/// A native program unpacks its tables of types from 9 MB of its file before Main, and never reads those pages again.
/// This class unmaps them, so that they no longer count as the node's memory. Linux maps any page again if it is read.
/// </summary>
internal static partial class StartupPages
{
    private const string Mappings = "/proc/self/smaps";
    private const int DontNeed = 4; // MADV_DONTNEED

    public static void Release()
    {
        if (!OperatingSystem.IsLinux() || RuntimeFeature.IsDynamicCodeSupported || !File.Exists(Mappings))
            return;
        foreach (var (start, end) in FindUnchanged(File.ReadLines(Mappings), Environment.ProcessPath!).ToArray())
            _ = Advise(start, end - start, DontNeed);
    }

    /// <summary>
    /// The read-only parts of a file that are as on disk. The loader writes addresses into one such part before it
    /// protects it, and these would be lost.
    /// </summary>
    /// <param name="lines">In the format of proc_pid_smaps(5).</param>
    public static IEnumerable<(nuint Start, nuint End)> FindUnchanged(IEnumerable<string> lines, string file)
    {
        (nuint Start, nuint End)? candidate = null;
        foreach (var line in lines)
        {
            switch (line.Split(' ', 6, StringSplitOptions.RemoveEmptyEntries))
            {
                case [var range, var access, _, _, _, ..] fields when range.Split('-') is [var start, var end]:
                    candidate = access == "r--p" && fields[^1] == file ? (AddressOf(start), AddressOf(end)) : null;
                    break;
                case ["Anonymous:" or "Swap:", not "0", _]:
                    candidate = null;
                    break;

                // The last line of each mapping.
                case ["VmFlags:", ..] when candidate is { } unchanged:
                    yield return unchanged;
                    break;
            }
        }
    }

    private static nuint AddressOf(string hex) =>
        nuint.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nuint start, nuint length, int advice);
}
