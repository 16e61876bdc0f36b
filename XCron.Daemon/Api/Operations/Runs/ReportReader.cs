using System.Text;
using System.Text.Unicode;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Reads the body of reportRun. Unlike other requests, a report counts whenever its token and its status are valid,
/// because a refused "ok" would have finished work sent again. Whatever else is wrong is cut or dropped with a warning.
/// </summary>
internal static class ReportReader
{
    private const string Token = "token";
    private const string Status = "status";
    private const string Message = "message";
    private const string Worker = "worker";
    private const string Log = "log";

    private const int MaxWarnings = 10;

    /// <summary>How many different values of one field are read.</summary>
    private const int MaxRepeats = 16;

    private static readonly ObjectReader<ReportRun> Reader = new ObjectReader<ReportRun>()
        .Add(new(Token, FieldType.Text, FieldRefusals.ReportToken) { IsRequired = true }, ReadToken)
        .CheckedText(
            new(Status, FieldType.Text, FieldRefusals.AnyOf(Wording.List("running", "ok", "failed")))
            {
                Choices = ["running", "ok", "failed"],
                IsRequired = true,
            },
            TrySetStatus)
        .Number(
            new("progress", FieldType.Number, FieldRefusals.Number(0, 1)) { Doc = "How much of the work is done." },
            0, 1, static (report, progress) => report.Progress = progress)
        .Text(
            new(Message, FieldType.Text, FieldRefusals.Bytes(ReportRules.MaxMessageBytes))
            {
                Doc = "What the worker is doing, or why it failed. Lists and alerts show it. A longer one is cut.",
            },
            static (report, message) => report.Message = message)
        .Text(
            new(Worker, FieldType.Text, FieldRefusals.Bytes(ReportRules.MaxWorkerBytes))
            {
                Doc = "The instance that does the work, such as its host name. A longer one is cut.",
            },
            static (report, worker) => report.Worker = worker)
        .Text(
            new(Log, FieldType.Text, FieldRefusals.Bytes(ReportRules.MaxLogBytes))
            {
                Doc = "The last lines of the worker's log, or a stack trace. It replaces the previous one, and is "
                    + "never part of an alert. Of a longer one, the end is kept.",
            },
            static (report, log) => report.Log = log)
        .Flag(
            "retry", "For failed: false fails the run for good. By default it is retried like any failed run.",
            static (report, mayRetry) => report.NoRetry = !mayRetry);

    // Does not repeat the token, which may be almost right.
    private static readonly ApiError NoToken =
        ApiError.BadRequest(ReportRefusals.NoToken(FieldRefusals.ReportToken));

    public static FieldTable Fields => Reader.Fields;

    /// <summary>Returns the error, or null if the report counts. Its texts are cut to fit the memory.</summary>
    public static ApiError? Read(
        ReadOnlyMemory<byte> body, int maxMessageBytes, out ReportRun report, out Wording[] warnings)
    {
        report = new ReportRun();
        warnings = [];
        List<Wording> faults = [];

        // Read strictly first. If that fails, begin again, and keep whatever is valid.
        var error = Reader.ReadGivenFields(body, report, out var seen);
        if (error is null && Fields.FirstMissing(seen) is { } missing)
            return missing;
        if (error is not null)
        {
            report = new ReportRun();
            if (!TrySalvage(body.Span, report, faults))
                return error;
        }

        FitTexts(report, maxMessageBytes, faults);
        if (faults.Count == 0 && error is not null)
            faults.Add(error.Text);
        warnings = [.. faults.Distinct().Take(MaxWarnings)];
        return null;
    }

    private static bool ReadToken(ref StrictJson json, FieldTable table, int field, ReportRun report)
    {
        if (!json.String(table, field, out var token))
            return false;
        if (!ReportToken.TryParse(token.Trim(), out var task, out var secret))
            return json.Fail(NoToken);
        report.TaskId = task.Value;
        report.Secret = ByteString.CopyFrom(secret);
        return true;
    }

    private static bool TrySetStatus(ReportRun report, string status)
    {
        report.Status = status switch
        {
            _ when Ascii.EqualsIgnoreCase(status, "running") => ReportStatus.Running,
            _ when Ascii.EqualsIgnoreCase(status, "ok") => ReportStatus.Ok,
            _ when Ascii.EqualsIgnoreCase(status, "failed") => ReportStatus.Failed,
            _ => ReportStatus.Unspecified,
        };
        return report.Status != ReportStatus.Unspecified;
    }

