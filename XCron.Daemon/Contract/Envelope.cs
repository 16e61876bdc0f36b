using System.ComponentModel;
using System.Text.Json;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>What every response has. If the code is 0, there is data. Otherwise a reason and a message.</summary>
internal sealed record Envelope
{
    [Description("The request's id, also in X-Request-Id.")]
    public required Guid Uuid { get; init; }

    [Description("0 for success, otherwise an error code.")]
    public required int Code { get; init; }

    [Description(ResponseTexts.Reason)]
    public string? Reason { get; init; }

    [Description("The error in words: in English, unless Accept-Language asks for Chinese.")]
    public string? Message { get; init; }

    [Description(ResponseTexts.Field)]
    public string? Field { get; init; }

    [Description("The message for a form, if it differs. Replace each «path» of a field with your label.")]
    public string? FormMessage { get; init; }

    /// <summary>The record of the call. In an envelope that was read, use <see cref="DataAs"/>.</summary>
    [Description("The result.")]
    public object? Data { get; init; }

    /// <summary>The data of an envelope that was read, or null if it has none.</summary>
    /// <exception cref="JsonException">The data is not such a record.</exception>
    public TResponse? DataAs<TResponse>()
        where TResponse : class =>
        Data is JsonElement data ? data.Deserialize(ResponseJson.TypeOf<TResponse>()) : null;
}

/// <summary>The data of a call that can succeed, and yet not mean what its author thinks.</summary>
internal abstract record ResponseWithWarnings
{
    [Description("Sentences about what may not be meant as it was written. Left out if there are none.")]
    public IReadOnlyList<Wording>? Warnings { get; init => field = value is [] ? null : value; }
}

/// <summary>The descriptions of fields that several responses have.</summary>
internal static class ResponseTexts
{
    public const string NextCursor = "The parameter cursor of the next page; null at the end.";
    public const string ExistingState =
        "With existing: the state of that task. One of scheduled, waiting, running, paused, completed, failed, "
        + "expired.";
    public const string Replaced = "True if if_exists has changed or replaced a task with this name.";
    public const string Repaired =
        "For a failed run: true if its scheduled time has succeeded since. xcron knows the last 10,000 such repairs.";
    public const string Reason = "The error as a stable word for programs.";

    public const string Field = "The path of the request's field that is wrong, such as callback.url, if there is one.";

    public const string ErrorKind = "The error as a stable word. For the response: http_ and the status, expect, "
        + "bad_response. For the connection: timeout, connection_refused, connection_reset, connection_closed, dns, "
        + "unreachable, tls, proxy, token, not_allowed, node. For a long job: job_failed, job_silent, job_timeout, "
        + "no_report. For a run that did not start: misfire, overlap, deadline, end_at, calendar, paused, dismissed, "
        + "predecessor, schedule_changed, restore, not_started. Also in_doubt and other. Later versions can add words.";

    public const string ErrorText = "The error in Chinese, if Accept-Language asks for it and the text differs.";
    public const string Leader = "The leader's address; null while there is none.";
    public const string Term = "The newest term of Raft that this node knows.";
}
