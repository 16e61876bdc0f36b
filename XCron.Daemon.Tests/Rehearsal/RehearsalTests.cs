using System.Globalization;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>
/// The three recipes on the checklist's cluster, through a bad day. The judges are the shop's tables and the chat.
/// XCRON_SEED repeats the plan of a day, but not its timing.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[NonParallelizable]
[Platform("Linux")]
internal sealed class RehearsalTests : DaemonFixture
{
    private const int MaxCalmingMs = 180_000;

    [Test]
    public async Task The_three_recipes_come_through_a_bad_day()
    {
        Assume.That(SkewedClock.IsAvailable, "libfaketime is installed");
        var seed = Environment.GetEnvironmentVariable("XCRON_SEED") ?? $"{NowMs % 1_000_000}";
        await TestContext.Out.WriteLineAsync($"XCRON_SEED={seed}");
        var random = new Random(int.Parse(seed, CultureInfo.InvariantCulture));
        await using var stage = new Stage(Daemons);
        await using Shop orders = new("orders", stage), prices = new("prices", stage), pay = new("settlement", stage);
        var (nights, chat) = (new Nights(pay.Tables), new Chat(Receiver));

        await stage.StartAsync(nights.PausedAt, Receiver.Url);
        await pay.OpenAsync();
        await stage.TypeAsync("pause", "pay/nightly");
        var pausedMs = NowMs;
        await stage.ComeToTodayAsync();
        await Task.WhenAll(orders.OpenAsync(), prices.OpenAsync());
        await stage.TypeAsync("get", "price/change");

        var diary = new Diary();
        var (sale, customers) = (new Sale(prices, stage, diary, random), new OrderStream(orders, new(random.Next())));
        try
        {
            await sale.PlanAsync();
            var resuming = ResumeAsync(diary.At(random.Next(70, 250)));
            var day = new BadDay(stage, orders, [orders, prices, pay], diary, random).RunAsync();
            var all = Task.WhenAll(day, resuming, sale.RunAsync());
            await customers.RunUntilAsync(day);
            var troubles = await all;
            await CalmDownAsync(() => customers.IsDone && nights.IsDone && troubles.All(chat.HasAllClear));

            using var judges = Assert.EnterMultipleScope();
            customers.Judge(diary);
            sale.Judge();
            nights.Judge(diary);
            chat.Judge(troubles, diary);
        }
        finally
        {
            await File.WriteAllTextAsync(Path.Join(AppContext.BaseDirectory, $"rehearsal-{seed}.log"), $"{diary}\n");
        }

        async Task<Trouble> ResumeAsync(long atMs)
        {
            await Diary.UntilAsync(atMs);
            var resumedMs = diary.Note("the settlement is resumed");
            await stage.TypeAsync("resume", "pay/nightly");
            return new Trouble("pay/", pausedMs, resumedMs);
        }
    }

    private static async Task CalmDownAsync(Func<bool> isDone)
    {
        for (var untilMs = NowMs + MaxCalmingMs; !isDone() && NowMs < untilMs;)
            await SoakTime.Delay(1, default);

        // A message that should not come may still be on its way.
        await SoakTime.Delay(20, default);
    }
}
