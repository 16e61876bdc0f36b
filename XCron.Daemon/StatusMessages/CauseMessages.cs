using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for a group whose runs have failed for different reasons.</summary>
internal static class CauseMessages
{
    /// <summary>So that a long error does not push the other causes out of a chat message.</summary>
    private const int MaxErrorBytes = 120;

    /// <summary>Lists the causes with their counts. Null unless there are several.</summary>
    public static Wording? OfSeveral(Finding found)
    {
        if (found.Causes is not { Count: > 1 } causes)
            return null;

        Wording? others = found.OtherCauses == 0
            ? null
            : new($"{found.OtherCauses} with other causes", $"另有 {found.OtherCauses} 个是其他原因");
        var list = Wording.JoinNonEmpty(new("; ", "；"), [.. causes.Select(Of), others]);
        return new($"The causes: {list.English}.", $"原因：{list.Chinese}。");
    }

    private static Wording Of(FailureCause cause)
    {
        var error = RunMessages.ErrorOf(cause.Error.TrimEnd('.'), MaxErrorBytes);
        Wording place = cause.Endpoint is { } endpoint
            ? Wording.Same(PlainText.Of(endpoint))
            : new("an earlier URL", "之前的 URL");
        return new(
            $"{cause.Count} × {error.English} at {place.English}", $"{cause.Count} × {error.Chinese}（{place.Chinese}）");
    }
}
