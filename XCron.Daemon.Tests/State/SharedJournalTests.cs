using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class SharedJournalTests
{
    private static readonly ByteString Large = ByteString.CopyFrom(new byte[100_000]);

    [TestCase("shop/", "pay", ClusterVersion.V05, true, false)]
    [TestCase("job", "pay", ClusterVersion.V05, true, false)]
    [TestCase("pay/other/", "other", ClusterVersion.V05, true, false)]
    [TestCase("shop/", "shop", ClusterVersion.V04, false, true)]
    public void A_flood_drops_its_own_entries(string prefix, string by, ClusterVersion version, bool keeps, bool lacks)
    {
        var (journal, loaded, header) = (new Journal(() => version), new Journal(() => version), new SnapshotHeader());
        for (var time = 1; time <= 200; time++)
            journal.Add(time <= 5 ? Change(time, "pay/settle", "pay") : Change(time, $"{prefix}{time}", by));
        journal.WriteTo(header);
        loaded.Load(header);

        Assert.That(loaded.Entries.Count(static one => one.Decode().Name == "pay/settle"), Is.EqualTo(keeps ? 5 : 0));
        Assert.That(loaded.MayLack("pay/settle", 0), Is.EqualTo(lacks));
        Assert.That((loaded.MayLack("", 100), loaded.MayLack(prefix, 191)), Is.EqualTo((true, false)));
    }

    [TestCase("team1/", "team2/", "key", "key")]
    [TestCase("team1/", "team10/", "", "")]
    [TestCase("org/pay/", "org/shop/", "key", "key")]
    [TestCase("pay", "payroll", "10.0.0.1", "many")]
    [TestCase("p", "", "pay", "other")]
    public void A_flood_over_many_names_spares_another_team(string own, string other, string ownBy, string otherBy)
    {
        var (journal, random) = (NewJournal(), new Random(1));
        for (var time = 1; time <= 300; time++)
        {
            journal.Add(time <= 15
                ? Change(time, $"{own}/{time}", ownBy)
                : Change(time, other + random.GetString("abcdefp", 8), otherBy == "many" ? $"{time}" : otherBy));
        }

        Assert.That(journal.Entries.Count(static one => one.Decode().TimeMs <= 15), Is.EqualTo(15));
        Assert.That(journal.Entries[^1].Decode().TimeMs, Is.EqualTo(300));
        Assert.That((journal.MayLack($"{own}/", 0), journal.MayLack(other, 0)), Is.EqualTo((false, true)));
    }

    [Test]
    public void Whatever_is_dropped_is_known_to_be_missing_and_a_loaded_journal_drops_the_same()
    {
        var (journal, loaded, header, random) = (NewJournal(), NewJournal(), new SnapshotHeader(), new Random(1));
        var all = Enumerable.Range(1, 400).Select(time => Change(time, random.GetString("abcdefg", 3), "")).ToList();
        all[..200].ForEach(journal.Add);
        journal.WriteTo(header);
        loaded.Load(header);

        all[200..].ForEach(journal.Add);
        all[200..].ForEach(loaded.Add);

        var kept = journal.Entries.Select(static entry => entry.Order).ToList();
        Assert.That(all.All(one => kept.Contains(one.Order) || loaded.MayLack(one.Name, one.TimeMs)));
        Assert.That(loaded.Entries.Select(static entry => entry.Order), Is.EqualTo(kept));
        Assert.That(header.JournalGaps, Has.Count.AtMost(Journal.MaxGaps));
    }

    [Test]
    public void A_merge_keeps_changes_with_the_same_order_once_each_and_hides_no_gap()
    {
        var journal = NewJournal();
        journal.Add(Change(9, "new", ""));
        journal.NoteForgotten();

        foreach (var time in (int[])[1, 9, 1, 9])
            journal.Restore(new RestoreChange { Entry = Change(time, "old", "") });

        Assert.That(journal.Entries.Select(static entry => entry.Decode().Name), Is.EqualTo(["old", "new", "old"]));
        Assert.That((journal.MayLack("", 5), journal.MayLack("", 10)), Is.EqualTo((true, false)));
    }

    private static Journal NewJournal() => new(static () => ClusterVersions.Newest);

    private static ChangeEntry Change(long timeMs, string name, string by) =>
        new() { TimeMs = timeMs, Order = timeMs * 1000, Name = name, By = by, After = Large };
}
