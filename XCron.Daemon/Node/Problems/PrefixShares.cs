using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Problems;

/// <summary>Estimates how the memory of the tasks is shared among the beginnings of their names.</summary>
internal static class PrefixShares
{
    /// <summary>Of more tasks, about this many are read.</summary>
    private const int MaxSamples = 10_000;

    /// <summary>The largest first. A share is from 0 to 1. Tasks without a name have the empty prefix.</summary>
    public static IEnumerable<(string Prefix, double Share)> Of(ITaskReader tasks)
    {
        using var frozen = tasks.Freeze();
        var step = 1 + (frozen.Count / MaxSamples);
        var bytes = new Dictionary<string, long>(StringComparer.Ordinal);

        // A fixed step could always meet the same one of several teams that create tasks in turn.
        var random = new Random(frozen.Count);
        for (var shard = 0; shard < ShardId.Count; shard++)
        {
            using var some = frozen.Take(new ShardId(shard));
            for (var first = 0; first < some.Count; first += step)
            {
                var index = first + random.Next(step);
                if (index >= some.Count)
                    continue;
                var task = some[index].ToRecord();
                var prefix = PrefixOf(task.Definition.Name);
                bytes[prefix] =
                    bytes.GetValueOrDefault(prefix) + RecordCodec.WriteFrame(task, []) + TaskGrowth.Of(task);
            }
        }

        double total = bytes.Values.Sum();
        return bytes.OrderByDescending(static one => one.Value).ThenBy(static one => one.Key, StringComparer.Ordinal)
            .Select(one => (one.Key, one.Value / total));
    }

    /// <summary>Up to the first slash, or else the first other separator, or else a number at the end.</summary>
    private static string PrefixOf(string name)
    {
        var end = name.IndexOf('/', StringComparison.Ordinal) is >= 0 and var slash
            ? slash
            : name.AsSpan().IndexOfAny(":.-_");
        return name[..(end >= 0 ? end + 1 : Math.Min(name.Length, 1 + Math.Max(0, LastLetterOf(name))))];

        static int LastLetterOf(string name) => name.AsSpan().LastIndexOfAnyExceptInRange('0', '9');
    }
}
