using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class FormerIncidentQuotaTests
{
    private static readonly TaskRecord Failing = new()
    {
        Id = new TaskId(1), CreateTimeMs = 1, DefinitionBytes = [], Revision = 1, Phase = TaskPhase.Scheduled,
    };

    [Test]
    public void A_full_table_replaces_the_incident_that_a_search_of_all_would_find([Range(1, 3)] int seed)
    {
        var random = new Random(seed);
        var deliveries = new AlertDeliveries();
        var table = new IncidentTable(deliveries);
        var room = new FormerIncidentQuota(table, deliveries);
        deliveries.Record(new RecordAlert { Address = 77, Configured = { 77 } });
        for (var task = 1UL; task < 3500; task++)
        {
            if (random.Next(300) == 0)
            {
                var told = table.LastNotification - random.Next(700);
                deliveries.Record(new RecordAlert { Address = 77, Configured = { 77 }, Told = told });
                table.RemoveDeliveredEnds();
            }

            if (random.Next(10) == 0 && table.FindOpen(KeyOf(task - (ulong)random.Next(900))) is { } open)
            {
                if (random.Next(3) == 0)
                    table.Renew(open, nowMs: 1);
                else if (random.Next(2) == 0)
                    table.End(open, nowMs: 1, needsNotification: true);
                else
                    table.Update(new Incident(open) { Final = true });
            }

            var delivered = deliveries.ToAny;
            var reported = table.All.Where(one => one.IsOfTask() && one.LastNotification() <= delivered).ToList();
            var replaceable = reported.Find(static one => one.Closed != 0 || one.Final)
                ?? (reported.Count > IncidentQuota.MaxTasks / 2 ? reported[0] : null);
            var isFull = table.TaskCount == IncidentQuota.MaxTasks;

            var begun = room.Begin(KeyOf(task), Failing, nowMs: 1, wasFailing: false);

            Assert.That(begun.IsOfTask(), Is.EqualTo(!isFull || replaceable is not null));
            if (replaceable is not null)
                Assert.That(table.Contains(replaceable.Key()), Is.EqualTo(!isFull));
        }

        Assert.That(table.IsSound());
    }

    private static IncidentKey KeyOf(ulong task) => new(IncidentKind.RunsOutstanding, task);
}
