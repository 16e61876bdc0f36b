using System.Globalization;
using System.Net;
using System.Numerics;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Api.Access;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.WebConsole;
using XCron.Raft;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>The kinds of values that settings have.</summary>
internal static partial class ValueKinds
{
    private const int MaxListItems = 255;

    /// <summary>The secret in use, and the next or the previous one.</summary>
    private const int MaxSigningSecrets = 2;

    private const int MaxPasswordCharacters = 256;

    private const int MaxAlertAddresses = 16;

    private const int MaxLogUrlCharacters = 2048;

    private const int MaxPathCharacters = 1024;

    private const string OrDuration = ", or a duration such as \"5s\"";

    private static readonly (string Name, LogLevel Level)[] Levels =
    [
        ("trace", LogLevel.Trace), ("debug", LogLevel.Debug), ("info", LogLevel.Information),
        ("warning", LogLevel.Warning), ("error", LogLevel.Error), ("critical", LogLevel.Critical),
    ];

    private delegate bool TryRead<T>(string text, out T item);

    public static ValueKind<string> Text(int minLength, int maxLength) =>
        Of(
            $"text of {minLength} to {maxLength} printable characters",
            raw => raw.Text is { } text && text.Length >= minLength && text.Length <= maxLength
                && !text.Any(char.IsControl) ? text : null,
            Quote);

    /// <summary>The name of a file, or an empty text. Errors quote it, so a key in its place is refused.</summary>
    public static ValueKind<string> FilePath()
    {
        var text = Text(0, MaxPathCharacters);
        return text with
        {
            Read = raw => ValueMistakes.IsPem(raw.Text) ? Reading<string>.Refused("must be a file") : text.Read(raw),
        };
    }

