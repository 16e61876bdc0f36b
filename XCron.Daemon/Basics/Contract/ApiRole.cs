namespace XCron.Daemon.Basics.Contract;

/// <summary>The role of an API key. Each role includes the rights of the previous one.</summary>
internal enum ApiRole
{
    /// <summary>Needs no key.</summary>
    None = 0,

    Read = 1,

    Write = 2,

    Admin = 3,
}

internal static class ApiRoles
{
    public static string Name(this ApiRole role) => role switch
    {
        ApiRole.Read => "read",
        ApiRole.Write => "write",
        ApiRole.Admin => "admin",
        _ => "none",
    };
}
