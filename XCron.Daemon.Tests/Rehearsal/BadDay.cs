using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>Five troubles, one after another. The seed chooses their order, their victims and their lengths.</summary>
internal sealed class BadDay(Stage stage, Shop orders, Shop[] shops, Diary diary, Random random)
{
    private const string WrongSecret = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

    private Trouble? _lock;

    /// <returns>The only one that lasts long enough for an alert.</returns>
    public async Task<Trouble> RunAsync()
    {
        Func<Task>[] scenes = [DeployAsync, SpoilAnInstanceAsync, LockOrdersAsync, RestartNodesAsync, KillAsync];
        random.Shuffle(scenes);
        foreach (var scene in scenes)
        {
            await WaitAsync(15, 25);
            await scene();
            diary.Note("that is over");
        }

        return _lock!;
    }

    private Task WaitAsync(int leastSeconds, int mostSeconds) =>
        SoakTime.Delay(random.Next(leastSeconds, mostSeconds), default);

    private Task InEachShopAsync(Func<Shop, Task> act) => Task.WhenAll(shops.Select(act));

    private async Task DeployAsync()
    {
        diary.Note("the shop is deployed");
        for (var instance = 0; instance < Shop.Instances; instance++)
            await InEachShopAsync(shop => shop.RestartAsync(instance));
    }

    private async Task SpoilAnInstanceAsync()
    {
        diary.Note("one instance of each program has a wrong secret");
        var instance = random.Next(Shop.Instances);
        await InEachShopAsync(shop => shop.RestartAsync(instance, WrongSecret));
        await WaitAsync(15, 25);
        await InEachShopAsync(shop => shop.RestartAsync(instance));
    }

    /// <summary>A statement fails after 30 s, and the alert comes a minute later.</summary>
    private async Task LockOrdersAsync()
    {
        using var locked = orders.Tables.Lock();
        var beganMs = diary.Note("the database of the orders is locked");
        await WaitAsync(120, 140);
        _lock = new Trouble("order/", beganMs, SoakTime.NowMs);
    }

    private async Task RestartNodesAsync()
    {
        diary.Note("the nodes restart, one at a time");
        foreach (var node in stage.Nodes)
        {
            Assert.That(await node.StopAsync(2 * Eventually.Limit), Is.Zero);
            node.Start();
            await node.WaitUntilReadyAsync();
        }
    }

    private async Task KillAsync()
    {
        diary.Note("kill -9 of a node, and of one instance of each program");
        var (node, instance) = (stage.Nodes[random.Next(stage.Nodes.Count)], random.Next(Shop.Instances));
        await Task.WhenAll(node.KillAsync(), InEachShopAsync(shop => shop.StopAsync(instance, "KILL")));
        await WaitAsync(1, 8);
        node.Start();
        await Task.WhenAll(node.WaitUntilReadyAsync(), InEachShopAsync(shop => shop.StartAsync(instance)));
    }
}
