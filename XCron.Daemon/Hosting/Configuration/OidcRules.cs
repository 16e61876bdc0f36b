using XCron.Daemon.Api.Access;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Reads [auth.oidc]. The issuer itself is not asked: a node must start without it.</summary>
internal static class OidcRules
{
    public const string Section = "[auth.oidc]";

    private const int MaxRoles = 255;

    /// <summary>What each item of the list of roles must be, as a refusal words it.</summary>
    private const string Entry = "a table with role (read, operate, write or admin), with either group or sub, and "
        + "maybe with prefix, such as { role = \"operate\", group = \"on-call\", prefix = \"pay/\" }";

    private static readonly string[] Fields = ["role", "group", "sub", "prefix"];

    public static ValueKind<IReadOnlyList<RoleRule>> Roles { get; } =
        new($"a list of at most {MaxRoles}, each {Entry}", ReadRoles, static _ => "[]");

    /// <summary>Null without an issuer.</summary>
    public static OidcOptions? Read(ConfigurationValues values) => values.Get(OidcIssuer) is not [_, ..] issuer
        ? null
        : new(issuer, values.Get(OidcAudience))
        {
            ClientId = values.Get(OidcClientId),
            Scope = values.Get(OidcScope),
            GroupsClaim = values.Get(OidcGroupsClaim),
            NameClaim = values.Get(OidcNameClaim),
        };

    /// <summary>Returns a sentence for each broken rule. Half a section would leave the API open.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values)
    {
        (ConfigurationKey Key, bool IsGiven)[] needed =
        [
            (OidcIssuer, values.Get(OidcIssuer).Length > 0), (OidcAudience, values.Get(OidcAudience).Length > 0),
            (OidcRoles, values.Get(OidcRoles).Count > 0),
        ];
        if (needed.All(static one => !one.IsGiven) && values.Get(OidcClientId).Length == 0)
            return [];
        return from one in needed
               where !one.IsGiven
               select $"{values.WhereFirst(OidcIssuer, OidcAudience, OidcRoles, OidcClientId)}: {one.Key.Label} is "
                   + "empty; issuer, audience and roles must all be given.";
    }

    /// <summary>
    /// The file gives a list. An environment variable or an option gives that list as text, such as
    /// <c>[{ role = "read", group = "dev" }]</c>, which is first parsed as TOML.
    /// </summary>
    private static Reading<IReadOnlyList<RoleRule>> ReadRoles(RawValue raw)
    {
        if (raw.Text is [_, ..] text && TomlSettings.Read("", $"list = {text}", new Dictionary<string, string>())
            is { Errors: [], Settings: [var only] })
            raw = only.Value;
        if (raw.Items is not { Count: <= MaxRoles } items)
            return Reading<IReadOnlyList<RoleRule>>.Refused($"must be {Roles.Expectation}");
        return items.FirstOrDefault(static item => RuleOf(item) is null) is { } wrong
            ? Reading<IReadOnlyList<RoleRule>>.Refused($"{wrong} in it must be {Entry}")
            : new([.. items.Select(static item => RuleOf(item)!)], null);
    }

    /// <summary>A misspelled field is refused, because a prefix that is ignored would give too many rights.</summary>
    private static RoleRule? RuleOf(RawValue item)
    {
        if (item.Fields is not { } fields
            || !fields.All(static one => Fields.Contains(one.Key) && one.Value.Text is [_, ..]))
            return null;
        var group = Text("group");
        var subject = Text("sub");
        if (ApiRoles.Parse(Text("role")) is not { } role)
            return null;
        var hasEitherGroupOrSubject = (group is null) != (subject is null);
        if (!hasEitherGroupOrSubject)
            return null;
        NamePrefix? prefix = null;
        if (Text("prefix") is { } prefixText && !NamePrefix.TryParse(prefixText, out prefix))
            return null;
        return new RoleRule(role, group, subject, prefix);

        string? Text(string name) => fields.GetValueOrDefault(name)?.Text;
    }
}
