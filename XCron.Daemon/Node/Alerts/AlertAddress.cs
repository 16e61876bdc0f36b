using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Web;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// An address for alerts: a mail server, or an http or https URL that can have the name of a product in front. It can
/// end with a prefix of task names. The URL is secret, because everyone who knows it can send messages there. So only
/// its host is ever shown.
/// </summary>
internal sealed class AlertAddress : IEquatable<AlertAddress>
{
    public const string Expectation =
        "an http or https URL, or one behind \"slack+\", \"teams+\", \"dingtalk+\", \"feishu+\" or \"wecom+\", or one "
        + "with chat_id behind \"telegram+\", or \"smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS\" or the "
        + "same with smtps. It can end with \"#prefix=\" and the beginning of task names";

    private const int MaxLength = 2048;
    private const string SecretParameter = "secret=";
    private const string TasksMark = "#prefix=";

    private static readonly (string ProductMark, AlertProduct Product)[] Products =
    [
        ("slack+", AlertProduct.Slack), ("dingtalk+", AlertProduct.DingTalk), ("feishu+", AlertProduct.Feishu),
        ("wecom+", AlertProduct.WeCom), ("teams+", AlertProduct.Teams), ("telegram+", AlertProduct.Telegram),
        ("", AlertProduct.Webhook),
    ];

    private readonly string _productMark;
    private readonly string[] _secrets;

    private AlertAddress(AlertProduct product, string productMark, Uri url, string secret)
    {
        Product = product;
        _productMark = productMark;
        Url = url;
        Secret = secret;

        // Any segment of the path and any value in the query can be a token, and a text can quote it escaped or not.
        _secrets = product == AlertProduct.Mail ? [secret] :
        [
            .. url.AbsolutePath.Split('/')
                .Concat(url.Query.Split('&').Select(static parameter => parameter[(parameter.IndexOf('=') + 1)..]))
                .SelectMany(static part => (string[])[part, Uri.UnescapeDataString(part)])
                .Append(secret),
        ];
    }

    public AlertProduct Product { get; }

    /// <summary>Limits the address to the failures of the tasks with these names. Null for all alerts.</summary>
    public NamePrefix? Tasks { get; private init; }

    /// <summary>The URL to call, without the secret for signatures.</summary>
    public Uri Url { get; }

    /// <summary>The secret for signatures of DingTalk and Feishu, the password for mail, or empty.</summary>
    public string Secret { get; }

    /// <summary>Null unless it is an address for mail.</summary>
    public MailAccount? Account { get; private init; }

    /// <summary>The chat of Telegram, or null.</summary>
    public string? ChatId => HttpUtility.ParseQueryString(Url.Query)["chat_id"];

    /// <summary>
    /// Identifies the address in the replicated state. It is the same on every node. It does not depend on the position
    /// in the configuration or on the secret for signatures.
    /// </summary>
    public ulong Hash => BinaryPrimitives.ReadUInt64LittleEndian(
        SHA256.HashData(Encoding.UTF8.GetBytes(_productMark + Url.AbsoluteUri + Ending)));

    private string Ending => Tasks is null ? "" : TasksMark + Tasks;

    public static bool TryParse(string text, [NotNullWhen(true)] out AlertAddress? address)
    {
        address = null;
        NamePrefix? tasks = null;
        if (text.IndexOf(TasksMark, StringComparison.Ordinal) is >= 0 and var mark)
        {
            if (!NamePrefix.TryParse(text[(mark + TasksMark.Length)..], out tasks))
                return false;
            text = text[..mark];
        }

        if (text.Length <= MaxLength && MailAccount.Parse(text) is var (server, account))
        {
            address = new(AlertProduct.Mail, "", server, account.Password) { Tasks = tasks, Account = account };
            return true;
        }

        var (productMark, product) =
            Products.First(known => text.StartsWith(known.ProductMark, StringComparison.Ordinal));
        if (text.Length > MaxLength || !Uri.TryCreate(text[productMark.Length..], UriKind.Absolute, out var url)
            || (url.Scheme != Uri.UriSchemeHttps && url.Scheme != Uri.UriSchemeHttp)
            || url.UserInfo.Length > 0 || url.Fragment.Length > 0)
        {
            return false;
        }

        var secret = "";
        if (product is AlertProduct.DingTalk or AlertProduct.Feishu)
            (url, secret) = TakeSecret(url);
        address = new AlertAddress(product, productMark, url, secret) { Tasks = tasks };
        return address is not { Product: AlertProduct.Telegram, ChatId: null or "" };
    }

    /// <summary>Removes secrets from a text.</summary>
    public string Redact(string text) => FailureText.WithoutSecrets(text, _secrets);

    public bool Equals(AlertAddress? other) =>
        other is not null && Product == other.Product && Url == other.Url && Tasks == other.Tasks;

    public override bool Equals(object? other) => Equals(other as AlertAddress);

    public override int GetHashCode() => Url.GetHashCode();

    /// <summary>Returns the address without secrets.</summary>
    public override string ToString() => $"{_productMark}{Url.GetLeftPart(UriPartial.Authority)}/…{Ending}";

    private static (Uri Url, string Secret) TakeSecret(Uri url)
    {
        var parameters = url.Query.TrimStart('?').Split('&', StringSplitOptions.RemoveEmptyEntries);
        var secret = Array.Find(
            parameters, static parameter => parameter.StartsWith(SecretParameter, StringComparison.Ordinal));
        if (secret is null)
            return (url, "");
        var rest = string.Join('&', parameters.Where(parameter => parameter != secret));
        return (new UriBuilder(url) { Query = rest }.Uri, Uri.UnescapeDataString(secret[SecretParameter.Length..]));
    }
}

/// <summary>The products with their own message formats.</summary>
internal enum AlertProduct
{
    Webhook,
    Slack,
    DingTalk,
    Feishu,
    WeCom,
    Teams,
    Telegram,
    Mail,
}
