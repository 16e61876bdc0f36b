using Microsoft.Extensions.Configuration;

namespace XCron.Raft.Tests.Hosting;

internal sealed class ClusterOptionsTests
{
    private const string Least = "Directory=data Address=a:1";

    [TestCase("Peers=a:1,b:1,")]
    [TestCase("peers:0=a:1 peers:1=b:1")]
    [TestCase("Peers:0=x:1 Peers=a:1,b:1")]
    public void A_list_is_an_array_or_a_text(string peers) =>
        Assert.That(Read($"{Least} {peers}").Peers, Is.EqualTo(["a:1", "b:1"]));

    [Test]
    public void All_keys_are_read_and_the_secret_is_not_printed()
    {
        var options = Read(
            $"{Least} Join=[::1]:2 SharedSecret=s3cret ElectionTimeoutMs=500 HeartbeatIntervalMs=50 "
            + "RequestTimeoutMs=2000 SnapshotLogBytes=9");

        var raft = options.Raft;
        Assert.That(
            (options.Directory, options.Address, options.Join.Single(), options.SharedSecret),
            Is.EqualTo(("data", "a:1", "[::1]:2", "s3cret")));
        Assert.That(
            new[] { raft.ElectionTimeout, raft.HeartbeatInterval, raft.RequestTimeout }.Select(t => t.TotalSeconds),
            Is.EqualTo([0.5, 0.05, 2]));
        Assert.That(raft.SnapshotLogBytes, Is.EqualTo(9));
        Assert.That($"{options}", Does.Contain("a:1").And.Not.Contain("s3cret"));
    }

    [Test]
    public void A_request_waits_longer_than_an_election_takes() =>
        Assert.That(Read($"{Least} ElectionTimeoutMs=2000").Raft.RequestTimeout, Is.EqualTo(TimeSpan.FromSeconds(6)));

    [TestCase("", "Raft:Directory is empty")]
    [TestCase("Directory=data", "Raft:Address has \"\"; must be host:port")]
    [TestCase("Directory=data Address=a", "Raft:Address has \"a\"")]
    [TestCase("Directory=data Address=[::1]", "Raft:Address has \"[::1]\"")]
    [TestCase("Directory=data Address=http://a:1", "Raft:Address has \"http://a:1\"")]
    [TestCase("Directory=data Address=0.0.0.0:1", "must be an address that others can call")]
    [TestCase(Least + " Join=a:1", "Raft:Join has only this node")]
    [TestCase("Directory=data Address:0=a:1", "Raft:Address is a list")]
    [TestCase(Least + " Peer=a:1,b:1", "Raft:Peer is unknown; the keys are ")]
    [TestCase(Least + " Peers=a:1;b:1", "Raft:Peers has \"a:1;b:1\"")]
    [TestCase(Least + " Peers=a:1,b:99999", "Raft:Peers has \"b:99999\"")]
    [TestCase(Least + " Peers=a:1 Join=b:1", "Raft:Peers and Raft:Join are both set")]
    [TestCase(Least + " ElectionTimeoutMs=1s", "Raft:ElectionTimeoutMs is \"1s\"; must be from 1")]
    [TestCase(Least + " RequestTimeoutMs=0", "Raft:RequestTimeoutMs is \"0\"")]
    [TestCase(Least + " ElectionTimeoutMs=50", "must be below ElectionTimeout")]
    public void A_mistake_is_named(string settings, string message) =>
        Assert.That(() => Read(settings), Throws.ArgumentException.With.Message.Contains(message));

    private static ClusterOptions Read(string settings) => ClusterOptions.Read(new ConfigurationBuilder()
        .AddCommandLine([.. settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(one => $"Raft:{one}")])
        .Build().GetSection("Raft"));
}
