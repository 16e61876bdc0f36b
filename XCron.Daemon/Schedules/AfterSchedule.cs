using XCron.Daemon.Text;

namespace XCron.Daemon.Schedules;

/// <summary>"@after pay/settle": no due times. The runs of another task open the runs of this one.</summary>
/// <param name="Name">The name of the other task.</param>
/// <param name="When">Which runs of the other task count.</param>
internal sealed record AfterSchedule(string Name, AfterWhen When) : ISchedule
{
    /// <summary>Reads the words after "@after". Returns null if they are wrong.</summary>
    public static AfterSchedule? Of(string[] words) => words switch
    {
        [var name] => new(name, AfterWhen.Succeeds),
        [var name, var when] when when.Equals("fails", StringComparison.OrdinalIgnoreCase) =>
            new(name, AfterWhen.Fails),
        [var name, var when] when when.Equals("ends", StringComparison.OrdinalIgnoreCase) => new(name, AfterWhen.Ends),
        _ => null,
    };

    public long NextAfter(long afterUnixMs) => 0;

    public long LatestAtOrBefore(long atUnixMs, long notBeforeUnixMs) => 0;

    public long Count(long afterUnixMs, long upToUnixMs) => 0;

    public string Describe(Language language) => (When, language == Language.Chinese) switch
    {
        (AfterWhen.Succeeds, false) => $"After each run of {Name} that succeeds.",
        (AfterWhen.Fails, false) => $"After each run of {Name} that fails.",
        (AfterWhen.Ends, false) => $"After each run of {Name}, whether it succeeds or fails.",
        (AfterWhen.Succeeds, true) => $"{Name} 每次成功之后",
        (AfterWhen.Fails, true) => $"{Name} 每次失败之后",
        (AfterWhen.Ends, true) => $"{Name} 每次结束之后，无论成败",
    };
}

internal enum AfterWhen
{
    Succeeds,
    Fails,
    Ends,
}
