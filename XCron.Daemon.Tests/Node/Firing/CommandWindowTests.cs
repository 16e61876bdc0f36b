using XCron.Daemon.Node.Firing;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Node.Firing;

internal sealed class CommandWindowTests
{
    [Test]
    public async Task A_slow_command_that_throws_is_reported_although_no_other_follows()
    {
        var (clock, command, reported) = (new ManualClock(0), new TaskCompletionSource(), new List<Exception>());
        var window = new CommandWindow(clock, new Random(1));
        window.FailedLate += reported.Add;
        var adding = window.AddAsync(command.Task);
        clock.Advance(100);
        await adding;

        command.SetException(new InvalidOperationException());

        await Assert.ThatAsync(window.EndAsync, Throws.InvalidOperationException);
        Assert.That(reported, Has.Count.EqualTo(1));
    }

    [Test]
    public void After_a_slow_command_the_window_shrinks_to_one_again()
    {
        var (clock, context) = (new ManualClock(0), new ProcessContext());
        var window = new CommandWindow(clock, new Random(1));
        var (slow, next) = (new TaskCompletionSource(), new TaskCompletionSource());
        var adding = Task.CompletedTask;

        Assert.That(MayGoOn(() => adding = window.AddAsync(slow.Task)), Is.False);
        Assert.That(MayGoOn(() => clock.Advance(100)), Is.True);
        Assert.That(MayGoOn(() => adding = window.AddAsync(next.Task)), Is.False);
        Assert.That(MayGoOn(slow.SetResult), Is.False, "one command is still in progress");
        Assert.That(MayGoOn(next.SetResult), Is.True);

        bool MayGoOn(Action step)
        {
            context.Do(step);
            while (context.HasWork)
                context.Do(() => context.Drain());
            return adding.IsCompleted;
        }
    }
}