    /// <summary>Reads each field by itself. False unless the body has one valid token and one valid status.</summary>
    private static bool TrySalvage(ReadOnlySpan<byte> body, ReportRun report, List<Wording> faults)
    {
        var fields = LooseJson.FieldsOf(Encoding.UTF8.GetString(body), out var isWhole)
            .ToLookup(static field => field.Name, static field => field.Value);
        if (!Utf8.IsValid(body))
            faults.Add(ReportRefusals.NotUtf8);
        if (!isWhole)
            faults.Add(ReportRefusals.NotWhole);

        for (var field = 0; field < Fields.Names.Length; field++)
        {
            string[] values = [.. fields[Fields.Names[field]].Where(static value => value != "null")];
            if (values.Length > 1)
                faults.Add(ReportRefusals.LastValueCounts(Fields.Duplicate(field).Text));
            var parts = values.Distinct().TakeLast(MaxRepeats).Select(value => ReadAlone(field, value, faults))
                .OfType<ReportRun>().ToList();

            // Nobody knows which of two tokens or statuses is meant.
            if (Fields.Names[field] is Token or Status && parts.Distinct().Count() != 1)
                return false;
            report.MergeFrom(parts.LastOrDefault());
        }

        faults.AddRange(fields.Select(static field => field.Key).Except(Fields.Names).Take(MaxWarnings)
            .Select(static name => ReportRefusals.Ignored(Fields.Unknown(Encoding.UTF8.GetBytes(name)).Text)));
        return true;
    }

    /// <summary>Returns a report with only this field, or null if its value is wrong.</summary>
    private static ReportRun? ReadAlone(int field, string value, List<Wording> faults)
    {
        if (Fields.Names[field] is Message or Worker or Log && value.StartsWith('"'))
        {
            var text = LooseJson.Unescape(value);
            return Fields.Names[field] switch
            {
                Message => new ReportRun { Message = text },
                Worker => new ReportRun { Worker = text },
                _ => new ReportRun { Log = text },
            };
        }

        var part = new ReportRun();
        var alone = Encoding.UTF8.GetBytes($"{{\"{Fields.Names[field]}\":{value}}}");
        if (Reader.ReadGivenFields(alone, part, out _) is null)
            return part;
        faults.Add(ReportRefusals.IgnoredValue(Fields.Names[field], Fields.Expected(field)));
        return null;
    }

    /// <summary>Cuts the texts. While memory is short, the worker's name is cut further and the log is dropped.
    /// </summary>
    private static void FitTexts(ReportRun report, int maxMessageBytes, List<Wording> faults)
    {
        // The memory budget lowers the limit for messages only while memory is short.
        var isScarce = maxMessageBytes < ReportRules.MaxMessageBytes;
        var maxWorkerBytes = Math.Min(maxMessageBytes, ReportRules.MaxWorkerBytes);
        if (report.HasLog)
            report.Log = Fit(Log, report.Log, isScarce ? 0 : ReportRules.MaxLogBytes, Utf8Text.CutToEnd);
        if (report.HasWorker)
            report.Worker = Fit(Worker, report.Worker, maxWorkerBytes, Utf8Text.Cut);
        if (report.HasMessage)
            report.Message = Fit(Message, report.Message, maxMessageBytes, Utf8Text.Cut);

        string Fit(string name, string text, int maxBytes, Func<string, int, string> cut)
        {
            // A worker may print its token. The state hides only whole tokens, and the cut could leave half of one. So
            // hide it before the cut.
            text = ReportToken.Mask(text, report.Secret.Span);
            var fitting = cut(text, maxBytes);
            var bytes = Encoding.UTF8.GetByteCount(text);
            if (bytes > maxBytes)
            {
                var why = isScarce ? ReportRefusals.WhileMemoryIsShort : null;
                faults.Insert(0, ReportRefusals.Cut(name, bytes, maxBytes, why));
            }
            else if (fitting != text)
            {
                faults.Add(ReportRefusals.HalfPair(name));
            }

            return fitting;
        }
    }
}
