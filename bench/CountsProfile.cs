using System.Diagnostics;
using System.Globalization;

namespace bench;

/// <summary>
/// Counts the instructions of the loops in the folder Counts. Unlike a time, a count shows a change of one percent,
/// also on a busy machine.
/// </summary>
internal static class CountsProfile
{
    private const string Folder = "artifacts/counts";
    private const string Counts = $"{Folder}/callgrind.out";

    public static async Task<int> RunAsync()
    {
        if (!Directory.Exists("bench/Counts"))
        {
            await Console.Error.WriteLineAsync("Run this command in the root of the repository.");
            return 2;
        }

        using var build = Process.Start(
            "dotnet",
            [
                "publish", "bench/Counts", "--use-current-runtime", "-p:PublishAot=true",
                "--verbosity", "quiet", "--output", Folder,
            ]);
        await build.WaitForExitAsync();
        if (build.ExitCode != 0)
            return build.ExitCode;

        string[] arguments =
            ["--quiet", "--tool=callgrind", "--dump-before=getppid", $"--callgrind-out-file={Counts}"];
        var start = new ProcessStartInfo("valgrind", [.. arguments, $"{Folder}/XCron.Counts"])
        {
            RedirectStandardOutput = true,

            // Valgrind cannot reserve the usual 256 GB. The collector runs after the same 16 MB on each machine.
            Environment = { ["DOTNET_GCHeapHardLimit"] = "80000000", ["DOTNET_GCgen0size"] = "1000000" },
        };
        using var loops = Process.Start(start)!;
        var cases = (await loops.StandardOutput.ReadToEndAsync()).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        await loops.WaitForExitAsync();
        Console.WriteLine($"{"for each task",-36}{"instructions",14}{"bytes",8}  profile");
        foreach (var (index, line) in cases.Index())
            Print(line.Split('\t'), profile: $"{Counts}.{2 * (index + 1)}");
        return loops.ExitCode;
    }

    /// <param name="fields">The name of a case, its tasks, and the bytes that it has allocated.</param>
    /// <param name="profile">The file with the counts between the two marks of the case.</param>
    private static void Print(string[] fields, string profile)
    {
        var summary = File.ReadLines(profile)
            .First(static line => line.StartsWith("summary:", StringComparison.Ordinal));
        var (tasks, bytes, instructions) = (Number(fields[1]), Number(fields[2]), Number(summary.Split(' ')[1]));
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{fields[0],-36}{instructions / tasks,14:N0}{bytes / tasks,8:N0}  {profile}"));

        static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
    }
}
