using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using XCron.Daemon.Basics.Formats.Text;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Rules;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Creates the request for each product and interprets its response. DingTalk, Feishu and WeCom return HTTP 200 even if
/// they reject a message. Their response body has the real error code.
/// </summary>
internal static class AlertFormat
{
    /// <summary>The highest number of lines in a message. Others are only counted.</summary>
    private const int MostLines = 20;

    /// <summary>The highest number of incidents in a webhook, which is read by programs.</summary>
    private const int MostIncidents = 100;

    private const int MostErrorCharacters = 256;

    /// <summary>DingTalk and Feishu take 20,000 bytes, and escapes in JSON count for that.</summary>
    private const int MaxChatBytes = 19_000;

    // The parts of a chat message. A title and one line fit into the smallest limit, which is that of Slack.
    private const int MaxTitleBytes = 500;
    private const int MaxSubjectBytes = 800;
    private const int MaxTextBytes = 1100;

    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="to">The address of the receiver.</param>
    /// <param name="message">The message.</param>
    /// <param name="id">The same for each attempt at one message.</param>
    /// <param name="now">The current time, for signatures that are valid for an hour.</param>
    public static Notice Write(AlertAddress to, AlertMessage message, string id, DateTimeOffset now) =>
        to.Product switch
        {
            AlertProduct.Webhook => new(to.Url, Body(json => WriteWebhook(json, message, now)), id) { IsSigned = true },
            AlertProduct.Slack => new(to.Url, ChatBody(message, WriteSlack), id),
            AlertProduct.DingTalk => new(SignDingTalk(to, now), ChatBody(message, WriteDingTalk), id),
            AlertProduct.Feishu =>
                new(to.Url, ChatBody(message, (json, chat) => WriteFeishu(json, chat, to.Secret, now)), id),
            _ => new(to.Url, ChatBody(message, WriteWeCom), id),
        };

    /// <summary>Interprets the response of the product, and removes the secrets of the address from it.</summary>
    public static CallbackAnswer Judge(AlertAddress to, CallbackAnswer answer)
    {
        var error = ErrorOf(to, answer);
        return answer with { IsOk = error.Length == 0, Error = error, Text = to.Redact(answer.Text) };
    }

    private static string ErrorOf(AlertAddress to, CallbackAnswer answer)
    {
        var error = !answer.IsOk
            ? answer.Text.Length == 0 ? answer.Error : $"{answer.Error}: {answer.Text}"
            : to.Product switch
            {
                AlertProduct.Webhook or AlertProduct.Slack => "",
                AlertProduct.Feishu => Refusal(answer.Text, "code", "StatusCode", "msg", "StatusMessage"),
                _ => Refusal(answer.Text, "errcode", "errcode", "errmsg", "errmsg"),
            };
        error = PlainText.Of(to.Redact(error));
        return error.Length <= MostErrorCharacters ? error : $"{RunEnding.Cut(error, MostErrorCharacters - 1)}…";
    }

    /// <summary>HMAC-SHA256 with the secret as the key, in the URL.</summary>
    private static Uri SignDingTalk(AlertAddress to, DateTimeOffset now)
    {
        if (to.Secret.Length == 0)
            return to.Url;
        var timestamp = now.ToUnixTimeMilliseconds().ToString(CultureInfo.InvariantCulture);
        var sign = Hmac(key: to.Secret, text: $"{timestamp}\n{to.Secret}");
        var query = $"timestamp={timestamp}&sign={Uri.EscapeDataString(sign)}";
        var before = to.Url.Query.TrimStart('?');
        return new UriBuilder(to.Url) { Query = before.Length == 0 ? query : $"{before}&{query}" }.Uri;
    }

    private static string Hmac(string key, string text) =>
        Convert.ToBase64String(HMACSHA256.HashData(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(text)));

    private static void WriteWebhook(Utf8JsonWriter json, AlertMessage message, DateTimeOffset now)
    {
        json.WriteString("title"u8, message.Title);
        json.WriteString("time"u8, CallbackRequest.UnixSeconds(now.ToUnixTimeMilliseconds()));
        json.WriteStartArray("incidents"u8);
        foreach (var incident in message.Incidents.Take(MostIncidents))
            WriteIncident(json, incident, message);
        json.WriteEndArray();
        json.WriteNumber("more"u8, message.Count - Math.Min(message.Incidents.Count, MostIncidents));
    }

