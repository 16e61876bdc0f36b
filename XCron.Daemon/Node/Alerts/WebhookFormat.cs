using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>The JSON of an alert for programs.</summary>
internal static class WebhookFormat
{
    /// <summary>Others are only counted.</summary>
    private const int MaxIncidents = 100;

    public static void Write(Utf8JsonWriter json, AlertMessage message, DateTimeOffset now)
    {
        json.WriteStartObject();
        json.WriteString("title"u8, message.Title);
        json.WriteString("time"u8, CallbackRequest.UnixSeconds(now.ToUnixTimeMilliseconds()));
        json.WriteStartArray("incidents"u8);
        foreach (var incident in message.Incidents.Take(MaxIncidents))
            WriteIncident(json, incident, message);
        json.WriteEndArray();
        json.WriteNumber("more"u8, message.Count - Math.Min(message.Incidents.Count, MaxIncidents));
        json.WriteEndObject();
    }

    private static void WriteIncident(Utf8JsonWriter json, Incident incident, AlertMessage message)
    {
        json.WriteStartObject();
        var found = message.FindingOf(incident);
        var isOfOneTask = found.Is(TaskProblems.TasksFailing) && !found.IsOfMany;
        json.WriteString("kind"u8, isOfOneTask ? TaskProblems.TaskFailingName : found.Kind);
        json.WriteBoolean("over"u8, AlertMessage.IsOver(incident));
        if (incident.Dismissed)
            json.WriteBoolean("dismissed"u8, true);
        if (message.IsReminder(incident))
            json.WriteBoolean("reminder"u8, true);
        json.WriteString("since"u8, CallbackRequest.UnixSeconds(found.Since!.Value.UnixMs));
        if (ProblemKinds.Of(found).IsPast)
            json.WriteString("until"u8, CallbackRequest.UnixSeconds(found.Until!.Value.UnixMs));
        else if (AlertMessage.IsOver(incident))
            json.WriteString("until"u8, CallbackRequest.UnixSeconds(incident.EndedMs));
        json.WriteString("name"u8, found.Name ?? "");
        var details = message.DetailsOf(incident);
        if (details is { Title: not "" })
            json.WriteString("title"u8, details.Title);
        json.WriteString("detail"u8, details?.Detail ?? found.Detail ?? "");
        var words = message.MessageOf(incident);
        json.WriteString("message"u8, words.In(message.Language));
        if (words.Next?.Command is { } command)
            json.WriteString("command"u8, command);
        if (details is not null)
            WriteTask(json, incident, details);
        else if (found is { IsOfMany: false, Run: { } run })
            WriteRun(json, incident, run, hasRunId: true);
        else if (!AlertMessage.IsOver(incident))
            WriteIfAny(json, "answer", found.Answer);
        if ((ProblemKinds.Of(found).CountsRuns || found.IsOfMany) && !AlertMessage.IsOver(incident))
            json.WriteNumber("count"u8, found.Count);
        if (found.Endpoint is not null)
            json.WriteString("endpoint"u8, found.Endpoint);
        if (incident.Outstanding > 0)
            json.WriteNumber("outstanding"u8, incident.Outstanding);
        if (incident.Count > 0)
            json.WriteNumber("failed_runs"u8, incident.Count);
        if (message.LinkOf(incident) is { } link)
            json.WriteString("url"u8, link);
        json.WriteEndObject();
    }

    private static void WriteTask(Utf8JsonWriter json, Incident incident, TaskAlert details)
    {
        var own = details.Own;

        // The command is about the run that blocks. If that is another one, next_repair has its id.
        var isOwn = details.Run is not { } run || (run.TaskId, run.ScheduledTime) == (own.TaskId, own.ScheduledTime);
        WriteRun(json, incident, own, hasRunId: isOwn);
        if (incident.Kind == IncidentKind.TaskFailing && !AlertMessage.IsOver(incident))
        {
            json.WriteNumber("attempts"u8, incident.Attempts);
            json.WriteNumber("http_status"u8, incident.HttpStatus);
        }

        WriteIfAny(json, "cause", incident.Kind == IncidentKind.RunsOutstanding ? own.Cause : null);
        if (details.Blocker is { } blocker)
        {
            json.WriteStartObject("next_repair"u8);
            WriteIfAny(json, "name", blocker.Name);
            WriteIfAny(json, "run_id", blocker.RunId);
            json.WriteString("scheduled_time"u8, CallbackRequest.UnixSeconds(blocker.ScheduledTime.UnixMs));
            json.WriteNumber("waiting"u8, blocker.Waiting);
            json.WriteBoolean("needs_person"u8, blocker.NeedsPerson);
            json.WriteEndObject();
        }
    }

    /// <summary>An all-clear names the run that had failed, but does not describe its failure.</summary>
    private static void WriteRun(Utf8JsonWriter json, Incident incident, TaskTime run, bool hasRunId)
    {
        json.WriteString("task_id"u8, run.TaskId);
        WriteIfAny(json, "run_id", hasRunId ? run.RunId : null);
        json.WriteString("scheduled_time"u8, CallbackRequest.UnixSeconds(run.ScheduledTime.UnixMs));
        if (AlertMessage.IsOver(incident))
            return;
        WriteIfAny(json, "work", run.Work);
        WriteIfAny(json, "work_detail", run.WorkDetail);
        WriteIfAny(json, "answer", run.Answer);
    }

    private static void WriteIfAny(Utf8JsonWriter json, string name, string? value)
    {
        if (!string.IsNullOrEmpty(value))
            json.WriteString(name, value);
    }
}
