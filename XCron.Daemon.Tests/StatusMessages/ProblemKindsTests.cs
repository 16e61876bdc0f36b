using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.StatusMessages;

internal sealed class ProblemKindsTests
{
    [TestCase("certificate_expiring", "b", ExpectedResult = true)]
    [TestCase("certificate_expiring", "a", ExpectedResult = false)]
    [TestCase("clock_wrong", "b", ExpectedResult = true)]
    [TestCase("node_not_ready", "b", ExpectedResult = true)]
    [TestCase("second_cluster", "b", ExpectedResult = true)]
    [TestCase("stranger", "b", ExpectedResult = true)]
    [TestCase("link_broken", "b", "a", ExpectedResult = true)]
    [TestCase("link_broken", "a", "b", ExpectedResult = true)]
    [TestCase("writes_refused", "b", ExpectedResult = true)]
    [TestCase("writes_refused", null, ExpectedResult = false)]
    [TestCase("writes_failing", "b", ExpectedResult = true)]
    [TestCase("writes_failing", "a", ExpectedResult = false)]
    [TestCase("writes_failing", null, ExpectedResult = true)]
    [TestCase("node_cloned", "a", ExpectedResult = true)]
    [TestCase("queue_paused", "b", ExpectedResult = false)]
    public bool A_problem_can_hide_behind_member_b_only_while_it_is_silent(
        string kind, string? name, string? peer = null)
    {
        var reported = new Finding { Kind = kind, Name = name, Peer = peer };
        var mayHide = ProblemKinds.Of(reported).MayHide ?? (static (_, _) => false);

        Assert.That(mayHide(reported, new HashSet<string?>()), Is.False);
        return mayHide(reported, new HashSet<string?> { "b" });
    }

    /// <summary>With another subject, an upgrade would end each open alert, and send it anew.</summary>
    [TestCase("outage", " 5000")]
    [TestCase("certificate_expiring", " n d")]
    [TestCase("backfill_stopped", " 7")]
    [TestCase("times_waiting", " 8 w")]
    [TestCase("link_broken", " n p")]
    [TestCase("runs_expired", " f")]
    [TestCase("runs_unresolved", " 9")]
    [TestCase("writes_refused writes_failing restore_unfinished ahead_of_clock", "")]
    [TestCase("clock_wrong stranger node_not_ready node_cloned second_cluster data_lost alerts_undeliverable", " n")]
    [TestCase("queue_paused needs_broken predecessor_missing runs_retrying runs_waiting runs_paused", " n")]
    [TestCase("retry_failed queue_backlog", " n")]
    public void An_incident_has_the_subject_that_earlier_releases_gave_it(string kinds, string subject)
    {
        foreach (var kind in kinds.Split(' '))
        {
            var found = new Finding
            {
                Kind = kind, Name = "n", Detail = "d", Peer = "p", FamilyKey = "f", Until = new(5000),
                Tasks = [new() { TaskId = "9" }],
                WaitsFor = new() { TaskId = "8", Name = "w", ScheduledTime = default },
                Backfill = new()
                {
                    TaskId = "7", Name = "", State = "", Since = default, Until = default, Timezone = "", Total = 0,
                    Done = 0, StartTime = default,
                },
            };
            var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"share{kind}{subject}"));

            Assert.That(
                StoredFindings.KeyOf(found, "share"),
                Is.EqualTo(new IncidentKey(IncidentKind.Finding, BinaryPrimitives.ReadUInt64LittleEndian(hash))),
                kind);
        }
    }

    [Test]
    public void Each_cause_is_declared_before_its_consequence() => Assert.That(
        ProblemKinds.All.Values.SelectMany(static kind => kind.Causes).Select(static cause => cause.Kind),
        Is.Not.Empty.And.None.Null);
}
