using XCron.Daemon.Hosting;
using XCron.Daemon.Tests.Api;
using static XCron.Daemon.Hosting.MemberKeys;

namespace XCron.Daemon.Tests.Hosting;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class MissingKeysTests
{
    private readonly FixedTime _time = new();
    private readonly MissingKeys _keys;

    public MissingKeysTests() => _keys = new MissingKeys(_time);

    [Test]
    public void A_node_that_starts_beside_keys_is_shut_at_once() => Assert.That(_keys.MustShut([Live, None]));

    [Test]
    public void A_node_that_has_only_waited_for_the_others_is_shut_at_once()
    {
        Assert.That(_keys.MustShut([Unknown, Unknown]), Is.False);
        Assert.That(_keys.MustShut([Live, Unknown]));
    }

    [Test]
    public void A_node_that_was_running_gets_five_minutes([Values] bool wasAlone)
    {
        _keys.MustShut(wasAlone ? [] : [None, Unknown]);

        _time.NowMs += 299_999;
        Assert.That(_keys.MustShut([Live, Live]), Is.False);
        _time.NowMs += 1;
        Assert.That(_keys.MustShut([Live, Live]));
    }

    [Test]
    public void A_dead_member_shuts_nobody_and_its_restart_gives_no_new_time()
    {
        _keys.MustShut([None, None]);
        _time.NowMs += 300_000;

        Assert.That(_keys.MustShut([Down, None]), Is.False);
        Assert.That(_keys.MustShut([Live, None]));
    }
}
