using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Text.Encodings.Web;
using System.Text.Json;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Describes briefly why an attempt failed. Shown to users.</summary>
internal static class FailureText
{
    /// <summary>The highest length of a recorded error.</summary>
    public const int MaxCharacters = 256;

    private static readonly string[] SecretNames = ["token", "key", "secret", "sig", "pass", "auth"];

    public static string OfTimeout(long timeoutMs) => RunErrors.Timeout.With(timeoutMs / 1000.0);

    public static string OfStatus(int status) => RunErrors.HttpStatus.With(status);

    /// <summary>
    /// Names the Location. Errors reach logs and alerts, so its password, its query and whatever it repeats of the
    /// request's query and headers are masked.
    /// </summary>
    public static string OfRedirect(int status, string location, HttpRequestMessage request)
    {
        var error = $"{OfStatus(status)}; redirects are not followed";
        if (location.Length == 0)
            return error;
        var secrets = request.RequestUri!.Query.Split('&').Select(static pair => pair[(pair.IndexOf('=') + 1)..])
            .Concat(request.Headers.NonValidated.SelectMany(static header => SecretsOf(header.Key, $"{header.Value}")));
        return Cut($"{error} (Location: {PlainText.Of(WithoutSecrets(UrlSecrets.Hide(location), secrets))})");
    }

    public static string Of(Exception exception, TimeSpan connectTimeout)
    {
        for (var inner = exception; inner is not null; inner = inner.InnerException)
        {
            if (OfCause(inner, connectTimeout) is { } text)
                return Cut(text);
        }

        return Cut(exception.GetBaseException().Message);
    }

    /// <summary>One of a few names, such as connection_error, as .NET's own HTTP client reports them.</summary>
    public static string TypeOf(Exception exception) => exception switch
    {
        OperationCanceledException => "timeout",
        HttpRequestException { HttpRequestError: not HttpRequestError.Unknown and var error } =>
            JsonNamingPolicy.SnakeCaseLower.ConvertName(error.ToString()),
        _ => exception.GetBaseException().GetType().FullName!,
    };

    /// <summary>
    /// Masks the task's headers and query in a response that quotes them. The role "read" must not see the headers, and
    /// a chat must see neither.
    /// </summary>
    public static string WithoutSecrets(string response, TaskDefinition definition)
    {
        if (response.Length == 0)
            return response;

        var ofHeaders = definition.Headers.SelectMany(static one => SecretsOf(one.Name, one.Value));
        return WithoutSecrets(response, ofHeaders.Concat(SecretsOfQuery(definition.Url)));
    }

    /// <summary>Masks these words, also if the response has escaped them.</summary>
    public static string WithoutSecrets(string response, IEnumerable<string> words)
    {
        // Shorter words, such as "Bearer", are not secrets.
        const int ShortestSecret = 8;
        return words
            .Where(static word => word.Length >= ShortestSecret)
            .SelectMany(static word => (string[])
                [word, word.Replace("/", "\\/"), JavaScriptEncoder.Default.Encode(word), Uri.EscapeDataString(word)])
            .OrderByDescending(static secret => secret.Length)
            .Aggregate(response, Mask);

        // The response can be cut in the middle of a secret. So this also masks the beginning of the secret at the end
        // of the text, if at least ShortestSecret characters of it are there.
        static string Mask(string text, string secret)
        {
            text = text.Replace(secret, "***", StringComparison.OrdinalIgnoreCase);
            var cut = text.LastIndexOf(secret[..ShortestSecret], StringComparison.OrdinalIgnoreCase);
            var isCut = cut >= 0 && secret.StartsWith(text[cut..], StringComparison.OrdinalIgnoreCase);
            return isCut ? $"{text[..cut]}***" : text;
        }
    }

    public static string OfSocket(SocketException exception) => exception.SocketErrorCode switch
    {
        SocketError.ConnectionRefused => RunErrors.ConnectionRefused.English,
        SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown =>
            RunErrors.ConnectionReset.English,
        SocketError.HostNotFound or SocketError.NoData => RunErrors.HostNotFound.English,
        SocketError.TryAgain => RunErrors.HostNotResolved.English,
        SocketError.TimedOut => RunErrors.ConnectTimeout.English,
        SocketError.NetworkUnreachable => RunErrors.NetworkUnreachable.English,
        SocketError.HostUnreachable => RunErrors.HostUnreachable.English,
        SocketError.AccessDenied => RunErrors.ConnectionDenied.English,
        _ => exception.Message,
    };

    /// <summary>
    /// The parts of a query to mask: each name=value as a whole. A value alone is masked only if its name suggests a
    /// secret, because in order=12345678 it is what the response is about.
    /// </summary>
    public static IEnumerable<string> SecretsOfQuery(string url) =>
        from pair in url.Split('?', 2) is [_, var query] ? query.Split('&') : []
        let parts = pair.Split('=', 2)
        let isSecret = Array.Exists(SecretNames, name => parts[0].Contains(name, StringComparison.OrdinalIgnoreCase))
        from secret in isSecret ? [pair, parts[^1], Uri.UnescapeDataString(parts[^1])] : new[] { pair }
        select secret;

    /// <summary>
    /// The parts of a header to mask: each word of its value, because a response may quote the token without "Bearer".
    /// The headers that are listed here have no secrets.
    /// </summary>
    private static string[] SecretsOf(string header, string value) =>
        header.ToUpperInvariant() is "CONTENT-TYPE" or "ACCEPT" or "USER-AGENT" or "HOST" or "X-XCRON-TASK-NAME"
            ? []
            : value.Split([' ', ',', ';', '=', '"']);

    private static string? OfCause(Exception cause, TimeSpan connectTimeout) => cause switch
    {
        CallbackRefusedException refused => refused.Message,
        AuthenticationException { InnerException: null } refused => RunErrors.Tls.With(refused.Message),
        CryptographicException failure => RunErrors.Tls.With(OfOpenSsl(failure.Message)),
        OperationCanceledException => RunErrors.ConnectTimeoutAfter.With(connectTimeout.TotalSeconds),
        SocketException socket => OfSocket(socket),
        HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded } => RunErrors.ConnectionClosed.English,
        HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } => RunErrors.NotHttp.English,
        HttpRequestException { HttpRequestError: HttpRequestError.ConfigurationLimitExceeded } =>
            RunErrors.HeadersTooLong.English,
        _ => null,
    };

    /// <summary>From "error:0A00045C:SSL routines::tlsv13 alert certificate required" and the like.</summary>
    private static string OfOpenSsl(string message)
    {
        var reason = message[(message.LastIndexOf(':') + 1)..];
        return reason switch
        {
            _ when reason.EndsWith("certificate required", StringComparison.Ordinal) =>
                "the target requires a client certificate; see [callback] client_cert",
            _ when reason.EndsWith("protocol version", StringComparison.Ordinal) || reason == "unsupported protocol" =>
                "the target does not support any TLS version that this machine allows",
            _ when reason.EndsWith("handshake failure", StringComparison.Ordinal) =>
                "the target rejected the handshake: there is no common version or cipher, or it requires a client "
                + "certificate",
            _ => RunErrors.HandshakeFailed.With(reason),
        };
    }

    private static string Cut(string text)
    {
        if (text.Length <= MaxCharacters)
            return text;
        var end = char.IsHighSurrogate(text[MaxCharacters - 1]) ? MaxCharacters - 1 : MaxCharacters;
        return text[..end];
    }
}