    private static void WriteIncident(Utf8JsonWriter json, Incident incident, AlertMessage message)
    {
        json.WriteStartObject();
        var found = incident.ToFinding();
        json.WriteString("kind"u8, found.Kind);
        json.WriteBoolean("over"u8, AlertMessage.IsOver(incident));
        if (incident.Dismissed)
            json.WriteBoolean("dismissed"u8, true);
        if (message.IsReminder(incident))
            json.WriteBoolean("reminder"u8, true);
        json.WriteString("since"u8, CallbackRequest.UnixSeconds(incident.BeganMs));
        if (AlertMessage.IsOver(incident))
            json.WriteString("until"u8, CallbackRequest.UnixSeconds(incident.EndedMs));
        json.WriteString("name"u8, found.Name ?? "");
        if (message.TaskTitleOf(incident) is not "" and var title)
            json.WriteString("title"u8, title);
        var details = message.DetailsOf(incident);
        json.WriteString("detail"u8, details?.Detail ?? found.Detail ?? "");
        var words = message.MessageOf(incident);
        json.WriteString("message"u8, words.In(message.Language));
        if (words.Next?.Command is { } command)
            json.WriteString("command"u8, command);
        if (details is not null)
            WriteTask(json, incident, details);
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
        var (own, blocker) = (details.Own, details.Blocker);
        json.WriteString("task_id"u8, own.TaskId);

        // The command is about the run that blocks. If that is another one, next_repair has its id.
        var isOwn = details.Run is not { } run || (run.TaskId, run.ScheduledTime) == (own.TaskId, own.ScheduledTime);
        WriteIfAny("run_id", isOwn ? own.RunId : null);
        json.WriteString("scheduled_time"u8, CallbackRequest.UnixSeconds(own.ScheduledTime.UnixMs));
        if (incident.Kind == IncidentKind.TaskFailing)
        {
            json.WriteNumber("attempts"u8, incident.Attempts);
            json.WriteNumber("http_status"u8, incident.HttpStatus);
        }

        WriteIfAny("cause", incident.Kind == IncidentKind.RunsOutstanding ? own.Cause : null);
        WriteIfAny("work", own.Work);
        WriteIfAny("work_detail", own.WorkDetail);
        WriteIfAny("answer", own.Answer);
        if (blocker is not null)
        {
            json.WriteStartObject("next_repair"u8);
            WriteIfAny("name", blocker.Name);
            WriteIfAny("run_id", blocker.RunId);
            json.WriteString("scheduled_time"u8, CallbackRequest.UnixSeconds(blocker.ScheduledTime.UnixMs));
            json.WriteNumber("waiting"u8, blocker.Waiting);
            json.WriteBoolean("needs_person"u8, blocker.NeedsPerson);
            json.WriteEndObject();
        }

        void WriteIfAny(string name, string? value)
        {
            if (!string.IsNullOrEmpty(value))
                json.WriteString(name, value);
        }
    }

    private static void WriteSlack(Utf8JsonWriter json, Chat chat)
    {
        // A section has at most 3000 characters.
        const int MostBytes = 2900;
        var text = Fit($"*{chat.Title(ChatText.OfSlack)}*", chat, MostBytes, line => LineOf(line, ChatText.OfSlack));

        // Slack shows this in notifications. Mattermost shows nothing else, and reads it as Markdown with @mentions.
        json.WriteString("text"u8, Fit(chat.Title(Inert), chat, MostBytes, line => LineOf(line, Inert, bold: "")));
        json.WriteStartArray("blocks"u8);
        json.WriteStartObject();
        json.WriteString("type"u8, "section"u8);
        json.WriteStartObject("text"u8);
        json.WriteString("type"u8, "mrkdwn"u8);
        json.WriteString("text"u8, text);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndArray();

        static string Inert(string text) => ChatText.EscapeForSlack(ChatText.Of(text));

        static string LineOf(AlertLine line, Func<string, string> inert, string bold = "*")
        {
            var (subject, text) = (SubjectOf(line, Inert), TextOf(line, inert));
            return line.Link is null
                ? $"• {bold}{subject}{bold} {text}"
                : $"• <{ChatText.EscapeForSlack(line.Link)}|{subject}> {text}";
        }
    }

    private static void WriteDingTalk(Utf8JsonWriter json, Chat chat)
    {
        const int MostBytes = 15_000;
        json.WriteString("msgtype"u8, "markdown"u8);
        json.WriteStartObject("markdown"u8);
        json.WriteString("title"u8, chat.Title(ChatText.Of));
        json.WriteString("text"u8, Markdown(chat, MostBytes));
        json.WriteEndObject();
    }

    private static void WriteWeCom(Utf8JsonWriter json, Chat chat)
    {
        // The content has at most 4096 bytes.
        const int MostBytes = 4000;
        json.WriteString("msgtype"u8, "markdown"u8);
        json.WriteStartObject("markdown"u8);
        json.WriteString("content"u8, Markdown(chat, MostBytes));
        json.WriteEndObject();
    }

