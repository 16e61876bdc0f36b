using System.Diagnostics;
using System.Globalization;

namespace bench;

/// <summary>
/// Counts the instructions of the loops in the folder Counts. Unlike a time, a count shows a change of one percent,
/// also on a busy machine. The command fails if a count has risen above its recorded figure.
/// </summary>
internal static class CountsProfile
{
    private const string Folder = "artifacts/counts";
    private const string Counts = $"{Folder}/callgrind.out";
    private const string Recorded = "bench/Counts/counts.tsv";
    private const double MaxRise = 0.03;

    /// <param name="records">Whether the counts replace the recorded figures.</param>
    public static async Task<int> RunAsync(bool records)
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
        if (loops.ExitCode != 0)
            return loops.ExitCode;

        Count[] counts = [.. cases.Select(static (line, index) => CountOf(line.Split('\t'), ProfileOf(index)))];
        if (records)
        {
            var lines = counts.Select(static one => $"{one.Name}\t{one.Instructions}\t{one.Bytes}");
            await File.WriteAllLinesAsync(Recorded, lines.Prepend("for each task\tinstructions\tallocated bytes"));
        }

        return Compare(counts);
    }

    private static string ProfileOf(int index) => $"{Counts}.{2 * (index + 1)}";

    private static int Compare(Count[] counts)
    {
        var recorded = File.ReadLines(Recorded).Skip(1).Select(static line => line.Split('\t'))
            .ToDictionary(static row => row[0], static row => new Count(row[0], Number(row[1]), Number(row[2])));
        List<string> risen = [];
        Console.WriteLine($"{"for each task",-36}{"instructions",14}{"change",9}{"bytes",8}{"change",9}  profile");
        foreach (var (index, now) in counts.Index())
        {
            var before = recorded.GetValueOrDefault(now.Name)
                ?? throw new InvalidDataException($"{Recorded} lacks \"{now.Name}\". Run: counts --record");
            var instructions = ((double)now.Instructions / before.Instructions) - 1;
            var bytes = ((double)now.Bytes / before.Bytes) - 1;
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{now.Name,-36}{now.Instructions,14:N0}{instructions,9:P1}{now.Bytes,8:N0}{bytes,9:P1}  "
                + $"{ProfileOf(index)}"));
            if (Math.Max(instructions, bytes) > MaxRise)
                risen.Add(now.Name);
        }

        foreach (var name in risen)
            Console.WriteLine($"\"{name}\" costs over {MaxRise:P0} more than {Recorded} says.");
        return risen.Count == 0 ? 0 : 1;
    }

    /// <param name="fields">The name of a case, its tasks, and the bytes that it has allocated.</param>
    /// <param name="profile">The file with the counts between the two marks of the case.</param>
    private static Count CountOf(string[] fields, string profile)
    {
        var summary = File.ReadLines(profile)
            .First(static line => line.StartsWith("summary:", StringComparison.Ordinal));
        var tasks = Number(fields[1]);
        return new(fields[0], Number(summary.Split(' ')[1]) / tasks, Number(fields[2]) / tasks);
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>What a case costs for each task.</summary>
    private sealed record Count(string Name, long Instructions, long Bytes);
}
