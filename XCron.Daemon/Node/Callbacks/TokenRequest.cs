using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using XCron.Daemon.State.Rules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Asks a server for an access token (RFC 6749, section 4.4). One request at a time.</summary>
internal sealed class TokenRequest(OAuthClient client)
{
    private const int MaxTokenCharacters = 16 * 1024;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan UsualLife = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan MaxLife = TimeSpan.FromDays(1);

    // Where the secret was when a token was last granted. The standard has it in a header, but at many servers each
    // client is registered for either the header or the form.
    private bool _isSecretInForm;

    public delegate Task<HttpResponseMessage> Send(HttpRequestMessage request, CancellationToken cancellationToken);

    /// <summary>Never throws, and ends within 10 s.</summary>
    public async Task<TokenReply> SendAsync(Send send, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(Limit, time);
        try
        {
            var secret = client.ReadSecret();
            var reply = await AskAsync(send, secret, _isSecretInForm, limit.Token);
            if (secret is null || !reply.IsRefusal)
                return reply;

            // Try the secret in the other place, and keep to that place if it works.
            var other = await AskAsync(send, secret, !_isSecretInForm, limit.Token);
            if (other.Token is not null)
            {
                _isSecretInForm = !_isSecretInForm;
                return other;
            }

            // If both fail, "invalid_client" may only mean that the secret was in the wrong place. Any other error,
            // such as a wrong scope, says more.
            return reply.IsInvalidClient ? other : reply;
        }
        catch (Exception failure)
        {
            return Failed(limit.IsCancellationRequested
                ? FailureText.OfTimeout((long)Limit.TotalMilliseconds)
                : FailureText.Of(failure, Limit));
        }
    }

    /// <summary>The error of an attempt that was not sent for this reason.</summary>
    public static string ErrorOf(OAuthClient client, string why) =>
        RunEnding.Cut(RunErrors.NoToken.With(client.TokenUrl.Authority, why), FailureText.MaxCharacters);

    private TokenReply Failed(string why) => new() { Error = ErrorOf(client, why) };

    private async Task<TokenReply> AskAsync(Send send, string? secret, bool isInForm, CancellationToken limit)
    {
        isInForm |= secret is null;
        (string Name, string? Value)[] form =
        [
            ("grant_type", "client_credentials"), ("scope", client.Scope), ("audience", client.Audience),
            ("client_id", isInForm ? client.Id : null), ("client_secret", isInForm ? secret : null),
        ];
        using var request = new HttpRequestMessage(HttpMethod.Post, client.TokenUrl)
        {
            Content = new FormUrlEncodedContent(form.Where(static field => field.Value is not null)
                .Select(static field => KeyValuePair.Create(field.Name, field.Value!))),
        };
        request.Headers.TryAddWithoutValidation("Accept", "application/json");
        var basic = Convert.ToBase64String(
            Encoding.UTF8.GetBytes($"{Uri.EscapeDataString(client.Id)}:{Uri.EscapeDataString(secret ?? "")}"));
        if (!isInForm)
            request.Headers.TryAddWithoutValidation("Authorization", $"Basic {basic}");

        using var response = await send(request, limit);
        var body = await ResponseBody.ReadAsync(response, ResponseBody.MaxBytes, limit);
        limit.ThrowIfCancellationRequested();
        var fields = FieldsOf(body);
        if (response.IsSuccessStatusCode && fields.GetValueOrDefault("access_token") is { } token)
            return Granted(token, fields);

        string?[] words =
        [
            response.IsSuccessStatusCode
                ? $"the response {body.WhyUnknown ?? "has no access_token"}"
                : FailureText.OfStatus((int)response.StatusCode),
            fields.GetValueOrDefault("error"), fields.GetValueOrDefault("error_description"),
        ];
        var why = string.Join(": ", words.OfType<string>());
        why = FailureText.WithoutSecrets(
            secret is null ? why : why.Replace(secret, "***"),
            [secret ?? "", basic, .. FailureText.SecretsOfQuery(client.TokenUrl.AbsoluteUri)]);
        return Failed(PlainText.Of(why)) with
        {
            IsRefusal = response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized,
            IsInvalidClient = fields.GetValueOrDefault("error") == "invalid_client",
            RetryAfter = response.Headers.RetryAfter?.Delta ?? TimeSpan.Zero,
        };
    }

    private TokenReply Granted(string token, Dictionary<string, string> fields)
    {
        if (!fields.GetValueOrDefault("token_type", "Bearer").Equals("Bearer", StringComparison.OrdinalIgnoreCase))
            return Failed(RunErrors.NotBearer.English);
        if (token.Length is 0 or > MaxTokenCharacters || token.AsSpan().ContainsAnyExceptInRange('!', '~'))
            return Failed(RunErrors.BadToken.English);

        // Some servers write the number as a text. A token with expires_in 0 is used only by the attempts that are
        // already waiting for it.
        var hasLife = double.TryParse(
            fields.GetValueOrDefault("expires_in"), CultureInfo.InvariantCulture, out var seconds)
            && !double.IsNaN(seconds);
        return new TokenReply
        {
            Token = token,
            Life = hasLife ? TimeSpan.FromSeconds(Math.Clamp(seconds, 0, MaxLife.TotalSeconds)) : UsualLife,
        };
    }

    /// <summary>The texts and numbers of a JSON object. Empty for any other body.</summary>
    private static Dictionary<string, string> FieldsOf(ResponseBody body)
    {
        var fields = new Dictionary<string, string>(StringComparer.Ordinal);
        try
        {
            using var document = JsonDocument.Parse(body.Decode());
            foreach (var field in document.RootElement.EnumerateObject())
            {
                if (field.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number)
                    fields[field.Name] = field.Value.ToString();
            }
        }
        catch (Exception other) when (other is JsonException or InvalidOperationException)
        {
            fields.Clear();
        }

        return fields;
    }
}

/// <summary>A token, or why there is none.</summary>
internal sealed record TokenReply
{
    public string? Token { get; init; }

    /// <summary>How long the token is valid, from when it was requested.</summary>
    public TimeSpan Life { get; init; }

    public string Error { get; init; } = "";

    /// <summary>
    /// Whether the status was 400 or 401. The server may then want the secret in the other place, header or form.
    /// </summary>
    public bool IsRefusal { get; init; }

    /// <summary>RFC 6749 §5.2: whether the server could not authenticate the client.</summary>
    public bool IsInvalidClient { get; init; }

    /// <summary>How long the server wants to be left alone.</summary>
    public TimeSpan RetryAfter { get; init; }

    public override string ToString() => Token is null ? Error : "a token";
}
