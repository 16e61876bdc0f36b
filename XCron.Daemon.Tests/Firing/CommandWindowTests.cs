using XCron.Daemon.Firing;
using XCron.Daemon.Tests.Simulation;

namespace XCron.Daemon.Tests.Firing;

internal sealed class CommandWindowTests
{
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
