using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>The codes of the API. They are public, so the meaning of a code must never change.</summary>
internal static class ApiCode
{
    public const int Ok = 0;
    public const int BadRequest = 1000;
    public const int BadTimestamp = 1001;
    public const int PastTimestamp = 1002;
    public const int BadUrl = 1003;
    public const int TargetNotAllowed = 1005;
    public const int BadExpression = 1010;
    public const int UnknownTimezone = 1011;
    public const int BadType = 1020;
    public const int NoSuchTask = 1030;
    public const int NoSuchPath = 1031;
    public const int Conflict = 1040;
    public const int TooLarge = 1041;
    public const int NoLeader = 1050;
    public const int Overloaded = 1051;
    public const int DiskFull = 1052;
    public const int NoKey = 1060;
    public const int NotAllowed = 1061;
    public const int Defect = 1099;

    /// <summary>
    /// The general meaning of a code for the OpenAPI document. The message of a response is more specific.
    /// </summary>
    public static string Meaning(int code) => code switch
    {
        Ok => "success",
        BadRequest => "not JSON, or a field is missing, unknown, of the wrong type or out of range",
        BadTimestamp => "not a 10-digit unix timestamp, a date and time, or a delay",
        PastTimestamp => "in the past",
        BadUrl => "callback.url is missing or not an absolute http(s) URL",
        TargetNotAllowed => "the [callback] rules do not allow the target of callback.url",
        BadExpression => "not a cron expression, or one that never fires",
        UnknownTimezone => "unknown time zone",
        BadType => "type is neither 1 nor 2",
        NoSuchTask => "the task, run, token, queue or calendar does not exist",
        NoSuchPath => "the path does not exist; or, with HTTP 405, the method is wrong",
        Conflict => "the name belongs to another task, or the current state does not allow the call",
        TooLarge => "larger than max_request_bytes",
        NoLeader => "no leader or no majority in time; the outcome of a write may be unknown",
        Overloaded => "overloaded; nothing was written",
        DiskFull => "the disk is full; nothing was written",
        NoKey => "the API key or token is missing or wrong",
        NotAllowed => "the key's role or prefix does not allow the call, or a browser sent it from another site",
        Defect => "a bug in xcron; the log has the details under the uuid",
        _ => throw new System.Diagnostics.UnreachableException($"No code: {code}."),
    };

    /// <summary>The HTTP status of a code. The only exception is a wrong method, which has 405.</summary>
    public static int HttpStatus(int code) => code switch
    {
        Ok => StatusCodes.Status200OK,
        TargetNotAllowed or NotAllowed => StatusCodes.Status403Forbidden,
        NoKey => StatusCodes.Status401Unauthorized,
        NoSuchTask or NoSuchPath => StatusCodes.Status404NotFound,
        Conflict => StatusCodes.Status409Conflict,
        TooLarge => StatusCodes.Status413PayloadTooLarge,
        NoLeader or DiskFull => StatusCodes.Status503ServiceUnavailable,
        Overloaded => StatusCodes.Status429TooManyRequests,
        Defect => StatusCodes.Status500InternalServerError,
        _ => StatusCodes.Status400BadRequest,
    };
}

/// <summary>Why a request, or one task of a batch, was refused.</summary>
/// <param name="Code">One of <see cref="ApiCode"/>.</param>
/// <param name="Text">Names the wrong field and what is allowed.</param>
/// <param name="StatedReason">One of <see cref="ApiReason"/>, or null for the default of the code.</param>
internal sealed record ApiError(int Code, Wording Text, string? StatedReason = null)
{
    /// <summary>The text in English.</summary>
    public string Message => Text.English;

    /// <summary>The path of the field that is wrong, or null. By default the first one that the text marks.</summary>
    public string? Field { get => field ?? Text.Field; init; }

    /// <summary>The stated reason, or else the default of the code, which is the first in its list.</summary>
    public string Reason => StatedReason ?? ApiReason.ByCode[Code][0];

    /// <summary>
    /// Whether the same request may have been accepted earlier. For example, a create for 08:00 is repeated at 08:01,
    /// when its time has passed. The caller then looks for the task by its name before it reports the error.
    /// </summary>
    public bool MayBeRepeatedCreate { get; init; }

    /// <summary>Whether a field is unknown, or is no object although it has fields of its own.</summary>
    public bool IsAboutShape { get; init; }

    public static ApiError BadRequest(Wording message) => new(ApiCode.BadRequest, message);

    /// <summary>This error of one write, as the error of a call whose earlier writes have changed something.</summary>
    public ApiError AfterEarlierWrites() =>
        Reason == ApiReason.NotWritten ? this with { StatedReason = ApiReason.PartlyWritten } : this;
}
