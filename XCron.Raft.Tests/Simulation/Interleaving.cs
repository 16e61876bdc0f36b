using System.Runtime.ExceptionServices;

namespace XCron.Raft.Tests.Simulation;

/// <summary>
/// The threads of one simulated process. While one of them is in the middle of its work, the others can get turns:
/// before each change of the disk, and before each call of Apply.
/// </summary>
/// <param name="random">Chooses the turns.</param>
/// <param name="threads">Each does one turn, and returns whether it had work.</param>
internal sealed class Interleaving(Random random, params Func<bool>[] threads)
{
    private readonly bool[] _isBusy = new bool[threads.Length];

    // It must not pass through the catch blocks of the interrupted thread, which goes on like a real one.
    private ExceptionDispatchInfo? _failure;

    public int Count => threads.Length;

    public bool Turn(int thread)
    {
        var hadWork = Run(thread);
        _failure?.Throw();
        return hadWork;
    }

    /// <summary>Does nothing outside of a turn.</summary>
    public void Meanwhile()
    {
        if (!_isBusy.Contains(true) || random.Next(4) != 0)
            return;

        for (var turns = random.Next(1, 2 * Count); turns > 0 && _failure is null; turns--)
        {
            if (random.Next(Count) is var thread && !_isBusy[thread])
                Run(thread);
        }
    }

    private bool Run(int thread)
    {
        _isBusy[thread] = true;
        try
        {
            return threads[thread]();
        }
        catch (Exception failure)
        {
            _failure ??= ExceptionDispatchInfo.Capture(failure);
            return true;
        }
        finally
        {
            _isBusy[thread] = false;
        }
    }
}
