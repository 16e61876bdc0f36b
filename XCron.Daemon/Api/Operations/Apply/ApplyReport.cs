using System.Text.RegularExpressions;
using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>Collects the changes, errors and warnings of an apply.</summary>
internal sealed partial class ApplyReport
{
    private static readonly string[] Kinds = [ApplyItem.Calendar, ApplyItem.Queue, ApplyItem.Task];

    private static readonly HashSet<string> KnownFields =
    [
        .. TaskFields.All.Select(static field => field.Path), .. QueueJson.Fields.Names,
        .. CalendarJson.Request.Names,
    ];

    private readonly List<ApplyChange> _changes = [];
    private readonly List<(ApplyItem Item, ApiError Error)> _errors = [];
    private readonly WarningList _warnings = new();
    private readonly WarningList _effects = new();
    private int _unchanged;

    /// <summary>Sums up the errors, with the code and reason of the first. Null if there are none.</summary>
    public ApiError? Error => SortedErrors.ToArray() is [var (item, error), .. var others]
        ? error with
        {
            Text = $"{item}: {error.Message}. Nothing was changed"
                + (others.Length == 0 ? "" : $"; data.errors has this error and {others.Length} more"),
        }
        : null;

    private IEnumerable<(ApplyItem Item, ApiError Error)> SortedErrors =>
        _errors.OrderBy(static one => (Array.IndexOf(Kinds, one.Item.Kind), one.Item.Index ?? int.MaxValue));

    public void Add(ApplyChange change) => _changes.Add(change);

    public void CountUnchanged() => _unchanged++;

    public void Refuse(ApplyItem item, ApiError error) => _errors.Add((item, error));

    public void Warn(ApplyItem item, IEnumerable<Wording> warnings) => _warnings.Add(item.ToString(), warnings);

    /// <summary>These have a limit of their own, so that warnings which every apply repeats cannot hide them.</summary>
    public void WarnOfEffects(ApplyItem item, IEnumerable<Wording> warnings) => _effects.Add(item.ToString(), warnings);

    public ApplyResponse ToResponse(bool isDryRun) => new()
    {
        DryRun = isDryRun,
        Changes = _errors.Count > 0
            ? []
            : [.. _changes.OrderBy(static change => Array.IndexOf(Kinds, change.Kind))
                .ThenBy(static change => change.Name, StringComparer.Ordinal)],
        Unchanged = _errors.Count > 0 ? 0 : _unchanged,
        Errors = _errors.Count == 0 ? null : [.. SortedErrors.Select(static one => new ApplyError
        {
            Kind = one.Item.Kind,
            Index = one.Item.Index,
            Name = one.Item.Name,
            Field = FieldOf(one.Error),
            Code = one.Error.Code,
            Reason = one.Error.Reason,
            Message = one.Error.Message,
        })],
        Warnings = [.. _warnings.ToArray(), .. _errors.Count > 0 ? [] : _effects.ToArray()],
    };

    private static string? FieldOf(ApiError error)
    {
        var groups = NamedField().Match(error.Message).Groups;
        return error.Code == ApiCode.UnknownTimezone ? TaskFields.Timezone.Path
            : groups["quoted"].Success ? groups["quoted"].Value
            : KnownFields.Contains(groups["first"].Value) ? groups["first"].Value
            : null;
    }

    /// <summary>A message about a field begins with that field.</summary>
    [GeneratedRegex("""^(?:(?:unknown )?field "(?<quoted>[^"]+)"|(?<first>[a-z_.]+))""")]
    private static partial Regex NamedField();
}
