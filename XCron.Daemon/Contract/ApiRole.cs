using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract;

/// <summary>The role of an API key or a token. Each role includes the rights of the previous one.</summary>
internal enum ApiRole
{
    /// <summary>Needs no key.</summary>
    None = 0,

    Read = 1,

    /// <summary>Repairs runs, pauses and resumes. It cannot change what is sent, or where.</summary>
    Operate = 2,

    Write = 3,

    Admin = 4,
}

internal static class ApiRoles
{
    public static string Name(this ApiRole role) => role switch
    {
        ApiRole.Read => "read",
        ApiRole.Operate => "operate",
        ApiRole.Write => "write",
        ApiRole.Admin => "admin",
        _ => "none",
    };

    /// <summary>Null unless it is a role that a key or a token can have.</summary>
    public static ApiRole? Parse(string? name) => Enum.GetValues<ApiRole>()
        .Where(role => role != ApiRole.None && role.Name() == name).Cast<ApiRole?>().FirstOrDefault();

    /// <summary>The error for a caller with this role, or null.</summary>
    /// <param name="role">That of the caller.</param>
    /// <param name="needed">The lowest role that may do it.</param>
    /// <param name="what">What the caller has asked for.</param>
    public static ApiError? Lacks(this ApiRole role, ApiRole needed, Wording? what = null) => role >= needed
        ? null
        : new ApiError(
            ApiCode.NotAllowed, NodeRefusals.LacksRole(role.Name(), what ?? NodeRefusals.ThisCall, needed.Name()));
}
