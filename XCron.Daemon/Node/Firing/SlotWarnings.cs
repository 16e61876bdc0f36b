using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Firing;

/// <summary>Says that a limit cannot be reached, and which setting needs which value.</summary>
internal static class SlotWarnings
{
    /// <summary>The highest value of both settings.</summary>
    public const int MaxSetting = 65_536;

    /// <summary>Null if one host can get its max_per_host.</summary>
    public static string? OfSettings(SlotLimits places) => places.ShareOfOneHost >= places.MaxPerHost
        ? null
        : $"[callback] max_per_host is {places.MaxPerHost}, but with max_concurrent {places.MaxConcurrent}, one host "
            + $"gets only {places.ShareOfOneHost} callbacks at once. {RemedyFor(places, places.MaxPerHost).English}";

    /// <summary>Empty if a queue with this max_concurrent can have as many requests open at one host.</summary>
    public static Wording[] OfQueue(SlotLimits places, int slots) => places.Reach(slots) >= slots
        ? []
        : [ChangeWarnings.QueueOutOfReach(slots, places.Reach(slots), RemedyFor(places, slots, places.ForQueues))];

    private static Wording RemedyFor(SlotLimits places, int wanted, int further = 0)
    {
        var concurrent = SlotLimits.ConcurrentFor(wanted);
        if (concurrent > MaxSetting)
            return ChangeWarnings.NoSettingAllows;

        List<string> settings = [];
        if (places.ShareOfOneHost + further < wanted || places.MaxConcurrent < wanted)
            settings.Add($"max_concurrent = {concurrent}");
        if (!places.QueuesRaiseHosts && places.MaxPerHost < wanted)
            settings.Add($"max_per_host = {wanted}");
        return ChangeWarnings.NeedsSettings(string.Join(", ", settings));
    }
}
