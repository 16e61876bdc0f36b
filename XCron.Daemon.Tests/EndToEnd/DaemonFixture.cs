namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>A target and real daemons on loopback, for each test anew.</summary>
internal abstract class DaemonFixture
{
    protected CallbackReceiver Receiver { get; private set; } = null!;

    /// <summary>Empty at first.</summary>
    protected DaemonGroup Daemons { get; private set; } = null!;

    protected static long NowMs => TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    [SetUp]
    public async Task SetUp()
    {
        Receiver = await CallbackReceiver.StartAsync();
        Daemons = new DaemonGroup();
    }

    [TearDown]
    public async Task TearDown()
    {
        await Daemons.DisposeAsync();
        await Receiver.DisposeAsync();
    }
}

/// <summary>Three daemons that have formed a cluster when a test begins.</summary>
internal abstract class ThreeDaemons : DaemonFixture
{
    /// <summary>What each has on its command line besides.</summary>
    protected virtual string[] Options => [];

    [SetUp]
    public Task StartAsync() => Daemons.StartThreeAsync(_ => Options);
}
