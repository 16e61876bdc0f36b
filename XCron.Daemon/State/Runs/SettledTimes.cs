using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Contract;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Which times of a task are done and which are dismissed, whatever its history has forgotten. A time that is in
/// neither is not done, unless it is in a span that is marked as forgotten. Immutable. It is decoded only when asked.
/// </summary>
/// <param name="encoded">A SettledTimesMessage. Do not modify it.</param>
internal sealed class SettledTimes(byte[] encoded)
{
    /// <summary>Working days take one row a week, and one more for a holiday. Five years take about 320.</summary>
    public const int MaxDone = 512;

    public const int MaxDismissed = 128;
    public const int MaxExtra = 16;
    public const int MaxForgotten = 16;

    public static SettledTimes None { get; } = new([]);

    public ReadOnlySpan<byte> Bytes => encoded;

    private SettledTimesMessage Message => field ??= SettledTimesMessage.Parser.ParseFrom(encoded);

    /// <summary>Says in the words of a line why no task can have these times, or returns null.</summary>
    public static string? Refusal(SettledTimesMessage times) =>
        Array.TrueForAll(
            [times.Done, times.Dismissed, times.Extra], rows => EvenTimeList.AreValid(rows, UnixTime.LastMs))
        && TakenTimes.AreValid(times.Forgotten)
            ? null
            : "each list of settled_times must be sorted and must not overlap, and a row has step and more or neither";

    public bool IsDone(long timeMs) => Message.Done.Has(timeMs) || Message.Extra.Has(timeMs);

    public bool IsDismissed(long timeMs) => Message.Dismissed.Has(timeMs);

    /// <summary>Whether a time of this span may be done or dismissed without being stored.</summary>
    public bool HasForgotten(long firstMs, long lastMs) =>
        Message.Forgotten.Any(span => span.FirstMs <= lastMs && firstMs <= span.LastMs);

    /// <summary>The done times of a span and then the dismissed ones, without those of extra runs.</summary>
    public IEnumerable<long> Between(long firstMs, long lastMs) =>
        Message.Done.Between(firstMs, lastMs).Concat(Message.Dismissed.Between(firstMs, lastMs));

    public IEnumerable<long> ExtraBetween(long firstMs, long lastMs) => Message.Extra.Between(firstMs, lastMs);

    public Draft ToDraft() => new(SettledTimesMessage.Parser.ParseFrom(encoded));

    /// <summary>Collects changes. Use it once.</summary>
    internal sealed class Draft(SettledTimesMessage times)
    {
        /// <summary>Of a task that is replaced, so many times are taken over. Older ones become unknown.</summary>
        private const int MaxTakenOver = 10_000;

        public void Succeed(long timeMs, bool isExtra = false)
        {
            times.Dismissed.Exclude(timeMs, timeMs);
            (isExtra ? times.Extra : times.Done).Include(timeMs);
        }

        public void Dismiss(long timeMs)
        {
            if (!times.Done.Has(timeMs))
                times.Dismissed.Include(timeMs);
        }

        /// <summary>These times are no longer done.</summary>
        public void Undo(long firstMs, long lastMs)
        {
            times.Done.Exclude(firstMs, lastMs);
            times.Extra.Exclude(firstMs, lastMs);
        }

        /// <summary>No time after this one is done or unknown.</summary>
        public void Rewind(long timeMs)
        {
            Undo(timeMs + 1, UnixTime.LastMs);
            TimeRange[] spans = [.. times.Forgotten];
            times.Forgotten.Clear();
            foreach (var span in spans)
                Forget(span.FirstMs, Math.Min(span.LastMs, timeMs));
        }

        public void Forget(long firstMs, long lastMs)
        {
            var span = new TimeRange { FirstMs = Math.Max(1, firstMs), LastMs = lastMs };
            var spans = times.Forgotten;
            if (span.FirstMs > span.LastMs)
                return;

            var index = spans.Count(other => other.LastMs < span.FirstMs);
            for (; index < spans.Count && spans[index].FirstMs <= span.LastMs; spans.RemoveAt(index))
            {
                span.FirstMs = Math.Min(span.FirstMs, spans[index].FirstMs);
                span.LastMs = Math.Max(span.LastMs, spans[index].LastMs);
            }

            spans.Insert(index, span);
            if (spans.Count <= MaxForgotten)
                return;
            spans[1].FirstMs = spans[0].FirstMs;
            spans.RemoveAt(0);
        }

        /// <summary>Adds what another task knows.</summary>
        public void TakeOver(SettledTimes other)
        {
            var theirs = other.Message;
            var room = (long)MaxTakenOver;
            foreach (var span in theirs.Forgotten)
                Forget(span.FirstMs, span.LastMs);
            Take(theirs.Extra, timeMs => Succeed(timeMs, isExtra: true));
            Take(theirs.Dismissed, Dismiss);
            Take(theirs.Done, timeMs => Succeed(timeMs));

            void Take(RepeatedField<EvenTimes> rows, Action<long> add)
            {
                foreach (var row in rows.Reverse())
                {
                    var count = Math.Min(room, row.More + 1L);
                    var firstMs = count == 0 ? row.LastMs() + 1 : row.LastMs() - ((count - 1) * row.StepMs);
                    room -= count;
                    Forget(row.FirstMs, firstMs - 1);
                    foreach (var timeMs in rows.Between(firstMs, row.LastMs()))
                        add(timeMs);
                }
            }
        }

        /// <summary>The oldest rows make room. An extra run is no time of the schedule, so none becomes unknown.
        /// </summary>
        public SettledTimes Build()
        {
            Limit(times.Done, MaxDone);
            Limit(times.Dismissed, MaxDismissed);
            while (times.Extra.Count > MaxExtra)
                times.Extra.RemoveAt(0);
            return new(times.ToByteArray());
        }

        private void Limit(RepeatedField<EvenTimes> rows, int most)
        {
            for (; rows.Count > most; rows.RemoveAt(0))
                Forget(rows[0].FirstMs, rows[0].LastMs());
        }
    }
}
