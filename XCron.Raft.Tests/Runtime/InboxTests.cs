using System.Diagnostics;
using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Runtime;

/// <summary>When the reader of an inbox wakes, and when it is left to sleep.</summary>
internal sealed class InboxTests
{
    private const int SleepMs = 30;

    [Test]
    public void Fewer_patient_items_than_the_reader_asked_for_do_not_end_its_sleep()
    {
        var inbox = new Inbox<int>(10);
        inbox.TryPost(1, isPatient: true);

        var began = Stopwatch.GetTimestamp();
        inbox.Wait(SleepMs, patientToWake: 2);

        Assert.That(Stopwatch.GetElapsedTime(began).TotalMilliseconds, Is.GreaterThanOrEqualTo(SleepMs - 1));
    }

    [Test]
    [CancelAfter(10_000)]
    public void Enough_patient_items_or_any_other_item_end_it([Values] bool whileAsleep, [Values] bool isPatient)
    {
        var inbox = new Inbox<int>(10);
        var poster = new Thread(() => inbox.TryPost(1, isPatient: isPatient));
        poster.Start();
        if (!whileAsleep)
            poster.Join();

        inbox.Wait(Timeout.Infinite, patientToWake: isPatient ? 1 : 2);

        var items = new List<int>();
        inbox.Take(ref items);
        Assert.That(items, Has.Count.EqualTo(1));
        poster.Join();
    }

    [Test]
    [CancelAfter(10_000)]
    public void A_wake_and_a_close_end_it_too()
    {
        var inbox = new Inbox<int>(10);

        inbox.Wake();
        inbox.Wait(Timeout.Infinite, patientToWake: 2);
        inbox.Close();
        var none = new List<int>();
        inbox.Take(ref none);
        inbox.Wait(Timeout.Infinite, patientToWake: 2);

        Assert.That(inbox.TryPost(1), Is.False);
    }
}
