using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Finds the name that was probably meant.</summary>
internal static class NearMiss
{
    /// <summary>Returns the key most similar to the given name, or null if none is similar.</summary>
    public static ConfigurationKey? Find(string path)
    {
        var written = Normalize(path);
        var byPath = Nearest(Settings.All, key => key.Path, written);

        // The key may be in the wrong [section], or in none. Then compare only the last part.
        return byPath ?? Nearest(Settings.All, key => key.Name, written[(written.LastIndexOf('.') + 1)..]);
    }

    /// <summary>Returns the candidate most similar to the given text, or null if none is similar.</summary>
    public static string? Find(string written, IReadOnlyList<string> candidates) =>
        Nearest(candidates, candidate => candidate, Normalize(written));

    private static T? Nearest<T>(IReadOnlyList<T> candidates, Func<T, string> name, string written)
        where T : class
    {
        var limit = Math.Max(1, written.Length / 4);
        var nearest = candidates.Where(candidate => Math.Abs(name(candidate).Length - written.Length) <= limit)
            .MinBy(candidate => NearestName.Distance(written, name(candidate)));
        return nearest is not null && NearestName.Distance(written, name(nearest)) <= limit ? nearest : null;
    }

    private static string Normalize(string text) => text.ToLowerInvariant().Replace('-', '_');
}
