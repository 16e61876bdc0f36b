namespace XCron.Client.Tests;

/// <summary>
/// Draws schedules, replaces and deletes for many names. Each goes to one task through the outbox, and to its twin by a
/// direct call. Between the rounds, the relay sometimes has sent all rows, and sometimes has not.
/// </summary>
internal sealed class OutboxSequences(Shop shop, OutboxDatabase db, int seed)
{
    private const int Names = 40;
    private const int Rounds = 6;

    private static readonly int[] DelaySeconds = [3600, 3600, 3605, 7200];

    private readonly Random _random = new(seed);
    private readonly DateTimeOffset _start = TimeProvider.System.GetUtcNow();
    private readonly string[] _stories = new string[Names];

    /// <summary>The direct calls that were refused since the last delete of each name.</summary>
    private readonly int[] _refusals = new int[Names];

    public async Task CheckAsync()
    {
        for (var round = 0; round < Rounds; round++)
        {
            for (var number = 0; number < Names; number++)
                await CallAsync(number, count: _random.Next(3));
            if (_random.Next(2) == 0)
                await UntilSentAsync();
        }

        await UntilSentAsync();
        var reported = await db.RunAsync("SELECT name FROM xcron_outbox");
        Assert.That(_refusals, Has.Some.Positive.And.Some.Zero);
        for (var number = 0; number < Names; number++)
        {
            var (name, story) = (NameOf("outbox", number), $"seed {seed}:{_stories[number]}");
            Assert.That(await DescribeAsync(name), Is.EqualTo(await DescribeAsync(NameOf("direct", number))), story);
            Assert.That(reported.Count(one => one == name), Is.EqualTo(_refusals[number]), story);
        }
    }

    private string NameOf(string way, int number) => $"{way}/{seed}/{number}";

    private Task CallAsync(int number, int count) => db.InTransactionAsync(async transaction =>
    {
        var (name, twin) = (NameOf("outbox", number), NameOf("direct", number));
        for (var call = 0; call < count; call++)
        {
            if (_random.Next(5) == 0)
            {
                (_stories[number], _refusals[number]) = (_stories[number] + " delete;", 0);
                await shop.Outbox.DeleteAsync(transaction, name);
                await shop.Client.DeleteAsync(twin);
                continue;
            }

            var taskOf = DrawTask();
            var task = taskOf(name);
            _stories[number] += $" {task.Delay}{task.Time:s}{task.Schedule} {task.Path} {task.Options.Replace};";
            await shop.Outbox.ScheduleAsync(transaction, task);
            if (await shop.Client.ScheduleManyAsync([taskOf(twin)]) is [{ Error: not null }])
                _refusals[number]++;
        }
    });

    private Func<string, XCronTask> DrawTask()
    {
        var delay = TimeSpan.FromSeconds(DelaySeconds[_random.Next(DelaySeconds.Length)]);
        var path = _random.Next(5) == 0 ? "/b" : "/a";
        var options = new XCronTaskOptions { Replace = _random.Next(4) == 0 };
        return _random.Next(6) switch
        {
            0 => name => XCronTask.Cron(name, $"0 {delay.Hours} 1 1 *", path, options: options),
            1 => name => XCronTask.At(name, _start + delay, path, options: options),
            _ => name => XCronTask.After(name, delay, path, options: options),
        };
    }

    /// <summary>The twins are not scheduled in the same instant, so it has the time in hours.</summary>
    private async Task<string> DescribeAsync(string name) => await shop.Client.QueryAsync(name) is { } task
        ? $"{task.Url} in {(task.NextRunTime!.Value - _start).TotalHours:F0} h"
        : "no task";

    private Task<List<string?>> UntilSentAsync() => Shop.EventuallyAsync(
        () => db.RunAsync("SELECT name FROM xcron_outbox WHERE error IS NULL"),
        static rows => rows.Count == 0,
        static rows => string.Join(' ', rows));
}
