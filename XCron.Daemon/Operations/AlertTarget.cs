namespace XCron.Daemon.Operations;

/// <summary>Where alerts go.</summary>
/// <param name="Name">The address without secrets.</param>
/// <param name="Hash">Identifies the address in the state.</param>
internal sealed record AlertTarget(string Name, ulong Hash);
