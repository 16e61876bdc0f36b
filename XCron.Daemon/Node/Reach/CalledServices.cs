using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Reach;

/// <summary>Reads from all tasks which services they call.</summary>
internal sealed class CalledServices(ITaskReader tasks, Suspects suspects, FiringOptions options, TimeProvider time)
{
    public const int MaxListed = 128;

    /// <summary>Limits the memory of a scan. Services that are known or have responded are counted beyond it.</summary>
    private const int MaxCounted = 4096;

    /// <summary>A finished task counts for so long, because similar ones, or its retry, may follow.</summary>
    private const long LingerMs = 60_000;

    /// <summary>
    /// Returns those of the known services that are still called, and <see cref="MaxListed"/> others: first those that
    /// have responded to this node, then those with most tasks.
    /// </summary>
    /// <param name="known">The services that some nodes reach and others do not. No limit leaves them out.</param>
    public Service[] List(IReadOnlySet<Service> known)
    {
        // A task stores when it will be removed, which follows from when it finished. So a task that is removed
        // earlier than this has been finished for longer than LingerMs.
        var expireAtMs = options.ExpireAtMs(time.GetUtcNow().ToUnixTimeMilliseconds() - LingerMs);
        Dictionary<Service, (bool HasResponded, int Tasks)> counts = [];
        Dictionary<TargetId, Service?> parsed = [];
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (task.ExpireAtMs != 0 && task.ExpireAtMs < expireAtMs)
                continue;

            var target = TargetId.Of(task.Definition, options.Sender.Accounts);
            if (ServiceOf(task.Definition, target, parsed) is not { } service)
                continue;

            var hasResponded = suspects.HasResponded(target);
            var hasRoom = counts.TryGetValue(service, out var count) || counts.Count < MaxCounted;
            if (hasRoom || hasResponded || known.Contains(service))
                counts[service] = (hasResponded, count.Tasks + 1);
        }

        return
        [
            .. counts.Keys.Where(known.Contains),
            .. counts.Keys.Except(known).OrderByDescending(service => counts[service]).Take(MaxListed),
        ];
    }

    /// <summary>
    /// Returns the service of a task. Parsing is slow, so the result is cached by target and scheme. The tasks of a
    /// service account are not cached, because each of them may or may not use the token of the account.
    /// </summary>
    private Service? ServiceOf(EncodedDefinition definition, TargetId target, Dictionary<TargetId, Service?> parsed)
    {
        try
        {
            var url = definition.Utf8Url;

            // A target has no scheme. The position of the colon tells "http:" from "https:".
            var key = new TargetId(target.Hash + (ulong)url.IndexOf((byte)':'));
            if (parsed.TryGetValue(key, out var service))
                return service;

            service = Service.Of(EncodedDefinition.Decode(definition.Bytes.ToArray()), options.Sender.Accounts);

            // The target of a task differs from the target of its URL only if the task has a service account.
            if (parsed.Count < MaxCounted && target == TargetId.OfUrl(url))
                parsed[key] = service;
            return service;
        }
        catch (InvalidDataException)
        {
            return null; // its runs fail on every node
        }
    }
}
