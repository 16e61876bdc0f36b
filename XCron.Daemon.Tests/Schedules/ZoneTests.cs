using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Schedules;

internal sealed class ZoneTests
{
    [TestCase("Australia/Melbourne", "*/30 * * * *", "0,30 0-23 * * *", ExpectedResult = false)]
    [TestCase("America/New_York", "0 */2 * * *", "0 0-22/2 * * *", ExpectedResult = false)]
    [TestCase("Australia/Melbourne", "*/30 9-17 * * *", "0,30 9-17 * * *", ExpectedResult = true)]
    [TestCase("Asia/Shanghai", "*/30 * * * *", "0,30 0-23 * * *", ExpectedResult = true)]
    public bool Two_lines_are_described_alike_only_if_they_run_alike(string zone, string one, string other)
    {
        return Enum.GetValues<Language>().Any(language => WordsOf(one, language) == WordsOf(other, language));

        string WordsOf(string format, Language language) =>
            ((ScheduleParse.Parsed)ScheduleParser.Parse(format, zone, 0)).Schedule.Describe(language);
    }

    private const string MachineZones = "/usr/share/zoneinfo";
    private const long July2027 = 1_814_400_000;

    /// <summary>Rules with odd times of day, summer in the south, negative summer time, and half hours.</summary>
    private static readonly string[] Difficult =
    [
        "Asia/Jerusalem", "America/Santiago", "Africa/Cairo", "America/Nuuk", "Asia/Gaza", "Europe/Dublin",
        "Africa/Casablanca", "Australia/Lord_Howe", "Pacific/Chatham", "Antarctica/Troll", "Pacific/Apia",
        "Africa/Monrovia", "America/New_York", "Asia/Shanghai",
    ];

    private DirectoryInfo _directory = null!;

    [SetUp]
    public void MakeDirectory() => _directory = Directory.CreateTempSubdirectory("xcron-zones-");

    [TearDown]
    public void DeleteDirectory() => _directory.Delete(recursive: true);

    /// <summary>Returns a TZif file that has only a rule.</summary>
    public static byte[] FileOf(string rule)
    {
        byte[] block = [.. "TZif2"u8, .. new byte[31], 0, 0, 0, 1, 0, 0, 0, 1, .. new byte[7]];
        return [.. block, .. block, .. Encoding.ASCII.GetBytes($"\n{rule}\n")];
    }

    [Test]
    [NUnit.Framework.Category("Slow")]
    public async Task Clocks_change_when_zdump_says([Values("slim", "fat")] string form)
    {
        var source = Path.Combine(MachineZones, "tzdata.zi");
        if (!File.Exists(source))
            Assert.Ignore($"{source} is missing");
        await RunAsync("zic", "-b", form, "-d", _directory.FullName, source);

        foreach (var name in Difficult)
        {
            var dump = await RunAsync("zdump", "-V", "-c", "1971,2101", Path.Combine(_directory.FullName, name));

            var zone = Zone.Open(name, _directory.FullName)!;
            Assert.That(ChangesOf(zone, 1971, 2101), Is.EqualTo(ChangesIn(dump)), name);
        }
    }

    [TestCase("Asia/Jerusalem", "2040-03-23 00:00:00 10800", "2040-10-27 23:00:00 7200")]
    [TestCase("America/Nuuk", "2040-03-25 01:00:00 -3600", "2040-10-28 01:00:00 -7200")]
    [TestCase("America/Godthab", "2040-03-25 01:00:00 -3600", "2040-10-28 01:00:00 -7200")]
    public void Without_files_the_built_in_rules_apply(string name, string first, string second) =>
        Assert.That(ChangesOf(Zone.Open(name, _directory.FullName)!, 2040, 2041), Is.EqualTo([first, second]));

    [TestCase("AAA3BBB,J60/0,J300", "2028-03-01 03:00:00 -7200", "2028-10-27 04:00:00 -10800")]
    [TestCase("AAA3BBB,59/0,299", "2028-02-29 03:00:00 -7200", "2028-10-26 04:00:00 -10800")]
    [TestCase("<+01>-1<+03>-3,M2.5.2/-25:30,M12.5.0/26", "2028-02-27 21:30:00 10800", "2028-12-31 23:00:00 3600")]
    [TestCase("EST5EDT,0/0,J365/25")]
    public void Every_form_of_rule_is_read(string rule, params string[] changes)
    {
        Write("Test", FileOf(rule));

        Assert.That(ChangesOf(Zone.Open("Test", _directory.FullName)!, 2028, 2029), Is.EqualTo(changes));
    }

    [Test]
    public void An_old_name_has_the_machines_rules_of_the_current_name()
    {
        Write("Asia/Kolkata", FileOf("AAA-3"));

        var zone = Zone.Open("Asia/Calcutta", _directory.FullName)!;

        Assert.That((zone.Timezone, zone.Clock.At(July2027).Offset), Is.EqualTo(("Asia/Calcutta", 3 * 3600)));
    }

