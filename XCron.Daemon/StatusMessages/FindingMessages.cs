using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>Puts a finding into words by the declaration of its kind, and has what declarations share.</summary>
internal static class FindingMessages
{
    /// <summary>A finding that another finding causes gets only its title, because the cause says the rest.</summary>
    /// <param name="found">A problem or a notice.</param>
    /// <param name="language">The reader's.</param>
    /// <param name="defaultZone">For times that belong to no task.</param>
    /// <param name="readerZone">The zone for all times, if the reader has named one.</param>
    public static Finding WithWords(this Finding found, Language language, Zone defaultZone, Zone? readerZone)
    {
        if (readerZone is not null)
            found = WithRunsIn(readerZone, found);
        var message = Of(found, readerZone ?? defaultZone);
        var run = found.WaitsFor ?? found.Backfill?.Run ?? found.Run;
        var parts = message.PartsIn(language, run);
        if (ProblemKinds.Of(found).IsAllCaution?.Invoke(found) == true)
            parts = parts with { Caution = message.Explanation.In(language) };

        // A finding about waiting times keeps its whole message, which describes the run that they wait for.
        var isShort = found.CausedBy is not null && found.WaitsFor is null;
        return found with
        {
            Message = isShort ? parts.Title : message.In(language),
            Parts = isShort ? new() { Title = parts.Title } : parts,
            Next = message.NextIn(language),
            Actions = ActionMessages.Describe(found.Actions ?? run?.Actions ?? ActionsOf(message), run, language),
            Tasks = found.Tasks?.Take(Findings.MaxOfKind),
            Page = PageOf(found),
            WaitsFor = found.WaitsFor?.WithWords(language, found.IsOfMany ? [] : LabelsOf(found)),
            Run = found.Run?.WithWords(language),
        };
    }

    /// <param name="zone">For times that belong to no task.</param>
    public static Message Of(Finding found, Zone zone) => ProblemKinds.Of(found).Words(found, zone);

    /// <summary>The all-clear.</summary>
    /// <param name="found">The problem as it was reported.</param>
    /// <param name="zone">For the time at which it began.</param>
    public static Message OfEnd(Finding found, Zone zone)
    {
        var title = found switch
        {
            { Detail: Findings.Removed } =>
                new($"Node {found.Name} is no longer a member", $"节点 {found.Name} 已不再是集群成员"),

            // The tasks of the rest may still be in trouble, under their own names.
            { Rest: true } =>
                new($"Status now names all problems of the kind {found.Kind}", $"状态现已列出所有 {found.Kind} 问题"),
            _ => ProblemKinds.Of(found).EndTitle?.Invoke(found)
                ?? new("This has ended: {0}", "已结束：{0}", Of(found, zone).Title),
        };
        var began = InWords.TimeInZone(found.Since!.Value.UnixMs, zone);
        return new(title, new("The problem began on {0}.", "问题开始于 {0}。", began));
    }

    public static Message Say(string english, string chinese, Wording? body = null) =>
        new(new(english, chinese), body ?? Wording.None);

    /// <summary>The numbers of a finding, or else its detail, which is often an error.</summary>
    public static Wording PhraseOf(Finding found) => ProblemKinds.Of(found).Figures?.Invoke(found)
        ?? new(found.Detail ?? "", StoredErrors.InChinese(found.Detail ?? ""));

    /// <summary>Makes a sentence of <see cref="PhraseOf"/>: "5 % are free" becomes "Only 5 % are free."</summary>
    public static Wording DetailOf(Finding found, string english = "The cause:", string chinese = "原因：")
    {
        var phrase = PhraseOf(found with { Detail = PlainText.Of(found.Detail ?? "").TrimEnd('.') });
        return phrase.English.Length == 0
            ? Wording.None
            : new($"{english} {PlainText.Of(phrase.English)}.", $"{chinese}{PlainText.Of(phrase.Chinese)}。");
    }

    public static string[] LabelsOf(Finding found) =>
        [.. (found.Tasks ?? []).Select(static task => task.Name ?? task.TaskId)];

    /// <summary>A sentence with the first tasks of a finding, each with its detail.</summary>
    public static Wording NamesOf(Finding found, Wording? beforeDetail = null)
    {
        var verb = beforeDetail ?? Wording.None;
        var tasks = (found.Tasks ?? []).Take(Findings.MaxNamedTasks).ToArray();
        var names = Wording.JoinNonEmpty(new(", ", "、"), tasks.Select(task => task.Detail is null
            ? Wording.Same(task.Name ?? task.TaskId)
            : new(
                $"{task.Name ?? task.TaskId} ({verb.English}{PlainText.Of(task.Detail)})",
                $"{task.Name ?? task.TaskId}（{verb.Chinese}{PlainText.Of(task.Detail)}）")));
        var rest = found.More ? new(" and more", " 等")
            : found.Count > tasks.Length ? new($" and {found.Count - tasks.Length} more", $" 等 {found.Count} 个任务")
            : Wording.None;
        var label = tasks.Length == 1 && rest.English.Length == 0 ? "Affected task" : "Affected tasks";
        return new($"{label}: {names.English}{rest.English}.", $"涉及 {names.Chinese}{rest.Chinese}。");
    }

    /// <summary>The path in the console at which a person goes on, or null.</summary>
    public static string? PageOf(Finding found)
    {
        var run = found.WaitsFor ?? found.Backfill?.Run ?? found.Run;
        var task = run?.TaskId ?? found.Tasks?.FirstOrDefault()?.TaskId;
        return ProblemKinds.Of(found).Page?.Invoke(found) ?? (task is null ? null : $"tasks/{task}");
    }

    /// <summary>A backfill keeps its own zone, because the dates in its command are those of its chain.</summary>
    private static Finding WithRunsIn(Zone zone, Finding found)
    {
        return found with
        {
            Run = InZone(found.Run),
            WaitsFor = InZone(found.WaitsFor),
            Backfill = found.Backfill is { } backfill ? backfill with { Run = InZone(backfill.Run) } : null,
        };

        TaskTime? InZone(TaskTime? run) => run is null ? null : run with { Timezone = zone.Timezone };
    }

    private static NextStep[]? ActionsOf(Message message) =>
        message.Next is { Action: NextActions.ResumeQueue or NextActions.ContinueBackfill } next ? [next] : null;
}
