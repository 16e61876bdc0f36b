using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether status, alerts and lists agree with each other and with the <see cref="RepairModel"/>.</summary>
internal sealed class AgreementChecks(History history, List<RepairModel> models, DebtVerdict verdict)
{
    private readonly ILookup<string, RepairModel> _models = models.ToLookup(static model => model.Task.Name);
    private readonly Dictionary<RepairModel, (long TimeMs, long AtMs)> _advised =
        new(ReferenceEqualityComparer.Instance);

    public void Check(IReadOnlyList<AlertCall> alerts)
    {
        foreach (var call in alerts)
        {
            foreach (var advice in call.Advice.Where(static advice => advice.IsRetry))
                CheckAdvice(advice, call.AtMs);
        }

        foreach (var answer in history.Operations.Where(static one => one.IsAcknowledged && one.Has("dry_run")))
            CheckWarning(answer);
        foreach (var survey in history.Surveys)
        {
            if (During(survey.Name, survey.Task, survey.Failing, survey.Unsettled, survey.Failed) is not { } model)
                continue;
            foreach (var wrong in WrongsOfLists(survey, model).Concat(WrongsOfStatus(survey, model)))
                verdict.Wrong(model.Task, wrong, survey.Task.InvokedMs);
            verdict.Count("surveys");
            CheckPromise(survey, model);
        }
    }

    private static (long TimeMs, string Repair) RepairOf(JsonElement row) =>
        (DebtAnswerChecks.MsOf(row, "scheduled_time"), row.GetProperty("repair").GetString()!);

    /// <summary>A time for which xcron advises no retry is still unsettled. Its row says why, in a caution.</summary>
    private static List<(long TimeMs, string Repair)> RepairsIn(ClientOperation list) =>
    [
        .. list.Data.GetProperty("runs").EnumerateArray()
            .Where(static row => RepairOf(row).Repair != "none" || row.TryGetProperty("caution", out _))
            .Select(RepairOf),
    ];

    /// <summary>Null unless all requests were answered, and the task has not changed meanwhile.</summary>
    private RepairModel? During(string name, params ClientOperation[] requests)
    {
        var endedMs = requests.Max(static request => request.EndedMs);
        return Array.TrueForAll(requests, static request => request.IsAcknowledged)
            && _models[name].LastOrDefault(model => model.AtMs <= endedMs) is { } last
            && last.AtMs < requests[0].InvokedMs ? last : null;
    }

    private void CheckAdvice(Advice advice, long atMs)
    {
        var model = _models[advice.Name].Last(model => model.AtMs <= atMs && model.Task.Revision == advice.Revision);
        var timeMs = advice.RunId is null
            ? advice.TimeMs
            : model.Runs.GetValueOrDefault(RunId.Parse(advice.RunId)!.Value.Sequence);
        if (model.Settled.TryGetValue(timeMs, out var settled))
            verdict.Wrong(model.Task, $"has an alert that advises a settled time ({settled}): {advice}", atMs);
        _advised[model] = (timeMs, atMs);
        verdict.Count("advised");
    }

    /// <summary>
    /// While status is all right, nothing is outstanding or failing. And its advice is never refused.
    /// </summary>
    private void CheckPromise(Survey survey, RepairModel model)
    {
        if (During(survey.Name, survey.Task, survey.Status) is not null
            && survey.Status.Data.GetProperty("ok").GetBoolean())
        {
            verdict.Count("all right");
            if (model.FailingMs != 0
                || survey.Task.Data.TryGetProperty("outstanding", out var late) && late.GetInt64() > 0)
                verdict.Wrong(
                    model.Task, "is failing or outstanding, and status is all right", survey.Status.InvokedMs);
        }

        foreach (var typed in survey.Typed.Where(typed =>
            typed.EndedMs != 0 && _models[survey.Name].Last(one => one.AtMs <= typed.EndedMs) == model))
        {
            verdict.Count("typed");
            if (typed.Code is ApiCode.BadRequest or ApiCode.NoSuchTask or ApiCode.Conflict)
                verdict.Wrong(
                    model.Task, $"advises a command that is refused: {typed.Body}: {typed.Text}", typed.EndedMs);
        }
    }

