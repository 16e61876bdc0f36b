using System.Text.RegularExpressions;

namespace XCron.Daemon.Api.Backups;

/// <summary>[backup]: where and how often this node writes backups.</summary>
internal sealed partial class BackupOptions
{
    public const string Expectation = "empty, a directory, or a bucket such as \"s3://bucket/xcron/\"";

    private const int MaxLength = 800;

    /// <summary>Empty for no backups. After loading, a directory is an absolute path.</summary>
    public string To { get; init; } = "";

    public TimeSpan Every { get; init; } = TimeSpan.FromHours(1);

    public int Keep { get; init; } = 48;

    /// <summary>Empty for AWS.</summary>
    public string S3Endpoint { get; init; } = "";

    /// <summary>Not a setting. Read from the environment.</summary>
    public AwsVariables Aws { get; init; } = new();

    public static bool IsBucket(string to) => to.StartsWith("s3://", StringComparison.Ordinal);

    /// <summary>A misspelled scheme must not become the name of a directory.</summary>
    public static bool IsValid(string to) => to.Length <= MaxLength && !to.Any(char.IsControl)
        && (IsBucket(to) ? BucketUrl().IsMatch(to) : !Scheme().IsMatch(to));

    [GeneratedRegex("^s3://[A-Za-z0-9][A-Za-z0-9._-]*(/[^/]+)*/?$")]
    private static partial Regex BucketUrl();

    [GeneratedRegex("^[A-Za-z][A-Za-z0-9+]+:")]
    private static partial Regex Scheme();
}

/// <summary>The usual variables of AWS. Each is empty if it is not set.</summary>
internal sealed class AwsVariables(IReadOnlyDictionary<string, string>? environment = null)
{
    public string KeyId => Read("AWS_ACCESS_KEY_ID");

    public string Secret => Read("AWS_SECRET_ACCESS_KEY");

    public string SessionToken => Read("AWS_SESSION_TOKEN");

    public string Region => Read("AWS_REGION") is not "" and var region ? region : Read("AWS_DEFAULT_REGION");

    private string Read(string name) => environment?.GetValueOrDefault(name)?.Trim() ?? "";
}
