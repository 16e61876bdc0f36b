using Microsoft.Extensions.Configuration;

namespace XCron.Client;

/// <summary>
/// .NET merges the lists of all sources item by item, and ignores a text in the place of a list. So an address from
/// appsettings.json would stay among those that the environment gives in production.
/// </summary>
internal static class ConfiguredLists
{
    private const string ServersKey = $"{XCronOptions.Section}:{nameof(XCronOptions.Servers)}";
    private const string SecretsKey = $"{XCronOptions.Section}:{nameof(XCronOptions.SigningSecrets)}";

    /// <summary>Call it after the binder. What the code has set before the binder stays at the front.</summary>
    public static void Read(XCronOptions options, IConfiguration configuration)
    {
        if (configuration is not IConfigurationRoot root)
            return;
        if (Find(root, ServersKey, replacesList: true) is { } servers)
            options.Servers = [.. Unbound(options.Servers, root, ServersKey), .. servers];

        // A secret that is dropped would make callbacks fail, so a list of them is merged as it always was.
        if (Find(root, SecretsKey, replacesList: false) is { } secrets)
            options.SigningSecrets = [.. Unbound(options.SigningSecrets, root, SecretsKey), .. secrets];
    }

    private static IEnumerable<string> Unbound(string[] items, IConfiguration root, string key) =>
        items.Except(root.GetSection(key).GetChildren().Select(static item => item.Value!));

    /// <summary>Returns the items from the last source that begins the list, and from later ones.</summary>
    private static string[]? Find(IConfigurationRoot root, string key, bool replacesList)
    {
        var items = new SortedDictionary<string, string>(ConfigurationKeyComparer.Instance);
        foreach (var source in root.Providers.Reverse())
        {
            foreach (var index in source.GetChildKeys([], key))
            {
                if (source.TryGet($"{key}:{index}", out var item) && item is not null)
                    items.TryAdd(index, item);
            }

            if (items.ContainsKey("0"))
                return replacesList ? [.. items.Values] : null;
            if (source.TryGet(key, out var text) && !string.IsNullOrWhiteSpace(text))
                return text.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries);
        }

        return null;
    }
}
