using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// Stores which times of a task are done and which are dismissed, even after its history has dropped their runs.
/// <c>SettledRules</c> writes it, and the view reads it. Immutable. The bytes are decoded on first use.
/// <para>
/// It has four lists. Done, Dismissed and Extra are sets of times (<see cref="EvenTimeList"/>). Extra has the successes
/// for times that the schedule does not have. Forgotten has the spans about which nothing is known, for example because
/// a list was full. A time that is in no list is not done.
/// </para>
/// </summary>
/// <param name="encoded">A SettledTimesMessage. Do not modify it.</param>
internal sealed class SettledTimes(byte[] encoded)
{
    /// <summary>
    /// Limits the rows of Done. A row is a series of evenly spaced times: a first time, a step, and how many more
    /// follow. Monday to Friday is one row and a holiday splits it, so five years of working days take 320 rows.
    /// </summary>
    public const int MaxDone = 512;

    public const int MaxDismissed = 128;
    public const int MaxExtra = 16;
    public const int MaxForgotten = 16;

    public static SettledTimes None { get; } = new([]);

    public ReadOnlySpan<byte> Bytes => encoded;

    private SettledTimesMessage Message => field ??= SettledTimesMessage.Parser.ParseFrom(encoded);

    /// <summary>
    /// Returns why no task can have these times, or null. The text names the fields as a backup does.
    /// </summary>
    public static Wording? Refusal(SettledTimesMessage times)
    {
        var areValid = EvenTimeList.AreValid(times.Done, UnixTime.LastMs)
            && EvenTimeList.AreValid(times.Dismissed, UnixTime.LastMs)
            && EvenTimeList.AreValid(times.Extra, UnixTime.LastMs)
            && TakenTimes.AreValid(times.Forgotten);
        return areValid
            ? null
            : ImportRefusals.BadSettledTimes;
    }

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

    /// <summary>A copy that can be changed. Call <see cref="Build"/> once, after the last change.</summary>
    internal sealed class Draft(SettledTimesMessage times)
    {
        /// <summary>How many times <see cref="TakeOver"/> copies. Older times count as forgotten.</summary>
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

        /// <summary>After a wrong clock: makes all later times neither done nor forgotten. Dismissals stay.</summary>
        public void Rewind(long timeMs)
        {
            Undo(timeMs + 1, UnixTime.LastMs);
            TimeRange[] spans = [.. times.Forgotten];
            times.Forgotten.Clear();
            foreach (var span in spans)
                Forget(span.FirstMs, Math.Min(span.LastMs, timeMs));
        }

        /// <summary>Adds a forgotten span. An empty span changes nothing.</summary>
        public void Forget(long firstMs, long lastMs)
        {
            var span = new TimeRange { FirstMs = Math.Max(1, firstMs), LastMs = lastMs };
            var spans = times.Forgotten;
            if (span.FirstMs > span.LastMs)
                return;

            // The new span absorbs all spans that it overlaps.
            var index = spans.Count(other => other.LastMs < span.FirstMs);
            while (index < spans.Count && spans[index].FirstMs <= span.LastMs)
            {
                span.FirstMs = Math.Min(span.FirstMs, spans[index].FirstMs);
                span.LastMs = Math.Max(span.LastMs, spans[index].LastMs);
                spans.RemoveAt(index);
            }

            spans.Insert(index, span);
            if (spans.Count <= MaxForgotten)
                return;

            // There are too many spans, so the two oldest become one.
            spans[1].FirstMs = spans[0].FirstMs;
            spans.RemoveAt(0);
        }

        /// <summary>
        /// Adds the times of a task that a restore replaces. Of each list, it copies the newest times first.
        /// </summary>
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
                    // The last times of the row are copied, as far as there is room, and the times before them are
                    // forgotten. Without room, firstMs is after the row, so the whole row is forgotten.
                    var count = Math.Min(room, row.More + 1L);
                    var firstMs = count == 0 ? row.LastMs() + 1 : row.LastMs() - ((count - 1) * row.StepMs);
                    room -= count;
                    Forget(row.FirstMs, firstMs - 1);
                    foreach (var timeMs in rows.Between(firstMs, row.LastMs()))
                        add(timeMs);
                }
            }
        }

        /// <summary>
        /// Drops the oldest rows of a list that is too long, and marks their span as forgotten. Dropped extra times
        /// leave no such span, because it would make times of the schedule unknown.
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
            while (rows.Count > most)
            {
                Forget(rows[0].FirstMs, rows[0].LastMs());
                rows.RemoveAt(0);
            }
        }
    }
}