    private void CheckWarning(ClientOperation answer)
    {
        if (answer.IsExisting || During(models.Find(one => one.Task.Id == answer.TaskId)!.Task.Name, answer) is not
            { } model || !model.Settled.ContainsKey(RepairOf(answer.Data).TimeMs))
            return;
        if (!answer.Data.TryGetProperty("warnings", out _))
            verdict.Wrong(model.Task, $"would send a settled time without a warning: {answer.Body}", answer.EndedMs);
        verdict.Count("warned");
    }

    private IEnumerable<string> WrongsOfLists(Survey survey, RepairModel model)
    {
        var (unsettled, failed) = (RepairsIn(survey.Unsettled), RepairsIn(survey.Failed));
        var next = survey.Task.Data.TryGetProperty("next_repair", out var repair) ? RepairOf(repair) : default;
        foreach (var row in unsettled.Concat(failed).Append(next))
        {
            // A run that 0.4 has dismissed counts as unsettled until it ends.
            if (model.Settled.TryGetValue(row.TimeMs, out var how)
                && (how.By, row.Repair) != (SettledBy.Ledger, "wait"))
                yield return $"lists a settled time ({how}) as {row}";
        }

        if (failed.Exists(row => row.TimeMs > next.TimeMs))
            yield return $"has the next_repair {next}, and lists the later failure {failed.Max()}";
        if (model.Task.Older.Count != 0 || survey.Unsettled.Data.GetProperty("runs").GetArrayLength() == 1000)
            yield break;

        if (_advised.TryGetValue(model, out var advised) && advised.TimeMs != 0)
        {
            // After a change of the schedule, the list may have a caution in place of the retry.
            var mayCaution = HasNewSchedule(survey.Name.Split('/')[0], advised.AtMs, survey.Unsettled.EndedMs);
            if (!unsettled.Exists(row => row.TimeMs == advised.TimeMs
                && (row.Repair is "retry" or "make_up" || (mayCaution && row.Repair == "none"))))
                yield return $"has an alert that advises {advised.TimeMs}, which its list does not offer";
        }

        foreach (var row in failed.Append(next).Except(unsettled).Where(static row => row != default))
            yield return $"offers {row}, which is not among its unsettled times";
        foreach (var owedMs in model.Task.Owed.Except(unsettled.Select(static row => row.TimeMs)))
            yield return $"owes {owedMs}, which is not among its unsettled times";
    }

    /// <summary>Whether the first task of a chain got another format or time zone between two moments.</summary>
    private bool HasNewSchedule(string name, long fromMs, long toMs)
    {
        return ScheduleAt(fromMs) != ScheduleAt(toMs);

        (string?, string?) ScheduleAt(long atMs)
        {
            var definition = _models[name].LastOrDefault(model => model.AtMs <= atMs)?.Task.Definition;
            return (definition?.Format, definition?.Timezone);
        }
    }

    private IEnumerable<string> WrongsOfStatus(Survey survey, RepairModel model)
    {
        var isFailing = survey.Failing.Data.GetProperty("tasks").EnumerateArray()
            .Any(task => task.GetProperty("name").GetString() == survey.Name);
        if (model.FailingMs != 0 && !isFailing)
            yield return $"has failed for {model.FailingMs}, and status does not show it";
        if (model is { FailingMs: not 0, Task: { IsAlerted: false, Watch.OnlyLatest: false } })
            yield return $"has failed for {model.FailingMs}, and has no incident";

        // The model does not know the failures in a backup.
        if (history.BackupOf(survey.Name) is null && isFailing && model.Failed.IsEmpty)
            yield return "is failing in status, and all its failures are settled";
        if (model.Task.IsAlerted && !isFailing)
            yield return "has the incident of a failure, and status does not show it";
    }
}
