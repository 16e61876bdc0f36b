using XCron.Daemon.State;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>An address to which alerts go, as the calls that list and test such addresses see it.</summary>
/// <param name="Name">The address without secrets.</param>
/// <param name="Hash">Identifies the address in the state.</param>
/// <param name="Prefix">The names of the tasks that the address is limited to, or null.</param>
/// <param name="Test">Sends a test message. Its result is null if there were too many tests.</param>
internal sealed record AlertDestination(
    string Name, ulong Hash, NamePrefix? Prefix, Func<CancellationToken, Task<CallbackTest?>> Test);
