using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>A trouble that lasts long enough for an alert.</summary>
/// <param name="Subject">A text that only the lines about it have.</param>
/// <param name="BeganMs">No alert may come before.</param>
/// <param name="MendedMs">The alert must come before, and the all-clear after it.</param>
internal sealed record Trouble(string Subject, long BeganMs, long MendedMs);

/// <summary>Reads the messages that a Slack channel has received, as a person does.</summary>
internal sealed partial class Chat(CallbackReceiver slack)
{
    public const string Path = "/chat";

    /// <summary>The nodes were off between the pause of the settlement and today.</summary>
    private const string Outage = "xcron was down";

    /// <summary>Without the titles of the messages. Each line begins with its title in bold.</summary>
    private IEnumerable<Line> Lines =>
        from message in slack.Callbacks
        where message.Path == Path
        from text in $"{JsonNode.Parse(message.Body)!["blocks"]![0]!["text"]!["text"]}".Split('\n').Skip(1)
        where text.Length > 0
        select new Line(message.ReceivedMs, text);

    public bool HasAllClear(Trouble trouble) => About(trouble).LastOrDefault() is { IsAllClear: true };

    public void Judge(Trouble[] troubles, Diary diary)
    {
        foreach (var line in Lines)
            diary.Note($"CHAT {line.Text}", line.AtMs);
        foreach (var trouble in troubles)
        {
            var messages = About(trouble).DistinctBy(static line => (line.AtMs, line.IsAllClear))
                .ToLookup(static line => line.IsAllClear);
            var (alerts, allClears) = (WithoutGrowth(messages[false]), messages[true]);
            Assert.That(
                alerts.Select(static line => line.AtMs),
                Has.One.Items.And.All.InRange(trouble.BeganMs, trouble.MendedMs),
                $"alerts about {trouble.Subject}");
            Assert.That(
                allClears.Select(static line => line.AtMs),
                Has.One.Items.And.All.AtLeast(trouble.MendedMs),
                $"all-clears about {trouble.Subject}");
        }

        var others = Lines.Except(troubles.SelectMany(About)).Select(static line => line.Text);
        Assert.That(others, Has.One.Items.And.All.Contain(Outage), "other alerts");
    }

    /// <summary>docs/operate/alerts.md: an alert speaks again when its count has grown tenfold.</summary>
    private static IEnumerable<Line> WithoutGrowth(IEnumerable<Line> alerts) =>
        alerts.Take(1).Concat(
            from pair in alerts.Zip(alerts.Skip(1)) where pair.Second.Count < 10 * pair.First.Count select pair.Second);

    private IEnumerable<Line> About(Trouble trouble) => Lines.Where(line => line.Text.Contains(trouble.Subject));

    [GeneratedRegex("succeeds? again|caught up|no longer")]
    private static partial Regex AllClear();

    [GeneratedRegex(@"(?<=^• \*)[0-9,]+(?= )")]
    private static partial Regex LeadingNumber();

    private sealed record Line(long AtMs, string Text)
    {
        public int Count => LeadingNumber().Match(Text) is { Success: true } number
            ? int.Parse(number.Value, NumberStyles.AllowThousands, CultureInfo.InvariantCulture)
            : 1;

        public bool IsAllClear => AllClear().IsMatch(Text);
    }
}
