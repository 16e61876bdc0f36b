using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>Name servers that are silent are played by a lookup that waits for the test.</summary>
[CancelAfter(20_000)]
internal sealed class NameLookupsTests
{
    private static readonly IPAddress[] Answer = [IPAddress.Parse("192.0.2.1")];

    private readonly ConcurrentQueue<(string Name, bool IsOnPool)> _begun = new();
    private volatile bool _isDown;
    private ManualResetEventSlim _isAnswered = null!;
    private readonly ManualClock _clock = new(1_581_823_755_999);
    private NameLookups _lookups = null!;

    [SetUp]
    public void SetUp()
    {
        _begun.Clear();
        _isAnswered = new ManualResetEventSlim();
        _isDown = false;
        _lookups = new NameLookups(LookUp, _clock, NullLogger.Instance);
    }

    [TearDown]
    public void TearDown()
    {
        _isAnswered.Set();
        _isAnswered.Dispose();
    }

    [Test]
    public async Task A_lookup_blocks_no_thread_of_the_pool(CancellationToken token)
    {
        var addresses = await _lookups.FindAsync("a.test", token);

        Assert.That(addresses, Is.EqualTo(Answer));
        Assert.That(_begun, Is.EqualTo(new[] { ("a.test", false) }));
    }

    [Test]
    public async Task Who_asks_for_a_name_that_is_under_way_waits_for_the_same_answer(CancellationToken token)
    {
        var asked = Enumerable.Range(0, 10).Select(_ => _lookups.FindAsync("silent.test", token)).ToArray();
        var other = await _lookups.FindAsync("a.test", token);
        _isAnswered.Set();
        var answers = await Task.WhenAll(asked);
        await _lookups.FindAsync("silent.test", token);

        Assert.That(other, Is.EqualTo(Answer));
        Assert.That(answers, Has.All.EqualTo(Answer));
        Assert.That(_begun.Count(begun => begun.Name == "silent.test"), Is.EqualTo(2));
    }

    [Test]
    public async Task Beyond_the_most_at_once_a_name_waits_for_a_place_and_may_give_up(CancellationToken token)
    {
        var silent = Enumerable.Range(0, NameLookups.MaxAtOnce)
            .Select(i => _lookups.FindAsync($"silent{i}.test", token)).ToArray();
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(token);
        var givenUp = _lookups.FindAsync("a.test", patience.Token);
        var waiting = _lookups.FindAsync("b.test", token);
        await patience.CancelAsync();

        Assert.That(async () => await givenUp, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(waiting.IsCompleted, Is.False);
        _isAnswered.Set();
        Assert.That(await waiting, Is.EqualTo(Answer));
        await Task.WhenAll(silent);
        Assert.That(_begun.Select(begun => begun.Name), Has.None.EqualTo("a.test"));
    }

    [Test]
    public async Task A_name_that_gets_no_thread_within_two_seconds_is_a_shortage_of_this_node(CancellationToken token)
    {
        var silent = Enumerable.Range(0, NameLookups.MaxAtOnce)
            .Select(i => _lookups.FindAsync($"silent{i}.test", token)).ToArray();
        var waiting = _lookups.FindAsync("a.test", token);

        _clock.Advance(2000);

        Assert.That(async () => await waiting, Throws.InstanceOf<ResourceExhaustedException>());
        _isAnswered.Set();
        await Task.WhenAll(silent);
    }

    [Test]
    public async Task A_name_that_was_found_lately_does_not_wait_behind_names_that_nobody_answers_for(
        CancellationToken token)
    {
        await _lookups.FindAsync("a.test", token);
        var silent = Enumerable.Range(0, NameLookups.MaxAtOnce)
            .Select(i => _lookups.FindAsync($"silent{i}.test", token)).ToArray();

        Assert.That(await _lookups.FindAsync("a.test", token), Is.EqualTo(Answer));
        Assert.That(_begun.Count(begun => begun.Name == "a.test"), Is.EqualTo(2));
        _isAnswered.Set();
        await Task.WhenAll(silent);
    }

    [Test]
    public async Task Where_no_name_server_answers_a_name_has_its_last_addresses_for_an_hour(CancellationToken token)
    {
        await _lookups.FindAsync("known.test", token);
        _isDown = true;

        _clock.Advance(59 * 60_000);
        Assert.That(await _lookups.FindAsync("known.test", token), Is.EqualTo(Answer));
        _clock.Advance(60_000);
        Assert.That(async () => await _lookups.FindAsync("known.test", token), Throws.InstanceOf<SocketException>());
    }

    [Test]
    public async Task A_silent_name_server_is_waited_for_only_briefly_where_the_last_addresses_are_known(
        CancellationToken token)
    {
        _isAnswered.Set();
        await _lookups.FindAsync("silent.test", token);
        _isAnswered.Reset();

        var set = _clock.TimerWithinAsync(300);
        var found = _lookups.FindAsync("silent.test", token);
        await set;
        Assert.That(found.IsCompleted, Is.False);
        _clock.Advance(300);

        Assert.That(await found, Is.EqualTo(Answer));
    }

    [Test]
    public async Task A_name_that_is_not_found_is_told_to_all_who_asked_and_leaves_its_place(CancellationToken token)
    {
        for (var i = 0; i <= NameLookups.MaxAtOnce; i++)
            Assert.That(async () => await _lookups.FindAsync("nowhere", token), Throws.InstanceOf<SocketException>());

        Assert.That(await _lookups.FindAsync("a.test", token), Is.EqualTo(Answer));
    }

    private IPAddress[] LookUp(string name)
    {
        _begun.Enqueue((name, Thread.CurrentThread.IsThreadPoolThread));
        if (_isDown)
            throw new SocketException((int)SocketError.TryAgain);
        if (name.StartsWith("silent", StringComparison.Ordinal))
            _isAnswered.Wait();
        return name.EndsWith("nowhere", StringComparison.Ordinal)
            ? throw new SocketException((int)SocketError.HostNotFound)
            : Answer;
    }
}
