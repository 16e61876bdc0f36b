using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Tests.Simulation.AlertDays;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// <c>alert-days --seeds 200</c> judges the alerts of random days. <c>--story</c> prints what happened. <c>--alerts
/// FILE</c> writes the alerts, and <c>--compare FILE</c> lists those of such a file that are now gone or late.
/// <c>--with FILE</c> compares with a second file, and runs no day.
/// </summary>
internal sealed class AlertDaysCommand
{
    public const string Usage =
        "usage: alert-days [--seeds N] [--from S] [--story] [--alerts FILE] [--compare OLD_FILE [--with NEW_FILE]]";

    private readonly Lock _gate = new();
    private readonly List<DayVerdict> _verdicts = [];
    private readonly List<SentAlert> _alerts = [];
    private int _seeds = 200;
    private int _from = 1;
    private bool _tellsStory;
    private string? _alertsFile;
    private string? _oldFile;
    private string? _newFile;

    public static AlertDaysCommand? Parse(string[] options)
    {
        var command = new AlertDaysCommand { _tellsStory = options.Contains("--story") };
        var pairs = options.Where(static option => option != "--story").Chunk(2);
        var isValid = pairs.All(pair => pair is [var option, var value] && command.Take(option, value));
        return isValid && (command._newFile is null || command._oldFile is not null) ? command : null;
    }

    /// <returns>The process's exit code.</returns>
    public int Run()
    {
        var older = _oldFile is null ? null : Read(_oldFile);
        if (_newFile is not null)
            return Compare(older!, Read(_newFile)) ? 0 : 1;

        var eachCore = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount };
        var seeds = Partitioner.Create(Enumerable.Range(_from, _seeds), EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(seeds, eachCore, RunOne);
        if (_alertsFile is not null)
        {
            var lines = _alerts.OrderBy(static one => one.Seed).Select(static one => JsonSerializer.Serialize(one));
            File.WriteAllLines(_alertsFile, lines);
        }

        var keepsAlerts = older is null
            || Compare(older.Where(alert => alert.Seed >= _from && alert.Seed < _from + _seeds), _alerts);
        PrintCounts();
        var isRight = _verdicts.Count == _seeds && !_verdicts.Exists(static verdict => verdict.Violations.Any());
        return isRight && keepsAlerts ? 0 : 1;
    }

    private static SentAlert[] Read(string file) =>
        [.. File.ReadLines(file).Select(static line => JsonSerializer.Deserialize<SentAlert>(line)!)];

    private static bool Compare(IEnumerable<SentAlert> older, IEnumerable<SentAlert> newer)
    {
        ChangedAlert[] changes = [.. AlertComparison.Compare(older, newer)];
        foreach (var change in changes)
            Console.WriteLine(change);
        var regressions = changes.Count(static one => one.IsRegression);
        Console.WriteLine(
            $"{changes.Count(static one => one.Later is null)} alerts are gone, and "
            + $"{changes.Count(static one => one.Later is not null)} come over late_after later; "
            + $"{changes.Count(static one => one.Old.ConcernsLoss)} of these concern lost work, "
            + $"{regressions} without another alert about it in time");
        return regressions == 0;
    }

    private void RunOne(int seed)
    {
        try
        {
            var day = SimulatedDay.Run(seed);
            var verdict = new DayVerdict(day);
            string[] lines =
            [
                .. _tellsStory ? DayStory.Of(day) : [],
                .. verdict.Violations.Select(text => $"seed {seed}: {text}"),
                .. verdict.UnknownAllClears.Select(notification => $"seed {seed}: not judged: {notification}"),
            ];
            lock (_gate)
            {
                _verdicts.Add(verdict);
                _alerts.AddRange(SentAlert.AllOf(day));
                Array.ForEach(lines, Console.WriteLine);
            }
        }
        catch (Exception broken)
        {
            Console.WriteLine($"seed {seed}: the simulation broke: {broken}");
        }
    }

    private void PrintCounts()
    {
        Console.WriteLine($"{_verdicts.Count} days from seed {_from}, {_seeds - _verdicts.Count} broke");
        Console.WriteLine(
            $"false alerts: {Sum(static one => one.FalseAlerts.Length)} on "
            + $"{_verdicts.Count(static one => one.FalseAlerts.Length > 0)} of "
            + $"{_verdicts.Count(static one => one.IsQuietDay)} quiet days");
        Console.WriteLine(
            $"missed alerts: {Sum(static one => one.MissedAlerts.Length)}, with "
            + $"{Sum(static one => one.FailingServices)} failing services and "
            + $"{Sum(static one => one.LostRuns)} lost runs");
        Console.WriteLine(
            $"untrue all-clears: {Sum(static one => one.UntrueAllClears.Length)}, with "
            + $"{Sum(static one => one.JudgedAllClears)} judged and "
            + $"{Sum(static one => one.UnknownAllClears.Length)} not judged");

        int Sum(Func<DayVerdict, int> count) => _verdicts.Sum(count);
    }

    private bool Take(string option, string value)
    {
        switch (option)
        {
            case "--seeds":
                return int.TryParse(value, CultureInfo.InvariantCulture, out _seeds) && _seeds > 0;
            case "--from":
                return int.TryParse(value, CultureInfo.InvariantCulture, out _from) && _from >= 0;
            case "--alerts":
                _alertsFile = value;
                return true;
            case "--compare":
                _oldFile = value;
                return true;
            case "--with":
                _newFile = value;
                return true;
            default:
                return false;
        }
    }
}
