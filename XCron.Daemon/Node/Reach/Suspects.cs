using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Node.Reach;

/// <summary>
/// The services that wait for a probe. Those that have responded before come first, and then those with most failures,
/// so that a flood of dead targets does not hide a real service. Thread-safe.
/// </summary>
internal sealed class Suspects
{
    /// <summary>Above this number, only real services are added, up to twice as many.</summary>
    private const int MaxWaiting = 1024;

    // A cache of the hosts that have responded. Each element holds the hash of one host, and a later host can replace
    // it. Threads use it without a lock.
    private readonly uint[] _responded = new uint[16_384];
    private readonly Lock _gate = new();
    private readonly Dictionary<Service, Suspect> _waiting = [];

    public ChangeSignal Added { get; } = new();

    public bool HasResponded(TargetId target) => _responded[target.Host % _responded.Length] == target.Host;

    public void NoteResponse(TargetId target) => _responded[target.Host % _responded.Length] = target.Host;

    public void Add(Suspect suspect)
    {
        lock (_gate)
        {
            if (_waiting.TryGetValue(suspect.Service, out var known))
                suspect = new(suspect.Service, known.IsReal || suspect.IsReal, known.Failures + suspect.Failures);
            else if (_waiting.Count >= MaxWaiting * (suspect.IsReal ? 2 : 1))
                return;
            _waiting[suspect.Service] = suspect;
        }

        Added.Set();
    }

    /// <summary>Removes the most urgent suspect that can be probed now.</summary>
    public Suspect? Take(Func<Suspect, bool> canProbe)
    {
        lock (_gate)
        {
            if (_waiting.Values.Where(canProbe).MaxBy(static one => (one.IsReal, one.Failures)) is not { } next)
                return null;

            // A full list drops its least urgent suspects, to make room for new ones. If a dropped service keeps
            // failing, its next attempt adds it again.
            if (_waiting.Count >= MaxWaiting)
            {
                var least = _waiting.Values.OrderBy(static one => (one.IsReal, one.Failures)).Take(MaxWaiting / 2);
                foreach (var suspect in least.ToArray())
                    _waiting.Remove(suspect.Service);
            }

            _waiting.Remove(next.Service);
            return next;
        }
    }
}

/// <param name="Service">What is to be probed.</param>
/// <param name="IsReal">Whether some node is known to have reached it.</param>
/// <param name="Failures">How many attempts of this node have got no response since the last probe.</param>
internal sealed record Suspect(Service Service, bool IsReal = true, int Failures = 0);
