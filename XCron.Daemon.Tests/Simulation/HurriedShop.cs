using System.Globalization;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The tasks of the <see cref="HurriedOperator"/>, and their service. It is often down, and recognises a run id that it
/// has done. The last part of a callback's path says which work it is.
/// </summary>
internal sealed class HurriedShop(SimulationPlan plan, SimulationWorld world)
{
    public const long HourMs = 3_600_000;
    public const long DayMs = 24 * HourMs;
    public const long DeadlineMs = 2 * HourMs;

    public const int Night = 0;
    public const int Month = 1;
    public const int Settle = 2;

    // The first of each kind. The number of one is added.
    public const int Payout = 100;
    public const int Receipt = 200;
    public const int Refund = 300;
    public const int Sale = 400;
    public const int InsistentSale = 500;
    public const int Order = 600;

    private const string Twice = "\"retry\":{\"max_attempts\":2}";

    private readonly HashSet<(long Task, long Run)> _done = [];

    public bool IsDown { get; set; }

    public bool IsSettleDown { get; set; }

    public static int KindOf(int story) => story < Payout ? story : story / 100 * 100;

    public static string NameOf(int story) => KindOf(story) switch
    {
        Night => "night",
        Month => "month",
        Settle => "settle",
        Payout => $"payout/{story}",
        Receipt => $"receipt/{story}",
        Refund => $"refund/{story}",
        Sale => $"sale/{story}/start",
        InsistentSale => $"price/{RandomIds.Of("nanoid", new Random(story))}/now",
        _ => $"sale/{RandomIds.Of("word", new Random(story))}/end",
    };

    /// <summary>All hours are such that the date is the same in UTC as in the task's zone.</summary>
    public static string PeriodOf(int story, long scheduledMs) => DateTime.UnixEpoch.AddMilliseconds(scheduledMs)
        .ToString(story == Month ? "yyyy-MM" : "yyyy-MM-dd", CultureInfo.InvariantCulture);

    public static string OneTime(int story, long dueMs) =>
        TaskOf(story, type: 2, $"{dueMs / 1000}", KindOf(story) switch
        {
            Payout => "\"retry\":{\"for\":\"8h\"}",
            Sale => $"{Twice},\"deadline\":{DeadlineMs / 1000}",
            InsistentSale => $"\"retry\":{{\"for\":\"3h\"}},\"deadline\":{DeadlineMs / 1000}",
            _ => Twice,
        });

    public static string Follower(int story, int payout) =>
        TaskOf(story, type: 1, $"@after {NameOf(payout)}{(KindOf(story) == Refund ? " fails" : "")}", Twice);

    public static string Plain(string format) => TaskOf(Settle, type: 1, format, "\"timezone\":\"UTC\"");

    public string Periodic(int story) => TaskOf(
        story, type: 1, story == Night ? "0 10 * * *" : "0 10 1 * *",
        $"\"timezone\":\"UTC\",\"done_within\":7200,\"keep_runs\":1,{Twice}"
        + (story == Month ? ",\"calendar\":\"bank\",\"day_off\":\"next\"" : "")
        + (plan.Seed % 4 == 0 ? ",\"in_order\":true" : ""));

    public void Open() => world.Target.Shop = call =>
    {
        var works = !(call.Story == Settle ? IsSettleDown : IsDown) || _done.Contains((call.Task.Value, call.Run));
        if (works)
            _done.Add((call.Task.Value, call.Run));
        return (works ? 200 : 500, world.Random.Next(1, 50));
    };

    private static string TaskOf(int story, int type, string format, string options) => $$$"""
        {"type":{{{type}}},"name":"{{{NameOf(story)}}}","format":"{{{format}}}",{{{options}}},
         "callback":{"url":"http://shop1.test/{{{story}}}"}}
        """;
}
