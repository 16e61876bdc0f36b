using XCron.Daemon.Api.Access;

namespace XCron.Daemon.Tests.EndToEnd.Machines;

/// <summary>The machines A, B, C and D, with the addresses 10.77.0.1 to 10.77.0.4. No node runs at first.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[Category("Root")]
[NonParallelizable]
internal abstract class MachinesFixture
{
    protected const string AdminKey = "the-key-of-the-admin";

    protected static readonly string AdminEntry = $"admin:{ApiKeyHash.Hash(AdminKey)}";

    private DaemonGroup? _daemons;
    private TestNetwork? _network;

    protected TestNetwork Network => _network!;

    protected TestMachine A { get; private set; } = null!;

    protected TestMachine B { get; private set; } = null!;

    protected TestMachine C { get; private set; } = null!;

    protected TestMachine D { get; private set; } = null!;

    [SetUp]
    public async Task MakeMachinesAsync()
    {
        _network = await TestNetwork.CreateAsync();
        _daemons = new DaemonGroup();
        A = await Network.AddAsync(1);
        B = await Network.AddAsync(2);
        C = await Network.AddAsync(3);
        D = await Network.AddAsync(4);
    }

    [TearDown]
    public async Task RemoveMachinesAsync()
    {
        if (_daemons is not null)
            await _daemons.DisposeAsync();
        if (_network is not null)
            await _network.DisposeAsync();
        _daemons = null;
        _network = null;
    }

    protected static string[] PeerHosts(params TestMachine[] machines) =>
        ["--peer.peer_hosts", string.Join(',', machines.Select(static machine => machine.Peer))];

    protected static string[] Join(TestMachine member) => ["--peer.join", member.Peer];

    /// <summary>Creates the task "order", which is due in an hour and has a secret header.</summary>
    protected static Task CreateOrderAsync(TestMachine machine) => machine.CallAsync("createTask", """
        {"name": "order", "format": "+1h", "callback": {"url": "http://127.0.0.1:9/", "headers": {"X-Token": "s3cret"}}}
        """);

    protected static Task UntilHasOrderAsync(TestMachine machine) => machine.CallAsync("queryTask?name=order");

    protected static Task ChangeAsync(TestMachine asked, string call, TestMachine node) =>
        asked.CallAsync(call, $$"""{"host": "{{node.Peer}}"}""");

    /// <summary>Runs "xcron node add" once. It must succeed.</summary>
    protected static async Task AddNodeAsync(TestMachine asked, TestMachine node)
    {
        string[] xcron = ["env", $"XCRON_API_KEY={asked.ApiKey}", .. DaemonProcess.ThisVersion];
        var (code, output) = await TestNetwork.RunAsync(asked.Inside([.. xcron, "node", "add", node.Peer]));
        Assert.That(code, Is.Zero, output);
    }

    /// <summary>Waits until these are the members, all vote, and all are ready.</summary>
    protected static async Task UntilClusterAsync(params TestMachine[] machines)
    {
        var members = "";
        await Eventually.HoldsAsync(
            async () => (members = await MembersOfAsync(machines[0]))
                == string.Join(' ', machines.Select(static machine => machine.Peer).Order()),
            () => $"{members}\n{machines[0].Node.Output}");
        foreach (var machine in machines)
            await machine.UntilReadyAsync();
    }

    /// <summary>Starts a node with the default ports and an empty directory.</summary>
    protected void Start(TestMachine machine, params string[] options) => StartWith(machine, data: null, options);

    /// <param name="machine">Where the node runs.</param>
    /// <param name="data">The new node gets a copy of its directory. Null: an empty one.</param>
    /// <param name="options">Its command line.</param>
    /// <param name="program">Null: this version.</param>
    protected void StartWith(TestMachine machine, DaemonProcess? data, string[] options, string[]? program = null)
    {
        machine.Node = _daemons!.AddAt(new Ports(8000, 9910, 8899), options);
        machine.Node.Host = "0.0.0.0";
        machine.Node.Program = machine.Inside(program ?? DaemonProcess.ThisVersion);
        DaemonGroup.ReplaceFiles(machine.Node.Directory, data?.Directory);
        machine.Node.Start();
    }

    /// <summary>Forms a cluster of A, B and C that has the task "order".</summary>
    protected async Task StartThreeAsync(params string[] options)
    {
        foreach (var machine in (TestMachine[])[A, B, C])
            Start(machine, [.. PeerHosts(A, B, C), .. options]);
        await UntilClusterAsync(A, B, C);
        await CreateOrderAsync(A);
    }

    private static async Task<string> MembersOfAsync(TestMachine machine) => string.Join(' ', (
        from member in (await machine.CallAsync("cluster")).GetProperty("members").EnumerateArray()
        select $"{member.GetProperty("host")}{(member.GetProperty("voter").GetBoolean() ? "" : " (learner)")}")
        .Order());
}
