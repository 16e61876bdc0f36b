using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Firing;

/// <summary>
/// Decides when the next command of claims, or of results, may be proposed. With a healthy disk, each command waits for
/// the previous one, so that more fits into it. If that takes long, because the disks are slow or there is no leader,
/// the next one is proposed anyway, until 32 are in progress.
/// </summary>
internal sealed class CommandWindow(TimeProvider time, Random random)
{
    private const int MaxCommands = 32;

    /// <summary>How long the next command waits. With a healthy disk, a command needs much less time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MinBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(500);

    private readonly List<Task> _underWay = [];

    /// <summary>A command has thrown after its loop went on. The loop may be idle, and would not notice.</summary>
    public event Action<Exception>? FailedLate;

    /// <summary>How long to wait after a command that was not applied.</summary>
    public Backoff Backoff { get; } = new(MinBackoff, MaxBackoff, random);

    /// <summary>Adds a command that was just proposed. Returns when the next one can be proposed.</summary>
    public async Task AddAsync(Task command)
    {
        _underWay.Add(command);

        // Wait for this command, not for any. Otherwise each one that ends is replaced, and the window never shrinks.
        // Only a full window waits for any command.
        var isFull = _underWay.Count >= MaxCommands;
        await Task.WhenAny(isFull ? _underWay : [command, Task.Delay(Patience, time, CancellationToken.None)]);
        if (!command.IsCompleted)
            _underWay[^1] = WatchAsync(command);
        foreach (var ended in _underWay.FindAll(static task => task.IsCompleted))
        {
            _underWay.Remove(ended);
            await ended;
        }
    }

    /// <summary>Waits for all commands, which end within the request timeout.</summary>
    public Task EndAsync() => Task.WhenAll(_underWay);

    private async Task WatchAsync(Task command)
    {
        try
        {
            await command;
        }
        catch (Exception failure)
        {
            FailedLate?.Invoke(failure);
            throw;
        }
    }
}
