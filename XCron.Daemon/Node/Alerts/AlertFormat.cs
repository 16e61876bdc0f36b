using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Rules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Creates the request for each product and interprets its response. DingTalk, Feishu and WeCom return HTTP 200 even if
/// they reject a message. Their response body has the real error code.
/// </summary>
internal static partial class AlertFormat
{
    /// <summary>The highest number of lines in a message. Others are only counted.</summary>
    private const int MaxLines = 20;

    private const int MaxErrorCharacters = 256;

    /// <summary>DingTalk and Feishu take 20,000 bytes, and escapes in JSON count for that.</summary>
    private const int MaxChatBytes = 19_000;

    // The parts of a chat message. A title and one line fit into the smallest limit, which is that of Slack.
    private const int MaxTitleBytes = 500;
    private const int MaxSubjectBytes = 800;
    private const int MaxTextBytes = 1100;

    private static readonly JsonWriterOptions Json = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <param name="to">The address of the receiver.</param>
    /// <param name="id">The same for each attempt at one message.</param>
    /// <param name="now">The current time, for signatures that are valid for an hour.</param>
    public static Notice Write(AlertAddress to, AlertMessage message, string id, DateTimeOffset now) =>
        to.Product switch
        {
            AlertProduct.Webhook =>
                new(to.Url, Body(json => WebhookFormat.Write(json, message, now)), id) { IsSigned = true },
            AlertProduct.Mail => new(to.Url, default, id) { Mail = MailFormat.Write(to.Account!, message) },
            AlertProduct.Teams => new(to.Url, ChatBody(message, ForTeams), id),
            AlertProduct.Telegram => new(to.Url, ChatBody(message, chat => ForTelegram(chat, to.ChatId!)), id),
            AlertProduct.Slack => new(to.Url, ChatBody(message, ForSlack), id),
            AlertProduct.DingTalk => new(SignDingTalk(to, now), ChatBody(message, ForDingTalk), id),
            AlertProduct.Feishu => new(to.Url, ChatBody(message, chat => ForFeishu(chat, to.Secret, now)), id),
            _ => new(to.Url, ChatBody(message, ForWeCom), id),
        };

    /// <summary>Interprets the response of the product, and removes the secrets of the address from it.</summary>
    public static CallbackAnswer Judge(AlertAddress to, CallbackAnswer answer)
    {
        var error = ErrorOf(to, answer);
        if (to.Product == AlertProduct.Telegram && RetryAfter().Match(answer.Text) is { Success: true } wait)
            answer = answer with { RetryAfterMs = 1000 * long.Parse(wait.ValueSpan, CultureInfo.InvariantCulture) };
        return answer with { IsOk = error.Length == 0, Error = error, Text = to.Redact(answer.Text) };
    }

