using System.Runtime.CompilerServices;
using XCron.Daemon.State.Machine;

[assembly: XCron.Raft.Tests.ShortFailures]

// Classes run side by side, on more threads than there are processors, because tests of real processes mostly wait.
[assembly: Parallelizable(ParallelScope.Fixtures)]
[assembly: LevelOfParallelism(4)]

namespace XCron.Daemon.Tests;

internal static class AllTests
{
    /// <summary>Runs before any code of this assembly, also if a tool calls it.</summary>
    [ModuleInitializer]
    public static void CheckInvariants() => StateInvariants.AreChecked = true;
}
