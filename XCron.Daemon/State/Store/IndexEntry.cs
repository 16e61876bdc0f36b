using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace XCron.Daemon.State.Store;

/// <summary>A task in a <see cref="LocationIndex"/>: its id, its location and its <see cref="ScanKeys"/>.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct IndexEntry(TaskId task, uint location, ScanKeys keys)
{
    public const int Bytes = 22;

    /// <summary>Stands for "no run". It is later than any time that a task can have.</summary>
    public const long NeverMs = (1L << (64 - KindBits)) - 1;

    private const int KindBits = 16;

    private ulong _timeAndKind = (ulong)Math.Clamp(keys.EarliestRunMs, 0, NeverMs) << KindBits;

    public long Id { get; } = task.Value;

    public uint Location { get; init; } = location;

    public TaskTraits Traits { get; } = keys.Traits;

    public byte Queue { get; } = keys.Queue;

    public readonly TaskId Task => new(Id);

    /// <inheritdoc cref="TaskFrame.EarliestRunMs"/>
    public readonly long EarliestRunMs => (long)(_timeAndKind >> KindBits);

    /// <summary>The task's next run is not before this time. A paused task has none.</summary>
    public readonly long MinNextRunMs => (Traits & TaskTraits.Paused) != 0 ? NeverMs : EarliestRunMs;

    /// <summary>The task's next run is not after this time. With jitter or an open run, only the task knows.</summary>
    public readonly long MaxNextRunMs =>
        MinNextRunMs == 0 || (Traits & (TaskTraits.Delayed | TaskTraits.Paused)) == TaskTraits.Delayed
            ? long.MaxValue
            : MinNextRunMs;

    /// <summary>Belongs to <see cref="TaskKinds"/>. It is 0 after each change of the task.</summary>
    public ushort Kind
    {
        readonly get => (ushort)_timeAndKind;
        set => _timeAndKind = (_timeAndKind >> KindBits << KindBits) | value;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly bool Passes(in ScanFilter filter) =>
        (Traits & filter.Traits) == filter.Traits && (Traits & filter.WithoutTraits) == 0
        && EarliestRunMs <= filter.DueByMs && (filter.Queue is null || Queue == filter.Queue)
        && filter.Window?.MayHave(MinNextRunMs, MaxNextRunMs, Id, Id, Traits) != false;
}