    [Test]
    public void UTC_and_fixed_offsets_ignore_their_files()
    {
        var names = BuiltInZones.Names.Where(name => BuiltInZones.CurrentName(name) is ['E', 't', 'c', '/', ..]);
        foreach (var name in names.Append("UTC"))
        {
            Write(name, FileOf("IST-5:30"));

            var zone = Zone.Open(name, _directory.FullName)!;

            Assert.That(
                (zone.Timezone, zone.Reload(), zone.Clock.At(July2027).Offset),
                Is.EqualTo((name, false, BuiltInZones.ClockOf(name).At(July2027).Offset)));
        }
    }

    [Test]
    public void A_machine_has_the_zone_that_is_mounted_over_UTC(
        [Values("Asia/Shanghai", "Asia/Tokyo", "Europe/London", "America/New_York", "Etc/UTC")] string name)
    {
        var source = Path.Combine(MachineZones, name);
        if (!File.Exists(source))
            Assert.Ignore($"{source} is missing");
        Write("Etc/UTC", File.ReadAllBytes(source));

        Assert.That(Zone.Open("Etc/UTC", _directory.FullName)!.NameOnMachine(), Is.EqualTo(name));
    }

    [Test]
    public void A_schedule_follows_a_new_file_but_not_a_damaged_one()
    {
        var zone = Zone.Open("Asia/Tokyo", _directory.FullName)!;
        var fields = CrontabLine.Read(["0", "12", "*", "*", "*"], Dialect.Cron, out _)!.Fields;
        var schedule = new CrontabSchedule(new([fields]), zone);
        Assert.That(schedule.Next("2027-07-01", 1), Is.EqualTo(["2027-07-01 03:00:00"]));

        Write("Asia/Tokyo", FileOf("JST-10"));
        Assert.That((zone.Reload(), zone.Reload()), Is.EqualTo((true, false)));
        Write("Asia/Tokyo", FileOf("JST-11")[..^1]);
        Assert.That(zone.Reload(), Is.False);

        Assert.That(schedule.Next("2027-07-01", 1), Is.EqualTo(["2027-07-01 02:00:00"]));
    }

    [Test]
    public void A_damaged_file_is_refused_or_gives_possible_offsets()
    {
        var path = Path.Combine(MachineZones, "Asia/Jerusalem");
        var whole = File.Exists(path) ? File.ReadAllBytes(path) : FileOf("IST-2IDT,M3.4.4/26,M10.5.0");
        var random = new Random(1);
        for (var i = 0; i < 3000; i++)
        {
            var file = (byte[])whole.Clone();
            if (i % 2 == 0)
                file[random.Next(file.Length)] = (byte)random.Next(256);
            else
                file[^random.Next(1, 28)] = (byte)random.Next('+', ':' + 1);
            var offset = ZoneFile.Read(file)?.OffsetAt(random.NextInt64(4_000_000_000));

            Assert.That(ZoneFile.Read(whole.AsSpan(0, random.Next(whole.Length))), Is.Null);
            Assert.That(ZoneClock.IsOffset(offset ?? 0));
        }
    }

    private static List<string> ChangesOf(Zone zone, int firstYear, int endYear)
    {
        List<string> changes = [];
        var end = Crontab.Ms($"{endYear}-01-01") / 1000;
        for (var segment = zone.Clock.At(Crontab.Ms($"{firstYear}-01-01") / 1000); segment.End < end;)
        {
            var next = zone.Clock.At(segment.End);
            if (next.Offset != segment.Offset)
                changes.Add($"{Crontab.Show(next.Start * 1000)} {next.Offset}");
            segment = next;
        }

        return changes;
    }

    /// <summary>zdump prints the second before each change, and the second of the change.</summary>
    private static List<string> ChangesIn(string dump) =>
    [
        .. from pair in dump.Split('\n', StringSplitOptions.RemoveEmptyEntries).Chunk(2)
        let before = pair[0].Split('=')[^1]
        let after = pair[1].Split('=')[^1]
        where before != after
        let words = pair[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)
        let time = DateTime.ParseExact(
            string.Join(' ', words[2..6]), "MMM d HH:mm:ss yyyy", CultureInfo.InvariantCulture)
        select $"{time:yyyy-MM-dd HH:mm:ss} {after}",
    ];

    private static async Task<string> RunAsync(string program, params string[] arguments)
    {
        try
        {
            using var process = Process.Start(
                new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
            var output = await process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync();
            Assert.That(process.ExitCode, Is.Zero, program);
            return output;
        }
        catch (Win32Exception)
        {
            throw new IgnoreException($"{program} is not installed");
        }
    }

    private void Write(string name, byte[] file)
    {
        var path = Path.Combine(_directory.FullName, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, file);
    }
}
