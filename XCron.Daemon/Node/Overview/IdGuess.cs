using System.Text;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// A guess that one part of a task's name is an id, although it does not look like one. For user/alice/remind, the
/// guesses are */alice/remind, user/*/remind and user/alice/*. <see cref="FamilyGroups{TGroup}"/> merges the families
/// that share a guess, such as user/alice/remind and user/bob/remind.
/// </summary>
/// <param name="Pattern">The family with * in place of that part.</param>
/// <param name="Endpoint">The endpoint, also with * in place of that part.</param>
/// <param name="Needed">How many families must differ in that part.</param>
internal readonly record struct IdGuess(string Pattern, string Endpoint, int Needed)
{
    private const int NeededForLikelyId = 2;

    /// <summary>For a part that may as well be a verb, as in order/*/cancel and order/*/ship.</summary>
    private const int NeededForPossibleVerb = 8;

    /// <summary>The parts of "https://host".</summary>
    private const int PartsOfOrigin = 3;

    /// <summary>Returns a guess for each part of a task's family, from the first part to the last.</summary>
    /// <param name="name">Empty if the task has no name. Its family is then made from its URL.</param>
    public static IEnumerable<IdGuess> AllOf(string family, string name, string url)
    {
        var separator = SeparatorOf(family);

        // In order-V1St_GXR-Z5jd, the id can have further hyphens.
        var maxParts = separator is '-' or '_' ? 2 : int.MaxValue;
        var parts = family.Split(separator, maxParts);
        var nameParts = name.Split(separator, maxParts);
        var urlParts = url.Split('?', '#')[0].Split('/');
        var isUnnamed = name.Length == 0;
        for (var index = isUnnamed ? PartsOfOrigin : 0; index < parts.Length; index++)
        {
            var pattern = string.Join(separator, [.. parts[..index], "*", .. parts[(index + 1)..]]);
            if (isUnnamed)
            {
                yield return new(pattern, Endpoint: pattern, NeededForPossibleVerb);
                continue;
            }

            // The first part is usually the job or the team, and not an id that the URL repeats.
            var id = index == 0 ? null : nameParts[index];
            var hasOtherId = pattern.AsSpan().Count('*') > 1;
            var isLastPartAndInUrl = index == parts.Length - 1 && urlParts.Contains(id);
            var mayBeVerb = separator != '/' || hasOtherId || isLastPartAndInUrl;
            yield return new(pattern, EndpointOf(urlParts, id), mayBeVerb ? NeededForPossibleVerb : NeededForLikelyId);
        }
    }

    /// <summary>Prefers a slash, then a colon, then a dot. Otherwise it takes the first hyphen or underscore.</summary>
    private static char SeparatorOf(string family)
    {
        var firstHyphenOrUnderscore = family.FirstOrDefault("-_".Contains);
        return "/:.".FirstOrDefault(family.Contains, defaultValue: firstHyphenOrUnderscore);
    }

    private static string EndpointOf(string[] urlParts, string? id)
    {
        var withoutId = urlParts.Select((part, index) => index >= PartsOfOrigin && part == id ? "*" : part);
        return EndpointUrl.Of(Encoding.UTF8.GetBytes(string.Join('/', withoutId)));
    }
}
