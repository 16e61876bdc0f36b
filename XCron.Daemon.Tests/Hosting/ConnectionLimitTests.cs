using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Hosting;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Hosting;

/// <summary>Who is closed, and who is refused, when a port has as many connections as it may have.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[CancelAfter(20_000)]
internal sealed class ConnectionLimitTests
{
    private const int Most = 8;

    private readonly ManualClock _clock = new(1_700_000_000_000);
    private readonly TaskCompletionSource _answer = new();
    private readonly ConnectionLimit _limit;
    private readonly RequestDelegate _requests;
    private int _refused;

    public ConnectionLimitTests()
    {
        _limit = new ConnectionLimit(8000, "http", Most, _clock, NullLogger.Instance);
        var app = new ApplicationBuilder(new ServiceCollection().BuildServiceProvider());
        ConnectionLimit.Map(app, _ =>
        {
            _refused++;
            return Task.CompletedTask;
        });
        app.Run(_ => _answer.Task);
        _requests = app.Build();
    }

    [Test]
    public async Task A_new_connection_takes_the_place_of_the_one_that_was_idle_longest(CancellationToken token)
    {
        var open = Enumerable.Range(0, Most).Select(_ => Connect()).ToArray();
        _ = Ask(open[0]); // the first, and busy
        _clock.Advance(1000);

        var last = Connect();

        await UntilClosedAsync(open[1], token);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(_limit.Open, Is.EqualTo(Most));
            Assert.That(open.Count(static one => one.ConnectionClosed.IsCancellationRequested), Is.EqualTo(1));
            Assert.That(last.ConnectionClosed.IsCancellationRequested, Is.False);
        }
    }

    [Test]
    public void While_all_are_busy_a_new_one_is_told_so_and_serves_nobody()
    {
        foreach (var busy in Enumerable.Range(0, Most).Select(_ => Connect()).ToArray())
            _ = Ask(busy);
        _clock.Advance(1000);

        var told = Connect();
        var closed = _limit.ServeAsync(new DefaultConnectionContext(), static _ => new TaskCompletionSource().Task);
        _clock.Advance(100);
        var asked = Ask(told);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((_refused, asked.IsCompletedSuccessfully), Is.EqualTo((1, true)));
            Assert.That(closed.IsCompletedSuccessfully, Is.True, "beyond those that are told");
        }
    }

    [Test]
    public void A_burst_of_new_ones_is_let_in_as_soon_as_the_first_of_them_are_idle()
    {
        var open = Enumerable.Range(0, Most + 1).Select(_ => Connect()).ToArray();
        _clock.Advance(100);

        var asked = Ask(open[Most]);
        _answer.SetResult();

        Assert.That((_refused, asked.IsCompletedSuccessfully), Is.EqualTo((0, true)));
    }

    [Test]
    public void One_that_has_been_answered_is_idle_again()
    {
        var open = Enumerable.Range(0, Most).Select(_ => Connect()).ToArray();
        foreach (var busy in open)
            _ = Ask(busy);
        _answer.SetResult();
        _clock.Advance(1000);

        _ = Ask(Connect());

        Assert.That(_refused, Is.Zero);
    }

    private DefaultConnectionContext Connect()
    {
        var connection = new DefaultConnectionContext();
        connection.Features.Set<IHttpResponseFeature>(new HttpResponseFeature());
        _clock.Advance(1);
        _ = _limit.ServeAsync(connection, static _ => new TaskCompletionSource().Task);
        return connection;
    }

    private Task Ask(DefaultConnectionContext connection) => _requests(new DefaultHttpContext(connection.Features));

    private static async Task UntilClosedAsync(DefaultConnectionContext connection, CancellationToken token)
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var registration = connection.ConnectionClosed.Register(closed.SetResult);
        await closed.Task.WaitAsync(token);
    }
}
