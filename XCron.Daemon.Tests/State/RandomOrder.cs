using Google.Protobuf;
using XCron.Daemon.State.Machine;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>Puts most watched tasks of <see cref="RichCommands"/> in order, and takes some out again.</summary>
internal static class RandomOrder
{
    public static TaskCommand Enrich(TaskCommand command, SchedulerState state, Random random)
    {
        var skipping = StateFixture.AllOf(state).Find(static task => task.IsInOrder && task.Skips(task.NextDueMs));
        if (skipping is not null && random.Next(4) == 0)
        {
            var off = new TaskDefinition(TaskDefinition.Parser.ParseFrom(skipping.DefinitionBytes))
            {
                InOrder = false,
                Needs = "",
            };
            var (id, revision) = (skipping.Id.Value, skipping.Revision);
            return new() { Update = new() { TaskId = id, Revision = revision, Definition = off.ToByteString() } };
        }

        foreach (var task in command.Create?.Tasks ?? [])
            task.Definition = InOrder(task.Definition, random, needs: "");
        foreach (var task in command.Import?.Tasks ?? [])
            task.Definition = InOrder(task.Definition, random, needs: "missing/a missing/b");
        if (command.Update is { } update)
            update.Definition = InOrder(update.Definition, random, needs: "");
        foreach (var watch in command.Watch?.Tasks ?? [])
            watch.Owed.Later = random.Next(3);
        return command;
    }

    private static ByteString InOrder(ByteString encoded, Random random, string needs)
    {
        var task = TaskDefinition.Parser.ParseFrom(encoded);
        if (task.DoneWithinMs == 0 || random.Next(3) == 0)
            return encoded;

        (task.InOrder, task.Needs, task.OnlyLatest, task.DeadlineMs) = (true, needs, false, 0);
        (task.Misfire, task.Overlap) = (Misfire.FireOnce, Overlap.Queue);
        return task.ToByteString();
    }
}
