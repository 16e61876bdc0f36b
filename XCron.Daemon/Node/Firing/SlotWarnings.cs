using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Firing;

/// <summary>Says that a limit cannot be reached, and which setting needs which value.</summary>
internal static class SlotWarnings
{
    /// <summary>The highest value of both settings.</summary>
    public const int MaxSetting = 65_536;

    /// <summary>Null if one host can get its max_per_host.</summary>
    public static string? OfSettings(SlotLimits limits) => limits.ShareOfOneHost >= limits.MaxPerHost
        ? null
        : $"[callback] max_per_host is {limits.MaxPerHost}, but with max_concurrent {limits.MaxConcurrent}, one host "
            + $"gets only {limits.ShareOfOneHost} callbacks at once. {RemedyFor(limits, limits.MaxPerHost).English}";

    /// <summary>Empty if a queue with this max_concurrent can have as many requests open at one host.</summary>
    public static Wording[] OfQueue(SlotLimits limits, int slots) => limits.Reach(slots) >= slots
        ? []
        : [ChangeWarnings.QueueOutOfReach(slots, limits.Reach(slots), RemedyFor(limits, slots, limits.ForQueues))];

    /// <summary>
    /// The settings that give one host the wanted slots. <paramref name="further"/> is how many it can take from <see
    /// cref="SlotLimits.ForQueues"/>.
    /// </summary>
    private static Wording RemedyFor(SlotLimits limits, int wanted, int further = 0)
    {
        var concurrent = SlotLimits.ConcurrentFor(wanted);
        if (concurrent > MaxSetting)
            return ChangeWarnings.NoSettingAllows;

        List<string> settings = [];
        if (limits.ShareOfOneHost + further < wanted || limits.MaxConcurrent < wanted)
            settings.Add($"max_concurrent = {concurrent}");
        if (!limits.QueuesRaiseHosts && limits.MaxPerHost < wanted)
            settings.Add($"max_per_host = {wanted}");
        return ChangeWarnings.NeedsSettings(string.Join(", ", settings));
    }
}
