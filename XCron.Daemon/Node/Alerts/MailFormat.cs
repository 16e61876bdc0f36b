using System.Net;
using System.Text;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Text;

namespace XCron.Daemon.Node.Alerts;

/// <summary>An alert as a mail. What users and services wrote stays text in the subject and in the HTML.</summary>
internal static class MailFormat
{
    /// <summary>Others are only counted.</summary>
    private const int MaxLines = 100;

    private const int MaxSubjectBytes = 500;

    public static Mail Write(MailAccount account, AlertMessage message)
    {
        var title = PlainText.Of(message.Title);
        var text = new StringBuilder(title).Append('\n');
        var html = new StringBuilder("<!doctype html>\n<html lang=\"")
            .Append(message.Language == Language.Chinese ? "zh" : "en").Append("\"><body>\n")
            .Append(Element("h3", Escape(title)));
        foreach (var line in message.Lines.Take(MaxLines))
        {
            string?[] parts = [line.Subject, line.Text, line.Advice.Trim(), line.Link];
            foreach (var part in parts.Where(static part => !string.IsNullOrEmpty(part)))
                text.Append('\n').Append(PlainText.Of(part!));
            text.Append('\n');

            var subject = $"<b>{Escape(line.Subject)}</b>";
            html.Append(Element(
                "p",
                (line.Link is null ? subject : $"<a href=\"{Escape(line.Link)}\">{subject}</a>")
                + $"<br>{Escape(line.Text)}"
                + (line.Advice.Length == 0 ? "" : $"<br><code>{Escape(line.Advice.Trim())}</code>")));
        }

        if (message.RestAfter(Math.Min(message.Lines.Count, MaxLines)) is { } rest)
        {
            text.Append('\n').Append(rest).Append('\n');
            html.Append(Element("p", Escape(rest)));
        }

        // A reader would decode "=?" as the beginning of an encoded word (RFC 2047).
        var plainSubject = Utf8Text.CutVisibly(title, MaxSubjectBytes).Replace("=?", "=\u200B?");
        return new Mail(account, plainSubject, text.ToString(), html.Append("</body></html>\n").ToString());
    }

    private static string Escape(string text) => WebUtility.HtmlEncode(PlainText.Of(text));

    private static string Element(string name, string html) => $"<{name}>{html}</{name}>\n";
}
