using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Converts debts to and from the field "debts" of a LedgerMessage: as bytes for records, and in the generated class
/// for backups. A debt takes about seven bytes, because it is stored as three numbers that are usually small.
/// <para>
/// The first number is its time, minus the time of the debt before. The second is its span (from its time to its
/// deadline), minus the span of the debt before, or minus done_within for the first debt. The third has two bits for
/// the state, two bits for the status, and then the work. A debt never has the status Ok, so 0 means no status.
/// </para>
/// </summary>
internal static class DebtFormat
{
    private const int NumbersPerDebt = 3;
    private const int MaxBytesPerDebt = NumbersPerDebt * 10;
    private const int StatusShift = 2;
    private const int WorkShift = 4;
    private const int TwoBits = 0b11;

    public static byte[] Encode(ReadOnlySpan<Debt> debts, long withinMs)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(debts.Length * MaxBytesPerDebt);
        var writer = new WireWriter(buffer);
        var previous = new Previous(withinMs);
        foreach (ref readonly var debt in debts)
        {
            var (time, span, bits) = previous.NumbersOf(debt);
            writer.WriteSigned(time);
            writer.WriteSigned(span);
            writer.WriteSigned(bits);
        }

        var bytes = buffer[..writer.Written];
        ArrayPool<byte>.Shared.Return(buffer);
        return bytes;
    }

    /// <summary>Checks all debts, and keeps none of them.</summary>
    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static DebtSummary Summarize(ReadOnlySpan<byte> bytes, long withinMs)
    {
        var summary = new DebtSummary();
        var reader = new WireReader(bytes);
        var previous = new Previous(withinMs);
        while (!reader.AtEnd)
            summary.Add(previous.DebtOf(reader.ReadSigned(), reader.ReadSigned(), reader.ReadSigned()));
        return summary;
    }

    /// <param name="count">The number of debts, as <see cref="Summarize"/> has found it.</param>
    public static ImmutableArray<Debt> Decode(ReadOnlySpan<byte> bytes, long withinMs, int count)
    {
        var debts = GC.AllocateUninitializedArray<Debt>(count);
        var reader = new WireReader(bytes);
        var previous = new Previous(withinMs);
        foreach (ref var debt in debts.AsSpan())
            debt = previous.DebtOf(reader.ReadSigned(), reader.ReadSigned(), reader.ReadSigned());
        return ImmutableCollectionsMarshal.AsImmutableArray(debts);
    }

    public static void SetDebts(LedgerMessage message, ReadOnlySpan<Debt> debts)
    {
        var previous = new Previous(message.WithinMs);
        foreach (var debt in debts)
        {
            var (time, span, bits) = previous.NumbersOf(debt);
            message.Debts.AddRange([time, span, bits]);
        }
    }

    /// <exception cref="InvalidDataException">The numbers are invalid.</exception>
    public static ImmutableArray<Debt> DebtsOf(LedgerMessage message)
    {
        var numbers = message.Debts;
        if (numbers.Count % NumbersPerDebt != 0)
            throw new InvalidDataException($"The debts of a task have {numbers.Count} numbers.");

        var debts = ImmutableArray.CreateBuilder<Debt>(numbers.Count / NumbersPerDebt);
        var previous = new Previous(message.WithinMs);
        for (var index = 0; index < numbers.Count; index += NumbersPerDebt)
            debts.Add(previous.DebtOf(numbers[index], numbers[index + 1], numbers[index + 2]));
        return debts.MoveToImmutable();
    }

    private static InvalidDataException UnknownState(DebtState state) =>
        new($"This version does not know the state {(int)state} of a debt.");

    /// <summary>The debt before the next one. Each conversion moves it on. Inlined, to stay in registers.</summary>
    private struct Previous(long withinMs)
    {
        private long _timeMs;
        private long _spanMs = withinMs;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public (long Time, long Span, long Bits) NumbersOf(in Debt debt)
        {
            var bits = (int)debt.State | ((int)(debt.Status ?? 0) << StatusShift) | ((int)debt.Work << WorkShift);
            var numbers = (debt.ScheduledMs - _timeMs, debt.DeadlineMs - debt.ScheduledMs - _spanMs, bits);
            _timeMs = debt.ScheduledMs;
            _spanMs = debt.DeadlineMs - debt.ScheduledMs;
            return numbers;
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public Debt DebtOf(long time, long span, long bits)
        {
            _timeMs += time;
            _spanMs += span;
            var state = (DebtState)(bits & TwoBits);
            var status = (RunStatus)((bits >> StatusShift) & TwoBits);
            return new Debt(_timeMs, _timeMs + _spanMs)
            {
                State = state <= DebtState.Dismissed ? state : throw UnknownState(state),
                Status = status == RunStatus.Ok ? null : status,
                Work = WorkWords.Read(bits >> WorkShift),
            };
        }
    }
}