    private static string ErrorOf(AlertAddress to, CallbackAnswer answer)
    {
        var error = to.Product switch
        {
            _ when !answer.IsOk => answer.Text.Length == 0 ? answer.Error : $"{answer.Error}: {answer.Text}",
            AlertProduct.Feishu => Refusal(answer.Text, "code", "StatusCode", "msg", "StatusMessage"),
            AlertProduct.DingTalk or AlertProduct.WeCom =>
                Refusal(answer.Text, "errcode", "errcode", "errmsg", "errmsg"),
            _ => "",
        };
        error = PlainText.Of(to.Redact(error));
        return error.Length <= MaxErrorCharacters ? error : $"{RunEnding.Cut(error, MaxErrorCharacters - 1)}…";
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

    private static JsonObject ForSlack(Chat chat)
    {
        // A section has at most 3000 characters.
        const int MaxBytes = 2900;
        var text = Fit($"*{chat.Title(ChatText.OfSlack)}*", chat, MaxBytes, line => LineOf(line, ChatText.OfSlack));
        var section = new JsonObject
        {
            ["type"] = "section",
            ["text"] = new JsonObject { ["type"] = "mrkdwn", ["text"] = text },
        };

        // Slack shows this in notifications. Mattermost shows nothing else, and reads it as Markdown with @mentions.
        var plain = Fit(chat.Title(Strict), chat, MaxBytes, line => LineOf(line, Strict, bold: ""));
        return new() { ["text"] = plain, ["blocks"] = new JsonArray(section) };

        // Harmless in Slack and in Mattermost. Unlike OfSlack, it also replaces angle brackets.
        static string Strict(string text) => ChatText.EscapeForSlack(ChatText.Of(text));

        static string LineOf(AlertLine line, Func<string, string> inert, string bold = "*")
        {
            var subject = SubjectOf(line, Strict);
            var text = TextOf(line, inert);
            return line.Link is null
                ? $"• {bold}{subject}{bold} {text}"
                : $"• <{ChatText.EscapeForSlack(line.Link)}|{subject}> {text}";
        }
    }

    /// <summary>An Adaptive Card, for the webhook of a workflow. A TextRun is not read as Markdown.</summary>
    private static JsonObject ForTeams(Chat chat)
    {
        JsonArray body = [Block(Run(chat.Title(ChatText.OfTeams), isBold: true))];
        foreach (var line in chat.Lines)
        {
            var subject = Run(SubjectOf(line, ChatText.OfTeams), isBold: true);
            if (line.Link is not null)
                subject["selectAction"] = new JsonObject { ["type"] = "Action.OpenUrl", ["url"] = line.Link };
            body.Add(Block(subject, Run($" {TextOf(line, ChatText.OfTeams)}")));
        }

        if (chat.Rest is { } rest)
            body.Add(Block(Run(rest)));
        var card = new JsonObject
        {
            ["$schema"] = "http://adaptivecards.io/schemas/adaptive-card.json",
            ["type"] = "AdaptiveCard",
            ["version"] = "1.2",
            ["body"] = body,
        };
        var attachment =
            new JsonObject { ["contentType"] = "application/vnd.microsoft.card.adaptive", ["content"] = card };
        return new() { ["type"] = "message", ["attachments"] = new JsonArray(attachment) };

        static JsonNode Block(params JsonNode[] runs) =>
            new JsonObject { ["type"] = "RichTextBlock", ["inlines"] = new JsonArray(runs) };

        static JsonObject Run(string text, bool isBold = false) =>
            new() { ["type"] = "TextRun", ["text"] = text, ["weight"] = isBold ? "Bolder" : "Default" };
    }

    private static JsonObject ForTelegram(Chat chat, string chatId)
    {
        // A message has at most 4096 characters, not counting its tags.
        const int MaxBytes = 4000;
        return new()
        {
            ["chat_id"] = chatId,
            ["parse_mode"] = "HTML",
            ["text"] = Fit($"<b>{Escape(chat.Title(ChatText.Of))}</b>", chat, MaxBytes, LineOf),
            ["link_preview_options"] = new JsonObject { ["is_disabled"] = true },
        };

        // Texts are cut before they are escaped, because Telegram refuses half an entity.
        static string Escape(string text) => ChatText.EscapeForSlack(text).Replace("\"", "&quot;");

        static string LineOf(AlertLine line)
        {
            var subject = Escape(SubjectOf(line, ChatText.Of));
            var text = Escape(TextOf(line, ChatText.Of));
            return line.Link is null
                ? $"• <b>{subject}</b> {text}"
                : $"• <a href=\"{Escape(line.Link)}\">{subject}</a> {text}";
        }
    }

    private static JsonObject ForDingTalk(Chat chat) => new()
    {
        ["msgtype"] = "markdown",
        ["markdown"] =
            new JsonObject { ["title"] = chat.Title(ChatText.Of), ["text"] = Markdown(chat, mostBytes: 15_000) },
    };

    /// <summary>The content has at most 4096 bytes.</summary>
    private static JsonObject ForWeCom(Chat chat) => new()
    {
        ["msgtype"] = "markdown",
        ["markdown"] = new JsonObject { ["content"] = Markdown(chat, mostBytes: 4000) },
    };

    private static JsonObject ForFeishu(Chat chat, string secret, DateTimeOffset now)
    {
        var request = new JsonObject();
        if (secret.Length > 0)
        {
            // Unlike DingTalk, Feishu uses the text as the key and signs an empty message.
            var timestamp = now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
            request["timestamp"] = timestamp;
            request["sign"] = Hmac(key: $"{timestamp}\n{secret}", text: "");
        }

        JsonArray rows = [.. chat.Lines.Select(RowOf)];
        if (chat.Rest is { } rest)
            rows.Add(Row(Text(rest)));
        var post = new JsonObject { ["title"] = chat.Title(ChatText.Of), ["content"] = rows };
        request["msg_type"] = "post";
        request["content"] = new JsonObject { ["post"] = new JsonObject { ["zh_cn"] = post } };
        return request;

        static JsonNode RowOf(AlertLine line)
        {
            var subject = SubjectOf(line, ChatText.Of);
            var text = Text($" {TextOf(line, ChatText.Of)}");
            return Row(line.Link is null ? Text(subject) : Link(subject, line.Link), text);
        }

        static JsonNode Row(params JsonNode[] parts) => new JsonArray(parts);

        static JsonObject Text(string text) => new() { ["tag"] = "text", ["text"] = text };

        static JsonObject Link(string text, string url) => new() { ["tag"] = "a", ["text"] = text, ["href"] = url };
    }

    private static string Markdown(Chat chat, int mostBytes) => Fit(
        $"**{chat.Title(ChatText.Of)}**\n", chat, mostBytes,
        static line => line.Link is null
            ? $"- **{SubjectOf(line, ChatText.Of)}** {TextOf(line, ChatText.Of)}"
            : $"- [{SubjectOf(line, ChatText.Of)}]({line.Link}) {TextOf(line, ChatText.Of)}");

    // The function inert keeps a text from becoming a mention, a link or markup. See ChatText.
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

    /// <summary>
    /// The error in a response body, or "" if its code is 0. The other parameters are the names of the JSON fields for
    /// the code and the reason. Each has an older name, which is tried second.
    /// </summary>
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
                return root.TryGetProperty(text, out var said) || root.TryGetProperty(oldText, out said)
                    ? AlertErrors.Refused.With(code, found, said)
                    : AlertErrors.RefusedWithoutReason.With(code, found);
            }
        }
        catch (Exception unreadable) when (unreadable is JsonException or InvalidOperationException)
        {
            // The response does not come from the product, but for example from a proxy. It is reported below.
        }

        return AlertErrors.ForeignAnswer.With(code, answer);
    }

    /// <summary>Leaves out lines until the request is small enough as it is sent.</summary>
    private static byte[] ChatBody(AlertMessage message, Func<Chat, JsonObject> format)
    {
        for (var listed = Math.Min(message.Lines.Count, MaxLines); ; listed--)
        {
            var body = Body(json => format(new Chat(message, listed)).WriteTo(json));
            if (body.Length <= MaxChatBytes || listed == 0)
                return body;
        }
    }

    private static byte[] Body(Action<Utf8JsonWriter> write)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, Json))
            write(json);
        return stream.ToArray();
    }

    /// <summary>The seconds that Telegram asks a sender to wait.</summary>
    [GeneratedRegex(@"(?<=""retry_after"": *)[0-9]{1,6}")]
    private static partial Regex RetryAfter();

    /// <summary>A message with at most so many of its lines.</summary>
    private sealed record Chat(AlertMessage Message, int Listed)
    {
        public IEnumerable<AlertLine> Lines => Message.Lines.Take(Listed);

        public string? Rest => Message.RestAfter(Listed);

        public string Title(Func<string, string> inert) => Utf8Text.CutVisibly(inert(Message.Title), MaxTitleBytes);
    }
}
