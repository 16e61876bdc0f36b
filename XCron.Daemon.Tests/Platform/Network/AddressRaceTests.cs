using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Platform.Network;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Platform.Network;

/// <summary>The tests decide how each address responds. Only the last one uses sockets, on the loopback.</summary>
[CancelAfter(20_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AddressRaceTests
{
    private readonly ManualClock _clock = new(1_800_000_000_000);
    private readonly Channel<Dial> _dials = Channel.CreateBounded<Dial>(100);

    [Test]
    public async Task A_silent_family_costs_one_head_start(CancellationToken token)
    {
        var race = Run("fd00::1 fd00::2 fd00::3 10.0.0.1", token);
        var silent = await _dials.Reader.ReadAsync(token);
        var triedAtFirst = 1 + _dials.Reader.Count;
        var working = await AfterHeadStartAsync(token);

        var connection = working.Open();

        Assert.That(await race, Is.SameAs(connection));
        Assert.That(
            (triedAtFirst, silent.Address, working.Address, silent.Token.IsCancellationRequested, _dials.Reader.Count),
            Is.EqualTo((1, "fd00::1", "10.0.0.1", true, 0)));
    }

    [Test]
    public async Task A_slow_address_can_still_win_and_the_other_connection_is_closed(CancellationToken token)
    {
        var race = Run("10.0.0.1 10.0.0.2", token);
        var slow = await _dials.Reader.ReadAsync(token);
        var other = await AfterHeadStartAsync(token);
        using var late = new MemoryStream();
        other.WhenGivenUp = late;

        var connection = slow.Open();

        Assert.That(await race, Is.SameAs(connection));
        Assert.That((connection.CanRead, late.CanRead), Is.EqualTo((true, false)));
    }

    [TestCase("10.0.0.1", false, "10.0.0.2 fd00::1 10.0.0.1")]
    [TestCase("10.0.0.2", false, "fd00::1 10.0.0.1 10.0.0.2")]
    [TestCase("fd00::1", true, "fd00::1 10.0.0.1 10.0.0.2")]
    [TestCase("10.0.0.9", true, "fd00::1 10.0.0.1 10.0.0.2")]
    public void A_retry_goes_round_both_families_and_never_to_a_former_address(string last, bool isKept, string order)
    {
        var ordered = new AddressPreference(IPAddress.Parse(last), isKept, default)
            .Order([.. "10.0.0.2 10.0.0.1 fd00::1".Split(' ').Select(IPAddress.Parse)]);

        Assert.That(string.Join(' ', ordered.AsEnumerable()), Is.EqualTo(order));
    }

    [TestCase(SocketError.NetworkUnreachable, SocketError.ConnectionRefused, SocketError.ConnectionRefused)]
    [TestCase(SocketError.ConnectionRefused, SocketError.AddressNotAvailable, SocketError.ConnectionRefused)]
    [TestCase(SocketError.ConnectionRefused, SocketError.TooManyOpenSockets, SocketError.TooManyOpenSockets)]
    public async Task A_failure_starts_the_next_address_at_once_and_the_most_telling_one_is_reported(
        SocketError first, SocketError second, SocketError reported, CancellationToken token)
    {
        var race = Run("fd00::1 10.0.0.1", token);

        (await _dials.Reader.ReadAsync(token)).Outcome.SetException(new SocketException((int)first));
        (await _dials.Reader.ReadAsync(token)).Outcome.SetException(new SocketException((int)second));

        await Assert.ThatAsync(
            () => race, Throws.TypeOf<SocketException>().With.Property("SocketErrorCode").EqualTo(reported));
    }

    [Test]
    public async Task Many_silent_addresses_use_few_sockets_and_a_cancellation_ends_them_all(CancellationToken token)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        var race = Run(string.Join(' ', Enumerable.Range(1, 9).Select(static host => $"10.0.0.{host}")), stop.Token);
        List<Dial> dials = [await _dials.Reader.ReadAsync(token)];
        while (dials.Count < 9)
            dials.Add(await AfterHeadStartAsync(token));
        var open = dials.Count(static dial => !dial.Token.IsCancellationRequested);

        await stop.CancelAsync();

        await Assert.ThatAsync(() => race, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(open, Is.EqualTo(AddressRace.MaxAtOnce));
        Assert.That(dials.Select(static dial => dial.Token.IsCancellationRequested), Is.All.True);
    }

    [Test]
    [Platform(Exclude = "MacOsX", Reason = "its loopback has only one IPv4 address")]
    public async Task A_denied_address_does_not_take_part_and_one_that_refuses_is_passed_over(CancellationToken token)
    {
        using var denied = new RawTarget();
        using var allowed = new TcpListener(IPAddress.Parse("127.0.0.2"), denied.Port);
        allowed.Start();
        using var refusing = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        refusing.Bind(new IPEndPoint(IPAddress.Parse("127.0.0.3"), denied.Port));
        var options = new SenderOptions
        {
            DeniedNetworks = [IPNetwork.Parse("127.0.0.1/32")],
            LookUp = static _ => [IPAddress.Loopback, IPAddress.Parse("127.0.0.3"), IPAddress.Parse("127.0.0.2")],
        };
        using var sender = new CallbackSender(
            CallbackSender.CreateHandler(options, _clock, NullLogger.Instance), options, _clock, NullLogger.Instance);

        var sending = sender.SendAsync(
            new Notice(new Uri($"http://shop.test:{denied.Port}/"), "{}"u8.ToArray(), "id"), token);
        using var connection = await allowed.AcceptSocketAsync(token);
        await connection.ReceiveAsync(new byte[1], token);
        await connection.SendAsync("HTTP/1.1 204 No Content\r\n\r\n"u8.ToArray(), token);

        Assert.That((await sending).HttpStatus, Is.EqualTo(204));
    }

    private Task<Stream> Run(string addresses, CancellationToken token) =>
        AddressRace.RunAsync([.. addresses.Split(' ').Select(IPAddress.Parse)], null, ConnectAsync, _clock, token);

    private async Task<Dial> AfterHeadStartAsync(CancellationToken token)
    {
        var headStartMs = (long)AddressRace.HeadStart.TotalMilliseconds;
        await _clock.TimerWithinAsync(headStartMs).WaitAsync(token);
        _clock.Advance(headStartMs);
        return await _dials.Reader.ReadAsync(token);
    }

    private async Task<Stream> ConnectAsync(IPAddress address, CancellationToken token)
    {
        var dial = new Dial(address.ToString(), token);
        _dials.Writer.TryWrite(dial);
        try
        {
            return await dial.Outcome.Task.WaitAsync(token);
        }
        catch (OperationCanceledException) when (dial.WhenGivenUp is { } connection)
        {
            return connection;
        }
    }

    private sealed record Dial(string Address, CancellationToken Token)
    {
        public TaskCompletionSource<Stream> Outcome { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>A connection that opens at the moment at which it is no longer wanted.</summary>
        public Stream? WhenGivenUp { get; set; }

        public MemoryStream Open()
        {
            var connection = new MemoryStream();
            Outcome.SetResult(connection);
            return connection;
        }
    }
}