    public static ValueKind<T> WholeNumber<T>(T min, T max)
        where T : struct, IBinaryInteger<T> =>
        OfStruct<T>(
            string.Create(CultureInfo.InvariantCulture, $"a whole number from {min} to {max}"),
            raw => T.TryParse(raw.Number, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                && number >= min && number <= max ? number : null,
            number => number.ToString(null, CultureInfo.InvariantCulture));

    public static ValueKind<TimeSpan> Seconds(decimal min, decimal max) =>
        OfStruct<TimeSpan>(
            string.Create(CultureInfo.InvariantCulture, $"a number of seconds from {min} to {max}{OrDuration}"),
            raw => SecondsOf(raw) is { } seconds && seconds >= min && seconds <= max
                ? new TimeSpan((long)(seconds * TimeSpan.TicksPerSecond))
                : null,
            span => span.TotalSeconds.ToString(CultureInfo.InvariantCulture));

    public static ValueKind<TimeSpan> SecondsOrZero(decimal min, decimal max) =>
        OfStruct<TimeSpan>(
            string.Create(CultureInfo.InvariantCulture, $"0, or a number of seconds from {min} to {max}{OrDuration}"),
            raw => SecondsOf(raw) is { } seconds && (seconds == 0 || (seconds >= min && seconds <= max))
                ? new TimeSpan((long)(seconds * TimeSpan.TicksPerSecond))
                : null,
            span => span.TotalSeconds.ToString(CultureInfo.InvariantCulture));

    /// <summary>How long data is kept. Whoever writes 30 means days, so a short time needs its unit.</summary>
    public static ValueKind<TimeSpan> Retention(int maxDays)
    {
        const int LeastWithoutUnit = 3600;
        return OfStruct<TimeSpan>(
            $"0, a duration up to {maxDays} days such as \"30d\", or a number of seconds from {LeastWithoutUnit} on",
            raw => SecondsOf(raw) is { } seconds && seconds >= 0 && seconds <= maxDays * 86_400m
                && (seconds is 0 or >= LeastWithoutUnit || NumberOf(raw) is null)
                    ? new TimeSpan((long)(seconds * TimeSpan.TicksPerSecond))
                    : null,
            span => span.TotalSeconds is 0 or >= LeastWithoutUnit
                ? span.TotalSeconds.ToString(CultureInfo.InvariantCulture)
                : Quote(string.Create(CultureInfo.InvariantCulture, $"{span.TotalSeconds}s")));
    }

    public static ValueKind<TimeSpan> Milliseconds(int min, int max)
    {
        var whole = WholeNumber(min, max);
        return OfStruct<TimeSpan>(
            string.Create(
                CultureInfo.InvariantCulture, $"a whole number of milliseconds from {min} to {max}{OrDuration}"),
            Read,
            span => span.TotalMilliseconds.ToString(CultureInfo.InvariantCulture));

        TimeSpan? Read(RawValue raw)
        {
            // A reading without a Requirement is valid.
            if (whole.Read(raw) is { Requirement: null } reading)
                return TimeSpan.FromMilliseconds(reading.Value);
            return DurationMs(raw) is { } ms && ms >= min && ms <= max ? TimeSpan.FromMilliseconds((int)ms) : null;
        }
    }

    public static ValueKind<bool> Flag() =>
        OfStruct<bool>(
            "true or false",
            raw => (raw.Text ?? raw.ToString()) switch { "true" => true, "false" => false, _ => null },
            static flag => flag ? "true" : "false");

    public static ValueKind<IPAddress> Address() =>
        Of(
            "an IP address, such as \"0.0.0.0\", \"::\" or \"127.0.0.1\"",
            raw => HostPort.TryParseAddress(raw.Text, out var address) ? address : null,
            address => Quote(address.ToString()));

    /// <summary>The name of a time zone, kept as text. It may be empty, which means the machine's time zone.</summary>
    public static ValueKind<string> TimeZoneName() =>
        Of(
            "empty, or an IANA time zone, such as \"Asia/Shanghai\" or \"UTC\"",
            raw => raw.Text is "" || (raw.Text is not null && ZoneCatalog.FindConfigured(raw.Text) is not null)
                ? raw.Text : null,
            Quote);

    public static ValueKind<LogLevel> Level() =>
        OfStruct<LogLevel>(
            $"one of {string.Join(", ", Levels.Select(level => Quote(level.Name)))}",
            raw => Array.Find(Levels, level => level.Name == raw.Text) is { Name: not null } found ? found.Level : null,
            level => Quote(Array.Find(Levels, named => named.Level == level).Name));

    public static ValueKind<string> OneOf(params string[] words) =>
        Of(
            $"one of {string.Join(", ", words.Select(Quote))}",
            raw => Array.Find(words, one => one.Equals(raw.Text, StringComparison.OrdinalIgnoreCase)),
            Quote);

    public static ValueKind<Language> LanguageCode() =>
        OfStruct<Language>(
            "\"en\" or \"zh\"",
            raw => raw.Text?.ToLowerInvariant().Split('-', '_')[0] switch
            {
                "en" => Language.English,
                "zh" => Language.Chinese,
                _ => null,
            },
            static language => Quote(language == Language.Chinese ? "zh" : "en"));

    /// <summary>An empty text, or "host:port" in normalized form.</summary>
    public static ValueKind<string> OptionalHost() =>
        Of(
            "empty, or host:port, such as \"10.0.0.1:8899\"",
            raw => raw.Text is "" ? "" : HostPort.TryParse(raw.Text, out var host) ? host.ToString() : null,
            Quote);

    public static ValueKind<IReadOnlyList<string>> Hosts() =>
        ListOf<string>("host:port, such as \"10.0.0.1:8899\"", TryReadHost, Quote);

    public static ValueKind<IReadOnlyList<HostPattern>> HostPatterns() =>
        ListOf<HostPattern>(HostPattern.Expectation, HostPattern.TryParse, static host => Quote(host.Text));

    public static ValueKind<IReadOnlyList<IPNetwork>> Networks() =>
        ListOf<IPNetwork>(
            "an IP address or a network such as \"10.0.0.0/8\"",
            TryReadNetwork,
            network => Quote(network.ToString()));

    public static ValueKind<IReadOnlyList<TrustedNetwork>> TrustedNetworks() =>
        ListOf<TrustedNetwork>(
            $"an IP address, a network such as \"10.0.0.0/8\", or \"{TrustedNetwork.Gateway}\"",
            TryReadTrustedNetwork,
            static network => Quote(network.ToString()));

    public static ValueKind<IReadOnlyList<SigningSecret>> SigningSecrets() =>
        ListOf<SigningSecret>(
            SigningSecret.Expectation, TryReadSecret, static secret => Quote(secret.ToString()), MaxSigningSecrets);

    /// <summary>One text or a list. Only the file can have a list, because a password can contain a comma.</summary>
    public static ValueKind<IReadOnlyList<string>> Passwords()
    {
        var password = Text(1, MaxPasswordCharacters);
        return Of<IReadOnlyList<string>>(
            $"empty, or {password.Expectation}, or a list of at most {SharedSecrets.MaxCount} such texts",
            raw => ItemsOf(raw) is { } items
                && items.Count <= SharedSecrets.MaxCount && items.All(item => password.Read(item).Requirement is null)
                    ? [.. items.Select(static item => item.Text!)]
                    : null,
            static items => items is [] ? Quote("") : $"[{string.Join(", ", items.Select(Quote))}]");

        static IReadOnlyList<RawValue>? ItemsOf(RawValue raw) => raw.Text switch
        {
            "" => [],
            null => raw.Items,
            _ => [raw],
        };
    }

    public static ValueKind<IReadOnlyList<ApiKeyHash>> ApiKeys() =>
        ListOf<ApiKeyHash>(
            "\"read:sha256:\", \"operate:sha256:\", \"write:sha256:\" or \"admin:sha256:\" followed by 64 hexadecimal "
            + "digits. Before "
            + "\"sha256:\" there can be a label of letters, digits, \".\", \"_\" and \"-\". After the digits there "
            + "can be \":\" and the beginning of the names that the key is limited to, such as \":pay/\"",
            TryReadKey,
            static key => Quote(key.ToString()));

    public static ValueKind<IReadOnlyList<AlertAddress>> AlertAddresses() =>
        ListOf<AlertAddress>(
            AlertAddress.Expectation, TryReadAlertAddress, static address => Quote(address.ToString()),
            MaxAlertAddresses);

    /// <summary>An http or https URL, kept as text, or an empty text.</summary>
    public static ValueKind<string> OptionalUrl() =>
        Of(
            "empty, or an http or https URL, such as \"https://xcron.example.com\"",
            raw => raw.Text is "" || (Uri.TryCreate(raw.Text, UriKind.Absolute, out var url)
                && (url.Scheme == Uri.UriSchemeHttps || url.Scheme == Uri.UriSchemeHttp)) ? raw.Text : null,
            Quote);

    /// <summary>A link for browsers with placeholders, or an empty text.</summary>
    public static ValueKind<string> OptionalLogUrl() =>
        Of(
            $"empty, or an http or https URL of at most {MaxLogUrlCharacters} characters, without spaces or a user, "
            + "whose only placeholders are {run_id}, {name}, {from} and {to}, after the host",
            raw => raw.Text is "" || (raw.Text is { Length: <= MaxLogUrlCharacters } text && LogUrl().IsMatch(text)
                && !UnknownPlaceholder().IsMatch(text) && Uri.TryCreate(text, UriKind.Absolute, out _))
                ? raw.Text : null,
            Quote);

    /// <summary>The URL of an HTTP proxy, kept as text, or an empty text.</summary>
    public static ValueKind<string> OptionalProxy() =>
        Of(
            "empty, or an http URL without a path, such as \"http://proxy:3128\"",
            raw => raw.Text is "" || (Uri.TryCreate(raw.Text, UriKind.Absolute, out var url)
                && url is { Scheme: "http", PathAndQuery: "/", Fragment: "", Port: > 0 }) ? raw.Text : null,
            Quote);

    public static ValueKind<string> BackupStore() =>
        Of(BackupOptions.Expectation, raw => raw.Text is { } text && BackupOptions.IsValid(text) ? text : null, Quote);

    public static ValueKind<string> OptionalEndpoint() =>
        Of(
            "empty, or an http or https URL without a user or a query, such as \"https://s3.example.com\"",
            raw => raw.Text is { } text && (text is "" || BackupOptions.IsEndpoint(text)) ? text : null,
            Quote);

    public static ValueKind<string> OptionalIssuer() =>
        Of(
            "empty, or an https URL without a query, such as \"https://login.example.com\". On loopback it can be http",
            raw => raw.Text is { } text && (text is "" || (OidcOptions.IsSafe(text) && !text.Contains('?')))
                ? text : null,
            Quote);

    public static ValueKind<string> Prefix() =>
        Of(
            $"empty, or {PathPrefix.Expectation}",
            raw => raw.Text is { } text && PathPrefix.TryParse(text, out var prefix) ? prefix : null,
            Quote);

    private static decimal? SecondsOf(RawValue raw) => NumberOf(raw) ?? (DurationMs(raw) / 1000);

    private static decimal? NumberOf(RawValue raw) =>
        decimal.TryParse(raw.Number, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static decimal? DurationMs(RawValue raw) =>
        DurationParser.TryParse(Encoding.UTF8.GetBytes(raw.Text ?? ""), out var milliseconds) ? milliseconds : null;

    private static bool TryReadAlertAddress(string text, out AlertAddress address)
    {
        var isAddress = AlertAddress.TryParse(text, out var parsed);
        address = parsed!;
        return isAddress;
    }

    private static bool TryReadSecret(string text, out SigningSecret secret)
    {
        var isSecret = SigningSecret.TryParse(text, out var parsed);
        secret = parsed!;
        return isSecret;
    }

    private static bool TryReadKey(string text, out ApiKeyHash key)
    {
        var isKey = ApiKeyHash.TryParse(text, out var parsed);
        key = parsed!;
        return isKey;
    }

    private static bool TryReadHost(string text, out string host)
    {
        var isHost = HostPort.TryParse(text, out var hostPort);
        host = isHost ? hostPort.ToString() : text;
        return isHost;
    }

    private static bool TryReadTrustedNetwork(string text, out TrustedNetwork trusted)
    {
        var isNetwork = TryReadNetwork(text, out var network);
        trusted = new TrustedNetwork(isNetwork ? network : null);
        return isNetwork || text.Equals(TrustedNetwork.Gateway, StringComparison.OrdinalIgnoreCase);
    }

    private static bool TryReadNetwork(string text, out IPNetwork network)
    {
        if (HostPort.TryParseAddress(text, out var address))
        {
            network = new IPNetwork(address, address.GetAddressBytes().Length * 8);
            return true;
        }

        // Refuse 10.0.0.5/8, which could mean one address or the whole network 10.0.0.0/8.
        return IPNetwork.TryParse(text, out network)
            && HostPort.TryParseAddress(text.Split('/')[0], out var first) && first.Equals(network.BaseAddress);
    }

    private static ValueKind<IReadOnlyList<T>> ListOf<T>(
        string itemExpectation, TryRead<T> tryRead, Func<T, string> write, int maxItems = MaxListItems)
    {
        var expectation = $"a list of at most {maxItems}, each {itemExpectation}";
        return new(expectation, Read, items => $"[{string.Join(", ", items.Select(write))}]");

        Reading<IReadOnlyList<T>> Read(RawValue raw)
        {
            if (raw.Items is not { } rawItems || rawItems.Count > maxItems)
                return Reading<IReadOnlyList<T>>.Refused($"must be {expectation}");

            var items = new List<T>(rawItems.Count);
            foreach (var rawItem in rawItems)
            {
                if (rawItem.Text is not { } text || !tryRead(text, out var item))
                    return Reading<IReadOnlyList<T>>.Refused($"{rawItem} in it must be {itemExpectation}");
                if (items.Contains(item))
                    return Reading<IReadOnlyList<T>>.Refused($"{rawItem} must not be in it twice");
                items.Add(item);
            }

            return new(items, null);
        }
    }

    private static ValueKind<T> Of<T>(string expectation, Func<RawValue, T?> read, Func<T, string> write)
        where T : class =>
        new(
            expectation,
            raw => read(raw) is { } value ? value : Reading<T>.Refused($"must be {expectation}"),
            write);

    private static ValueKind<T> OfStruct<T>(string expectation, Func<RawValue, T?> read, Func<T, string> write)
        where T : struct =>
        new(
            expectation,
            raw => read(raw) is { } value ? value : Reading<T>.Refused($"must be {expectation}"),
            write);

    private static string Quote(string text) => $"\"{text}\"";

    [GeneratedRegex(@"^https?://[^/?#@{}\\\s]+(?:[/?#][^\s\p{Cc}]*)?\z")]
    private static partial Regex LogUrl();

    /// <summary>Other braces are allowed, because the links of Grafana have JSON in them.</summary>
    [GeneratedRegex(@"\{(?!(?:run_id|name|from|to)\})[\w-]+\}")]
    private static partial Regex UnknownPlaceholder();
}

/// <summary>A kind of value.</summary>
/// <param name="Expectation">What a value must be. This text follows "must be ".</param>
/// <param name="Read">Converts a written value, or says what it must be.</param>
/// <param name="Write">Converts a value to TOML.</param>
internal sealed record ValueKind<T>(string Expectation, Func<RawValue, Reading<T>> Read, Func<T, string> Write);
