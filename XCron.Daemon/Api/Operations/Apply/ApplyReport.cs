using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Apply;

/// <summary>Collects the changes, errors and warnings of an apply.</summary>
internal sealed class ApplyReport
{
    private static readonly string[] Kinds = [ApplyItem.Calendar, ApplyItem.Queue, ApplyItem.Task];

    private readonly List<ApplyChange> _changes = [];
    private readonly List<(ApplyItem Item, ApiError Error)> _errors = [];
    private readonly WarningList _warnings = new();
    private readonly WarningList _effects = new();
    private int _unchanged;

    /// <summary>Sums up the errors, with the code and reason of the first. Null if there are none.</summary>
    public ApiError? Error
    {
        get
        {
            if (_errors.Count == 0)
                return null;
            var (item, first) = SortedErrors.First();
            var others = _errors.Count - 1;
            var more = others == 0 ? null
                : others < ApiLimits.MaxShownErrors ? ApplyRefusals.MoreErrors(others)
                : ApplyRefusals.FirstErrors(ApiLimits.MaxShownErrors, _errors.Count);
            return first with
            {
                Text = ApplyRefusals.NothingChanged(item, first.Text, more),
                Field = item.PathOf(first.Field),
            };
        }
    }

    /// <summary>
    /// By kind, and then in the order of the request. A task that the request does not list comes last.
    /// </summary>
    private IEnumerable<(ApplyItem Item, ApiError Error)> SortedErrors =>
        _errors.OrderBy(static one => (Array.IndexOf(Kinds, one.Item.Kind), one.Item.Index ?? int.MaxValue));

    public void Add(ApplyChange change) => _changes.Add(change);

    public void CountUnchanged() => _unchanged++;

    public void Refuse(ApplyItem item, ApiError error) => _errors.Add((item, error));

    public void Warn(ApplyItem item, IEnumerable<Wording> warnings) => _warnings.Add(item.ToString(), warnings);

    /// <summary>
    /// Adds warnings about what a change does. They have a limit of their own, so that the warnings which every apply
    /// repeats cannot hide them.
    /// </summary>
    public void WarnOfEffects(ApplyItem item, IEnumerable<Wording> warnings) => _effects.Add(item.ToString(), warnings);

    public ApplyResponse ToResponse(bool isDryRun) => _errors.Count > 0 ? ToFailure(isDryRun) : ToSuccess(isDryRun);

    private ApplyResponse ToSuccess(bool isDryRun) => new()
    {
        DryRun = isDryRun,
        Changes =
        [
            .. _changes.OrderBy(static change => Array.IndexOf(Kinds, change.Kind))
                .ThenBy(static change => change.Name, StringComparer.Ordinal),
        ],
        Unchanged = _unchanged,
        Errors = null,
        Warnings = [.. _warnings.ToArray(), .. _effects.ToArray()],
    };

    /// <summary>
    /// After an error nothing changes, so the response has neither changes nor warnings about their effects.
    /// </summary>
    private ApplyResponse ToFailure(bool isDryRun) => new()
    {
        DryRun = isDryRun,
        Changes = [],
        Unchanged = 0,
        Errors = [.. SortedErrors.Take(ApiLimits.MaxShownErrors).Select(static one => Describe(one.Item, one.Error))],
        Warnings = [.. _warnings.ToArray()],
    };

    private static ApplyError Describe(ApplyItem item, ApiError error) => new()
    {
        Kind = item.Kind,
        Index = item.Index,
        Name = item.Name,
        Field = error.Field,
        Code = error.Code,
        Reason = error.Reason,
        Message = error.Text,
        DuplicateOf = item.DuplicateOf,
    };
}
