namespace XCron.Daemon.Schedules;

/// <summary>
/// A scheduler's way to read the fields of a cron expression. A user chooses a dialect with a wrapper around the
/// fields, as in "quartz(0 0 9 ? * 2)".
/// </summary>
internal sealed class Dialect
{
    private Dialect(string id, string name, string wrapper)
    {
        Id = id;
        Name = name;
        Wrapper = wrapper;
    }

    /// <summary>The dialect of crontab(5), which xcron uses for expressions without a wrapper.</summary>
    public static Dialect Cron { get; } = new("xcron", "xcron", "");

    /// <summary>xxl-job also uses this dialect.</summary>
    public static Dialect Quartz { get; } = new("quartz", "Quartz", "quartz");

    /// <summary>The dialect of Spring 5.3 and later.</summary>
    public static Dialect Spring { get; } = new("spring", "Spring", "spring");

    /// <summary>The dialect of Amazon EventBridge.</summary>
    public static Dialect Aws { get; } = new("aws", "AWS", "cron");

    public static IReadOnlyList<Dialect> Wrapped { get; } = [Quartz, Spring, Aws];

    /// <summary>The name in responses.</summary>
    public string Id { get; }

    /// <summary>The name in messages.</summary>
    public string Name { get; }

    /// <summary>The word before the parentheses.</summary>
    public string Wrapper { get; }

    /// <summary>Whether Sunday is 1, one day field must be "?", and a range can run past the highest value.</summary>
    public bool IsLikeQuartz => this == Quartz || this == Aws;

    public string Wrap(string[] words) => $"{Wrapper}({string.Join(' ', words)})";
}
