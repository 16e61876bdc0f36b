using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class DebtListTests
{
    private const long WithinMs = 300_000;

    /// <summary>Less than the debts of a full ledger take when they are decoded, or encoded again.</summary>
    private const int FewBytes = 2000;

    [Test]
    public void A_ledger_answers_as_its_plain_debts_do_before_and_after_it_is_stored([Range(1, 3)] int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 200; round++)
        {
            var debts = Enumerable.Range(1, random.Next(6)).Select(day => new Debt(day * 1000, random.Next())
            {
                State = (DebtState)random.Next(3),
                Status = random.Next(2) == 0 ? null : (RunStatus)random.Next(1, 4),
                Work = (Work)random.Next(5),
            }).ToList();
            var olderCount = debts.Count == 0 ? 0 : random.Next(3);
            var outstanding = debts.FindAll(static debt => debt.State == DebtState.Outstanding);
            var expected = (
                debts.Count,
                debts.Exists(static debt => debt.State != DebtState.Dismissed),
                debts.Exists(static debt => debt is { ScheduledMs: 2000, State: DebtState.Dismissed }),
                (outstanding.Sum(debt => debt == debts[0] ? Math.Max(1L, olderCount) : 1),
                    outstanding.FirstOrDefault().ScheduledMs),
                debts.Min(static debt => debt.State == DebtState.InTime ? (long?)debt.DeadlineMs : null)
                    ?? long.MaxValue);

            var fresh = new Ledger { Spec = new(WithinMs, false), OlderCount = olderCount, Debts = [.. debts] };

            foreach (var ledger in new[] { fresh, Stored(fresh), fresh.CopyEncoded() })
            {
                var deadlineMs = DebtRules.NextDeadlineMs(TaskOf(ledger), ledger);
                Assert.That(
                    (ledger.Count, ledger.HasDebts, ledger.Dismisses(2000), ledger.CountOutstanding(), deadlineMs),
                    Is.EqualTo(expected));
                Assert.That(ledger.Debts, Is.EqualTo(debts));
            }
        }
    }

    [Test]
    public void Encoded_debts_keep_their_deadlines_when_done_within_changes()
    {
        var changed = Stored(Full()) with { Spec = new(2 * WithinMs, false) };

        Assert.That(Stored(changed).Debts, Is.EqualTo(Full().Debts));
    }

    [Test]
    public void A_task_with_a_full_ledger_is_read_and_written_back_without_converting_its_debts()
    {
        var large = new LargeTask(TaskOf(Full()), frameBytes: 6000);
        var frame = new byte[8000];
        ReadAndWrite();

        var before = GC.GetAllocatedBytesForCurrentThread();
        ReadAndWrite();

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(FewBytes));

        void ReadAndWrite()
        {
            var task = DebtRules.Carry(large.Record, ClusterVersions.Newest);
            _ = (task.Ledger!.CountOutstanding(), task.Skips(60_000), DebtRules.NextDeadlineMs(task, task.Ledger));
            _ = (task.EstimateBytes(), RecordCodec.WriteFrame(task, frame));
        }
    }

    [Test]
    public void A_reader_that_decodes_the_debts_does_not_leave_them_in_the_store()
    {
        var large = new LargeTask(TaskOf(Full()), frameBytes: 6000);

        Assert.That(large.Record.Ledger!.Debts == large.Record.Ledger!.Debts, Is.False, "each has its own array");
    }

    [TestCase(new long[] { 1, 0, 3 }, "state 3")]
    [TestCase(new long[] { 1, 0, 9 << 4 }, "work 9")]
    [TestCase(new long[] { 1, 0, 0, 1 }, "no end")]
    public void Invalid_debts_are_refused_when_the_task_is_read(long[] numbers, string error) => Assert.That(
        () => LedgerFormat.Read(new LedgerMessage { Debts = { numbers } }.ToByteArray()),
        Throws.TypeOf<InvalidDataException>().With.Message.Contains(error));

    private static Ledger Full() => new()
    {
        Spec = new(WithinMs, false),
        Debts = [.. Enumerable.Range(1, Ledger.MaxDebts).Select(static i => new Debt(i * 60_000L, i * 60_001L))],
    };

    private static TaskRecord TaskOf(Ledger ledger) => new()
    {
        Id = new TaskId(1), CreateTimeMs = 1, DefinitionBytes = [], Revision = 1, Phase = TaskPhase.Scheduled,
        Ledger = ledger,
    };

    private static Ledger Stored(Ledger ledger) =>
        RecordCodec.Read(TaskFrame.MessageOf(TaskFrame.ToBytes(TaskOf(ledger))), queue: null).Ledger!;
}