    private static void WriteFeishu(Utf8JsonWriter json, Chat chat, string secret, DateTimeOffset now)
    {
        if (secret.Length > 0)
        {
            // Unlike DingTalk, Feishu uses the text as the key and signs an empty message.
            var timestamp = now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
            json.WriteString("timestamp"u8, timestamp);
            json.WriteString("sign"u8, Hmac(key: $"{timestamp}\n{secret}", text: ""));
        }

        json.WriteString("msg_type"u8, "post"u8);
        json.WriteStartObject("content"u8);
        json.WriteStartObject("post"u8);
        json.WriteStartObject("zh_cn"u8);
        json.WriteString("title"u8, chat.Title(ChatText.Of));
        json.WriteStartArray("content"u8);
        foreach (var line in chat.Lines)
        {
            json.WriteStartArray();
            json.WriteStartObject();
            json.WriteString("tag"u8, line.Link is null ? "text"u8 : "a"u8);
            json.WriteString("text"u8, SubjectOf(line, ChatText.Of));
            if (line.Link is not null)
                json.WriteString("href"u8, line.Link);
            json.WriteEndObject();
            WriteText(json, $" {TextOf(line, ChatText.Of)}");
            json.WriteEndArray();
        }

        if (chat.Message.RestAfter(chat.Listed) is { } rest)
        {
            json.WriteStartArray();
            WriteText(json, rest);
            json.WriteEndArray();
        }

        json.WriteEndArray();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void WriteText(Utf8JsonWriter json, string text)
    {
        json.WriteStartObject();
        json.WriteString("tag"u8, "text"u8);
        json.WriteString("text"u8, text);
        json.WriteEndObject();
    }

    private static string Markdown(Chat chat, int mostBytes) => Fit(
        $"**{chat.Title(ChatText.Of)}**\n", chat, mostBytes,
        static line => line.Link is null
            ? $"- **{SubjectOf(line, ChatText.Of)}** {TextOf(line, ChatText.Of)}"
            : $"- [{SubjectOf(line, ChatText.Of)}]({line.Link}) {TextOf(line, ChatText.Of)}");

    private static string SubjectOf(AlertLine line, Func<string, string> inert) =>
        Utf8Text.CutVisibly(inert(line.Subject), MaxSubjectBytes);

    private static string TextOf(AlertLine line, Func<string, string> inert) =>
        Utf8Text.CutVisibly(inert(line.Text), MaxTextBytes) + inert(line.Advice);

    /// <summary>As many lines as fit, followed by the number of the others.</summary>
    private static string Fit(string title, Chat chat, int mostBytes, Func<AlertLine, string> write)
    {
        const int RestBytes = 48;
        var text = new StringBuilder(title);
        var leftBytes = mostBytes - RestBytes - Encoding.UTF8.GetByteCount(title);
        var written = 0;
        foreach (var line in chat.Lines)
        {
            var next = $"\n{write(line)}";
            leftBytes -= Encoding.UTF8.GetByteCount(next);
            if (leftBytes < 0)
                break;
            text.Append(next);
            written++;
        }

        if (chat.Message.RestAfter(written) is { } rest)
            text.Append('\n').Append(rest);
        return text.ToString();
    }

    private static string Refusal(string answer, string code, string oldCode, string text, string oldText)
    {
        try
        {
            using var document = JsonDocument.Parse(answer);
            var root = document.RootElement;
            if (root.ValueKind == JsonValueKind.Object
                && (root.TryGetProperty(code, out var found) || root.TryGetProperty(oldCode, out found)))
            {
                if (found.ValueKind == JsonValueKind.Number && found.GetRawText() == "0")
                    return "";
                var why = root.TryGetProperty(text, out var said) || root.TryGetProperty(oldText, out said)
                    ? $"{said}"
                    : "no reason given";
                return $"refused with {code} {found}: {why}";
            }
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            // The response does not come from the product, but for example from a proxy. It is reported below.
        }

        return $"the answer has no {code}: {answer}";
    }

    /// <summary>Leaves out lines until the request is small enough as it is sent.</summary>
    private static byte[] ChatBody(AlertMessage message, Action<Utf8JsonWriter, Chat> write)
    {
        for (var listed = Math.Min(message.Lines.Count, MostLines); ; listed--)
        {
            var body = Body(json => write(json, new Chat(message, listed)));
            if (body.Length <= MaxChatBytes || listed == 0)
                return body;
        }
    }

    private static byte[] Body(Action<Utf8JsonWriter> write)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, Json))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return stream.ToArray();
    }

    /// <summary>A message with at most so many of its lines.</summary>
    private sealed record Chat(AlertMessage Message, int Listed)
    {
        public IEnumerable<AlertLine> Lines => Message.Lines.Take(Listed);

        public string Title(Func<string, string> inert) => Utf8Text.CutVisibly(inert(Message.Title), MaxTitleBytes);
    }
}
