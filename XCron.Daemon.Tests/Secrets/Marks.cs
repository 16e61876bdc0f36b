namespace XCron.Daemon.Tests.Secrets;

/// <summary>
/// A secret for each place that can hold one. They have no digits, because xcron takes such a word for an id and hides
/// it for that reason. They are short, because messages cut long values.
/// </summary>
internal static class Marks
{
    public const string ReadKey = "qqreadkeyqqreadkey";
    public const string OperateKey = "qqoperatekeyqqoperatekey";
    public const string WriteKey = "qqwritekeyqqwritekey";
    public const string AdminKey = "qqadminkeyqqadminkey";
    public const string WrongKey = "qqwrongkeyqqwrongkey";
    public const string SharedSecret = "qqsharedsecret";
    public const string SigningSecret = "qqsigningsecretqqsigningsecretqq";
    public const string ProxyPassword = "qqproxypassword";
    public const string HookPath = "qqhookpath";
    public const string HookQuery = "qqhookquery";
    public const string RobotSecret = "qqrobotsecret";
    public const string MailPassword = "qqmailpassword";
    public const string Heartbeat = "qqheartbeat";
    public const string ClientSecret = "qqclientsecret";
    public const string TokenUrlQuery = "qqtokenurlquery";
    public const string AccessToken = "qqaccesstoken";
    public const string BucketSecret = "qqbucketsecret";
    public const string BucketQuery = "qqbucketquery";

    public const string UrlPassword = "qqpassword";
    public const string Redirect = "qqredirect";
    public const string Path = "qqurlpath";
    public const string Query = "qqurlquery";
    public const string UnnamedQuery = "qqunnamedquery";
    public const string Header = "qqheader";
    public const string Body = "qqtaskbody";
    public const string OwnBody = "qqownbody";
    public const string Response = "qqresponse";
    public const string Unexpected = "qqunexpected";
    public const string Expected = "qqexpected";
    public const string WorkerMessage = "qqworkermessage";
    public const string WorkerLog = "qqworkerlog";
    public const string Refused = "qqrefused";

    /// <summary>The marks of each row of the table in security.md, by its first cell.</summary>
    /// <remarks>The first mark must show in each place of its row, and no mark in any other.</remarks>
    public static readonly Dictionary<string, string[]> OfRows = new()
    {
        ["the keys, passwords, tokens and alert addresses of the nodes"] =
        [
            ReadKey, OperateKey, WriteKey, AdminKey, WrongKey, SharedSecret, SigningSecret, ProxyPassword, HookPath,
            HookQuery, RobotSecret, MailPassword, Heartbeat, ClientSecret, TokenUrlQuery, AccessToken, BucketSecret,
            BucketQuery,
        ],
        ["`user:password@` in a callback's URL, which xcron refuses"] = [UrlPassword],
        ["the password and the query of a redirect"] = [Redirect],
        ["the value of a header"] = [Header],
        ["the body"] = [Body, OwnBody],
        ["the query of the URL"] = [Query, UnnamedQuery],
        ["the path of the URL"] = [Path],
        ["the response of a service"] = [Response],
        ["a value that `expect` has or rejects"] = [Expected, Unexpected],
        ["the `message` of a worker's report"] = [WorkerMessage],
        ["the `log` of a worker's report"] = [WorkerLog],
        ["a wrong value in a request, or the text of a search"] = [Refused],
    };
}
