using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>One [[callback.credentials]] of the configuration: a token, a client certificate, or both.</summary>
/// <param name="Origin">The scheme, host and port of the callbacks that get them.</param>
/// <param name="NamePrefix">How the names of their tasks begin. Empty for all tasks.</param>
internal sealed record ServiceCredentials(Uri Origin, string NamePrefix)
{
    public OAuthClient? Client { get; init; }

    /// <summary>The paths of PEM files. Null to use those of [callback].</summary>
    public (string Certificate, string Key)? Files { get; init; }

    public bool Serves(Uri url) =>
        url.Scheme == Origin.Scheme && url.Port == Origin.Port
        && url.IdnHost.Equals(Origin.IdnHost, StringComparison.OrdinalIgnoreCase);

    public override string ToString() => $"{Origin.GetLeftPart(UriPartial.Authority)} for \"{NamePrefix}\"";
}

/// <summary>A client of the OAuth 2.0 client credentials grant (RFC 6749, section 4.4).</summary>
internal sealed record OAuthClient(Uri TokenUrl, string Id)
{
    private const int MaxSecretCharacters = 4096;

    /// <summary>Without this and <see cref="SecretFile"/>, the certificate proves who the client is.</summary>
    public string? Secret { get; init; }

    public string? SecretFile { get; init; }

    public string? Scope { get; init; }

    public string? Audience { get; init; }

    /// <summary>Reads the file each time, so that it can be replaced. Null if there is no secret.</summary>
    /// <exception cref="IOException">The file cannot be used. The message says what it must be.</exception>
    public string? ReadSecret()
    {
        if (SecretFile is null)
            return Secret;
        try
        {
            using var reader = new StreamReader(SecretFile);
            var text = new char[MaxSecretCharacters + 1];
            var length = reader.ReadBlock(text);
            var secret = new string(text, 0, length).Trim();
            if (length <= MaxSecretCharacters && secret.Length > 0 && !secret.Any(char.IsControl))
                return secret;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new IOException(RunErrors.UnreadableSecret.With(failure.Message));
        }

        throw new IOException(RunErrors.BadSecret.With(MaxSecretCharacters));
    }

    public override string ToString() => $"{Id} at {TokenUrl.Authority}";
}
