using XCron.Daemon.Contract;
using MachineFigures = XCron.Daemon.Node.Diagnostics.MachineFigures;

namespace XCron.Daemon.Hosting;

/// <summary>Converts the machine's figures to and from the message. Unknown figures are 0 in the message.</summary>
internal static class MachineReports
{
    public static Proto.Cluster.MachineFigures Of(MachineFigures figures) => new()
    {
        CpuShare = figures.CpuShare ?? 0,
        MemoryTotalBytes = figures.MemoryTotalBytes ?? 0,
        MemoryAvailableBytes = figures.MemoryAvailableBytes ?? 0,
        DiskTotalBytes = figures.DiskTotalBytes ?? 0,
        DiskFreeBytes = figures.DiskFreeBytes ?? 0,
        Load1M = figures.Load1M ?? 0,
        ProcessResidentBytes = figures.ProcessResidentBytes ?? 0,
    };

    public static MachineResponse ResponseOf(Proto.Cluster.MachineFigures machine) => new()
    {
        Cpu = machine.CpuShare,
        MemoryTotal = machine.MemoryTotalBytes,
        MemoryAvailable = machine.MemoryAvailableBytes,
        DiskTotal = machine.DiskTotalBytes,
        DiskFree = machine.DiskFreeBytes,
        Load = machine.Load1M,
        ProcessMemory = machine.ProcessResidentBytes,
    };
}
