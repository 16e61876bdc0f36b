using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Daemon.State;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Reads one [[callback.credentials]]. Errors quote no value, because any can be a misplaced secret.</summary>
internal sealed class CredentialsRules
{
    public const string Table = "callback.credentials";

    private const int MaxEntries = 255;
    private const int MaxCharacters = 4096;

    private static readonly string[] OfClient =
        ["client_id", "client_secret", "client_secret_file", "scope", "audience"];

    private static readonly string[] Keys =
        ["origin", "name_prefix", "token_url", .. OfClient, "client_cert", "client_key"];

    private readonly Dictionary<string, Setting> _settings = [];
    private readonly string _where;
    private readonly ProcessEnvironment _environment;
    private readonly List<string> _errors;

    private CredentialsRules(string where, ProcessEnvironment environment, List<string> errors)
    {
        _where = where;
        _environment = environment;
        _errors = errors;
    }

    public static List<ServiceCredentials> Read(TomlSettings? file, ProcessEnvironment environment, List<string> errors)
    {
        List<ServiceCredentials> all = [];
        foreach (var (where, settings) in file?.Credentials ?? [])
        {
            var rules = new CredentialsRules(where, environment, errors);
            if (rules.Read(settings) is not { } entry)
                continue;
            if (all.Exists(other => other.NamePrefix == entry.NamePrefix && other.Serves(entry.Origin)))
                rules.Refuse("origin", "and name_prefix are those of an earlier entry; one of them must differ");
            all.Add(entry);
            if (all.Count > MaxEntries)
            {
                errors.Add($"{where}: there must be at most {MaxEntries} of [[{Table}]].");
                break;
            }
        }

        return all;
    }

    private ServiceCredentials? Read(List<Setting> settings)
    {
        var errorsBefore = _errors.Count;
        settings.ForEach(Take);
        if (_errors.Count > errorsBefore)
            return null;

        var origin = UrlOf("origin");
        if (origin is not { PathAndQuery: "/" })
            Refuse("origin", "must be a scheme, a host and maybe a port, such as \"https://billing.example.com\"");
        if (TextOf("name_prefix") is not { } prefix || (prefix.Length > 0 && !NamePrefix.TryParse(prefix, out _)))
            Refuse("name_prefix", "must be the beginning of task names, such as \"pay/\", or \"\" for all tasks");
        if (!Has("token_url") && !Has("client_cert") && !Has("client_key"))
            Refuse("token_url", "or client_cert must be given");
        var client = ReadClient();
        var files = ReadFiles();
        if (files is not null && origin?.Scheme == Uri.UriSchemeHttp && client?.TokenUrl.Scheme != Uri.UriSchemeHttps)
            Refuse("client_cert", "is never shown, because origin is not https");
        return _errors.Count > errorsBefore
            ? null
            : new ServiceCredentials(origin!, TextOf("name_prefix")!) { Client = client, Files = files };
    }

    private void Take(Setting setting)
    {
        var key = setting.Path;
        _settings[key] = setting;
        if (!Keys.Contains(key))
        {
            Refuse(key, NearMiss.Find(key, Keys) is { } near
                ? $"is not a setting; did you mean {near}"
                : $"is not a setting; there are {string.Join(", ", Keys)}");
        }
        else if (key is "client_cert" or "client_key" && ValueMistakes.IsPem(setting.Value.Text))
        {
            Refuse(key, ValueMistakes.HasPem);
        }
        else if (setting.Value.Text is not { Length: <= MaxCharacters } text || text.Any(char.IsControl)
            || (text.Length == 0 && key != "name_prefix"))
        {
            Refuse(key, $"must be text of 1 to {MaxCharacters} printable characters");
        }
        else if (key == "client_secret" && ValueMistakes.HasBlank(setting.Value))
        {
            Refuse(key, ValueMistakes.HasNoValue);
        }
    }

    private OAuthClient? ReadClient()
    {
        if (!Has("token_url"))
        {
            if (Array.Find(OfClient, Has) is { } key)
                Refuse(key, "must come with token_url");
            return null;
        }

        // The secret must be given in exactly one way. Only a client with a certificate may have none.
        var hasBothSecrets = Has("client_secret") && Has("client_secret_file");
        var hasNoSecret = !Has("client_secret") && !Has("client_secret_file");
        if (hasBothSecrets || (hasNoSecret && !Has("client_cert")))
            Refuse("token_url", "must come with either client_secret_file or client_secret");
        if (!Has("client_id"))
            Refuse("token_url", "must come with client_id");
        if (UrlOf("token_url") is not { } url)
        {
            Refuse("token_url", "must be an http or https URL without a user name");
            return null;
        }

        var client = new OAuthClient(url, TextOf("client_id") ?? "")
        {
            Secret = TextOf("client_secret"),
            SecretFile = PathOf("client_secret_file"),
            Scope = TextOf("scope"),
            Audience = TextOf("audience"),
        };
        try
        {
            if (client.ReadSecret() is { } secret && ValueMistakes.HasBlank(RawValue.OfText(secret)))
                Refuse("client_secret_file", ValueMistakes.HasNoValue);
        }
        catch (IOException)
        {
            Refuse("client_secret_file", "must name a file that xcron can read, with the secret as its only line");
        }

        return client;
    }

    private (string Certificate, string Key)? ReadFiles()
    {
        if (PathOf("client_cert") is not { } certificate || PathOf("client_key") is not { } key)
        {
            if (Has("client_cert") || Has("client_key"))
                Refuse("client_cert", "and client_key must both be given");
            return null;
        }

        try
        {
            // The files are read only to check them. The result has just their paths.
            if (_environment.HasOpenSsl)
                KeyedCertificate.Read(certificate, key);
            else
                Refuse("client_cert", $"needs {OpenSsl.Missing}");
        }
        catch (CertificateFileException wrong)
        {
            Refuse(wrong.File == TlsFile.Key ? "client_key" : "client_cert", wrong.Message.TrimEnd('.'));
        }

        return (certificate, key);
    }

    private bool Has(string key) => _settings.ContainsKey(key);

    private string? TextOf(string key) => _settings.GetValueOrDefault(key)?.Value.Text;

    private string? PathOf(string key) =>
        TextOf(key) is { } path ? Path.GetFullPath(path, _environment.WorkingDirectory) : null;

    private Uri? UrlOf(string key) => Uri.TryCreate(TextOf(key), UriKind.Absolute, out var url)
        && url is { Scheme: "http" or "https", UserInfo: "", Fragment: "", Port: > 0 } ? url : null;

    private void Refuse(string key, string requirement) =>
        _errors.Add($"{_settings.GetValueOrDefault(key)?.Where ?? _where}: [[{Table}]] {key} {requirement}.");
}
