using System.Text;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Node.Overview;

/// <summary>A guess that one part of a name is an id. Families with the same guess are one job.</summary>
/// <param name="Pattern">The family with * in place of that part.</param>
/// <param name="Endpoint">The endpoint, also with * in place of that part.</param>
/// <param name="Needed">How many families must differ in that part.</param>
internal readonly record struct IdGuess(string Pattern, string Endpoint, int Needed)
{
    private const int Few = 2;

    /// <summary>For a part that may as well be a verb, as in order/*/cancel and order/*/ship.</summary>
    private const int Many = 8;

    /// <summary>The parts of "https://host".</summary>
    private const int PartsOfOrigin = 3;

    /// <summary>From the first part to the last.</summary>
    /// <param name="family">That of the task. Its endpoint if it has no name.</param>
    /// <param name="name">That of the task, or empty.</param>
    /// <param name="url">That of the task.</param>
    public static IEnumerable<IdGuess> AllOf(string family, string name, string url)
    {
        // In order-V1St_GXR-Z5jd, the id can have further hyphens.
        var separator = "/:.".FirstOrDefault(family.Contains, family.FirstOrDefault("-_".Contains));
        var maxParts = separator is '-' or '_' ? 2 : int.MaxValue;
        var parts = family.Split(separator, maxParts);
        var ids = name.Split(separator, maxParts);
        var path = url.Split('?', '#')[0].Split('/');
        for (var index = name.Length == 0 ? PartsOfOrigin : 0; index < parts.Length; index++)
        {
            var pattern = string.Join(separator, [.. parts[..index], "*", .. parts[(index + 1)..]]);
            if (name.Length == 0)
            {
                yield return new(pattern, pattern, Many);
                continue;
            }

            // The first part is usually the job or the team, and not an id that the URL repeats.
            var id = index == 0 ? null : ids[index];
            var endpoint = string.Join('/', path.Select((part, at) => at >= PartsOfOrigin && part == id ? "*" : part));
            var mayBeVerb = separator != '/' || pattern.AsSpan().Count('*') > 1
                || (index == parts.Length - 1 && path.Contains(id));
            yield return new(pattern, EndpointUrl.Of(Encoding.UTF8.GetBytes(endpoint)), mayBeVerb ? Many : Few);
        }
    }
}
