using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether apply and changeTasks did what their responses say, and nothing else.</summary>
internal sealed class SetChecks(History history, Action<string> wrong)
{
    /// <summary>How often what the checks are about has happened.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    public void Check()
    {
        foreach (var (apply, file) in history.Applies)
        {
            Count(apply.IsAcknowledged ? "applied" : apply.IsInDoubt ? "applies in doubt" : "applies refused");
            if (apply.IsAcknowledged && !history.CensusesDuring(apply).Any(census => Matches(census, apply, file)))
                wrong($"acknowledged, and the set {file.Set} was never as asked: {apply}");
        }

        // A refused apply, a part of one and a mixture of two all leave a set that nobody may have written.
        foreach (var (before, census) in history.Censuses.Zip(history.Censuses.Skip(1)))
        {
            if (census.Cause == Cause.Apply && !history.Applies.Exists(apply =>
                MayHaveWritten(apply.Operation, census.AtMs) && Matches(census, apply.Operation, apply.File)
                && KeepsOthers(before, census, apply.Operation, apply.File)))
                wrong($"no apply that was accepted or is in doubt asked for the result of {census}");
        }

        Bulk[] changes = [.. history.Operations.Where(static asked => asked.Call == "changeTasks").Select(Bulk.Of)];
        foreach (var change in changes.Where(static change => change.Operation.IsAcknowledged))
            CheckDone(change);
        foreach (var happened in history.Log.Where(static happened => happened.Cause == Cause.BulkChange))
            CheckAsked(happened, changes);
    }

    private static bool MayHaveWritten(ClientOperation asked, long atMs) =>
        asked.InvokedMs <= atMs && (asked.IsInDoubt || (asked.IsAcknowledged && atMs <= asked.EndedMs));

    private bool Matches(Census census, ClientOperation apply, SetFile file) =>
        census.Queues.GetValueOrDefault(file.Queue) == file.MaxConcurrent
        && file.Tasks.All(asked => census.Find(asked.Name) is { Definition: var stored } task
            && (stored.Set, stored.Format, stored.Queue, stored.Title, stored.Url, stored.Paused)
                == (file.Set, asked.Format, asked.Queue, asked.Title, asked.Url, asked.IsPaused)
            && stored.Body.ToStringUtf8() == asked.CallbackBody
            && (task.IsPaused || !asked.IsPaused || WasResumedSince(apply, task, census)))
        && (!file.Prunes || census.Tasks.Count(task => task.Definition.Set == file.Set) == file.Tasks.Count);

    /// <summary>
    /// A task keeps its id, and a pause by an operator stays. Tasks that the file lacks stay as they are, unless they
    /// are pruned.
    /// </summary>
    private bool KeepsOthers(Census before, Census census, ClientOperation apply, SetFile file) =>
        before.Tasks.Where(static task => task.Definition.Set.Length > 0).All(task =>
            (file.Tasks.FirstOrDefault(asked => asked.Name == task.Name), census.Find(task.Name)) switch
            {
                (_, null) => file.Prunes && task.Definition.Set == file.Set,
                (null, var after) => after.Definition.Equals(task.Definition),
                var (asked, after) => after.Id == task.Id
                    && (after.IsPaused == (asked.IsPaused || (task.IsPaused && !task.Definition.Paused))
                        || (!after.IsPaused && WasResumedSince(apply, task, census))),
            });

    /// <summary>If an operator resumes a task during an apply, the task may stay resumed.</summary>
    private bool WasResumedSince(ClientOperation apply, SeenTask task, Census census) => history.Log.Exists(happened =>
        happened is { Kind: LogKind.Resume, Cause: Cause.BulkChange } && happened.Task == task.Id
        && apply.InvokedMs <= happened.AtMs && happened.AtMs <= census.AtMs);

    /// <summary>Each task that was there all the time is changed, or is named in the response.</summary>
    private void CheckDone(Bulk change)
    {
        Count("bulk changes");
        var refused = change.Operation.Data.GetProperty("errors").EnumerateArray()
            .Select(static error => error.GetProperty("task_id").GetString()).ToHashSet();
        Census[] censuses = [.. history.CensusesDuring(change.Operation)];
        foreach (var task in censuses[0].Tasks.Where(task => change.Matches(task.Name)))
        {
            var isDone = Array.Exists(censuses, census => census.Find(task.Name) is not { } now || now.Id != task.Id
                || change.Kind switch
                {
                    LogKind.Pause => now.IsPaused,
                    LogKind.Resume => !now.IsPaused,
                    _ => false,
                });
            if (!isDone && !refused.Contains(task.Id.ToString()))
                wrong($"acknowledged, and {task} is as before: {change.Operation}, {change.Operation.Body}");
        }
    }

    /// <summary>A bulk change that stops at an error keeps what it has written.</summary>
    private void CheckAsked(LogEvent happened, Bulk[] changes)
    {
        if (happened.Kind == LogKind.Follow)
            return;
        var name = happened.Before!.Definition.Name;
        if (!Array.Exists(changes, change => change.Kind == happened.Kind && change.Matches(name)
            && change.Operation.InvokedMs <= happened.AtMs
            && (change.Operation.Code is null or ApiCode.NoLeader || happened.AtMs <= change.Operation.EndedMs)))
            wrong($"no changeTasks asked for this change of {name}: {happened}");
    }

    private void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;

    private sealed record Bulk(ClientOperation Operation, LogKind Kind, string Prefix)
    {
        public static Bulk Of(ClientOperation operation)
        {
            var body = JsonElement.Parse(operation.Body);
            return new Bulk(
                operation,
                Enum.Parse<LogKind>(body.GetProperty("action").GetString()!, ignoreCase: true),
                body.GetProperty("name_prefix").GetString()!);
        }

        public bool Matches(string name) => name.StartsWith(Prefix, StringComparison.Ordinal);
    }
}
