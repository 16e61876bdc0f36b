using XCron.Daemon.Hosting;

namespace XCron.Daemon.Tests.Hosting;

internal sealed class StartupPagesTests
{
    [Test]
    public void Only_read_only_parts_of_the_program_that_are_as_on_disk_are_released()
    {
        const string Program = "/opt/my tools/xcron";
        string[] lines =
        [
            .. Mapping("1000-2000", "r--p", Program),
            .. Mapping("2000-3000", "r-xp", Program),
            .. Mapping("3000-4000", "r--p", Program, anonymousKb: 4),
            .. Mapping("4000-5000", "r--p", Program, swappedKb: 4),
            .. Mapping("5000-6000", "rw-p", Program),
            .. Mapping("6000-7000", "r--p", "/usr/lib/libc.so.6"),
            .. Mapping("7000-8000", "r--p", Program),
            .. Mapping("8000-9000", "r--p", file: ""),
        ];

        var found = StartupPages.FindUnchanged(lines, Program).Select(static one => $"{one.Start:x}-{one.End:x}");

        Assert.That(found, Is.EqualTo(["1000-2000", "7000-8000"]));
    }

    private static string[] Mapping(string range, string access, string file, int anonymousKb = 0, int swappedKb = 0) =>
    [
        $"{range} {access} 00000000 fe:00 1234                       {file}",
        "Rss:                   4 kB",
        $"Anonymous:             {anonymousKb} kB",
        $"Swap:                  {swappedKb} kB",
        "VmFlags: rd mr mw me sd ",
    ];
}
