using System.Runtime.InteropServices;
using bench.Counts;

// Sets a mark before and after each case, and prints its name, its tasks and the bytes that it has allocated.
foreach (var (name, tasks, prepare) in Cases.All)
{
    // The first time fills caches and pools.
    using var node = new OneThreadNode();
    prepare(node, Cases.BatchTasks)();
    var work = prepare(node, tasks);
    GC.Collect();
    var before = GC.GetTotalAllocatedBytes(precise: true);
    _ = Callgrind.SetMark();
    work();
    _ = Callgrind.SetMark();
    Console.WriteLine($"{name}\t{tasks}\t{GC.GetTotalAllocatedBytes(precise: true) - before}");
}

internal static partial class Callgrind
{
    /// <summary>callgrind is told to write its counts at this function, which .NET does not call.</summary>
    [LibraryImport("libc", EntryPoint = "getppid")]
    public static partial int SetMark();
}
