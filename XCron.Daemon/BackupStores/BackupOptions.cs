using System.Text.RegularExpressions;

namespace XCron.Daemon.BackupStores;

/// <summary>[backup]: where and how often this node writes backups.</summary>
internal sealed partial class BackupOptions
{
    public const string Expectation = "empty, a directory, or a bucket such as \"s3://bucket/xcron/\"";

    public static readonly string[] AddressingStyles = ["auto", "path", "virtual"];

    private const int MaxLength = 800;

    /// <summary>Empty for no backups. After loading, a directory is an absolute path.</summary>
    public string To { get; init; } = "";

    public TimeSpan Every { get; init; } = TimeSpan.FromHours(1);

    public int Keep { get; init; } = 48;

    /// <summary>Empty for AWS.</summary>
    public string S3Endpoint { get; init; } = "";

    /// <summary>One of <see cref="AddressingStyles"/>.</summary>
    public string S3AddressingStyle { get; init; } = AddressingStyles[0];

    /// <summary>Whether the AWS SDK looks for credentials itself, also on the network.</summary>
    public bool S3CredentialChain { get; init; }

    /// <summary>Whether requests to <see cref="S3Endpoint"/> have the bucket in the path, not in the host.</summary>
    public bool HasBucketInPath => S3AddressingStyle == "path"
        || (S3AddressingStyle == "auto" && !RefusesBucketInPath().IsMatch(S3Endpoint));

    /// <summary>Not a setting. Read from the environment.</summary>
    public AwsVariables Aws { get; init; } = new();

    public static bool IsBucket(string to) => to.StartsWith("s3://", StringComparison.Ordinal);

    /// <summary>A misspelled scheme, or a location with quotes, must not become the name of a directory.</summary>
    public static bool IsValid(string to) => to.Length <= MaxLength && !to.Any(char.IsControl)
        && (IsBucket(to) ? BucketUrl().IsMatch(to) : !SchemeOrQuote().IsMatch(to));

    public static bool IsEndpoint(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "" };

    /// <summary>What a bucket needs and does not have, as texts that follow "needs".</summary>
    /// <param name="endpoint">The name by which the user sets <see cref="S3Endpoint"/>, for the text.</param>
    /// <param name="chain">The same for <see cref="S3CredentialChain"/>.</param>
    public IEnumerable<string> FindMissing(string endpoint, string chain)
    {
        if (!S3CredentialChain && (Aws.KeyId.Length == 0 || Aws.Secret.Length == 0))
            yield return $"the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or {chain} to use a role";
        if (S3Endpoint.Length == 0 && Aws.Region.Length == 0)
            yield return $"the variable AWS_REGION, or {endpoint} for another store";
    }

    /// <summary>Matches the endpoints of Aliyun OSS and Tencent COS, which need the bucket in the host.</summary>
    [GeneratedRegex(@"^https?://[^/]+\.(aliyuncs\.com|myqcloud\.com|tencentcos\.cn)(:\d+)?(/|$)")]
    private static partial Regex RefusesBucketInPath();

    [GeneratedRegex("^s3://[A-Za-z0-9][A-Za-z0-9._-]*(/[^/]+)*/?$")]
    private static partial Regex BucketUrl();

    /// <summary>
    /// Matches a text that begins with a quote, or with a scheme such as "S3:". A scheme needs two characters here, so
    /// a drive such as "C:" is none.
    /// </summary>
    [GeneratedRegex("^\\s*([\"'“]|[A-Za-z][A-Za-z0-9+]+:)")]
    private static partial Regex SchemeOrQuote();
}

/// <summary>The usual variables of AWS. Each is empty if it is not set.</summary>
internal sealed class AwsVariables(Func<string, string?> variable)
{
    public AwsVariables(IReadOnlyDictionary<string, string>? environment = null)
        : this(name => environment?.GetValueOrDefault(name))
    {
    }

    public string KeyId => Read("AWS_ACCESS_KEY_ID");

    public string Secret => Read("AWS_SECRET_ACCESS_KEY");

    public string SessionToken => Read("AWS_SESSION_TOKEN");

    public string Region => Read("AWS_REGION") is { Length: > 0 } region ? region : Read("AWS_DEFAULT_REGION");

    private string Read(string name) => variable(name)?.Trim() ?? "";
}
