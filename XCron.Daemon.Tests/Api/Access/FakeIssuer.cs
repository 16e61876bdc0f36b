using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Api.Access;

namespace XCron.Daemon.Tests.Api.Access;

/// <summary>An issuer in memory. It signs without the library that checks.</summary>
internal sealed class FakeIssuer(TimeProvider time, List<string> log) : HttpMessageHandler
{
    public const string Url = "https://login.test/realm";

    private static readonly RSA[] Keys = [RSA.Create(2048), RSA.Create(2048)];

    /// <summary>The index of the one key that it publishes.</summary>
    public int Published { get; set; }

    public bool IsDown { get; set; }

    public int Fetches { get; private set; }

    /// <summary>Not null to respond with this, in place of the keys.</summary>
    public string? KeySet { get; set; }

    /// <summary>Not null to redirect the discovery there.</summary>
    public string? MovedTo { get; set; }

    public SavedIssuer? Saved { get; set; }

    public SignIn SignInWith(params RoleRule[] roles)
    {
        var keys = new IssuerKeys(Url, new HttpClient(this), time, new Listener<IssuerKeys>(log)) { Saved = Saved };
        return new(new TokenCheck(new(Url, "xcron"), keys, time), roles);
    }

    /// <param name="claims">Members of a JSON object, which replace the usual ones. Null removes one.</param>
    /// <param name="key">Signs it.</param>
    /// <param name="algorithm">With HS256, the public key is the secret. With none, there is no signature.</param>
    /// <param name="keyId">By default that of the key.</param>
    public string Token(string claims = "", int key = 0, string algorithm = "RS256", string? keyId = null)
    {
        var all = new JsonObject
        {
            ["iss"] = Url, ["aud"] = "xcron", ["sub"] = "u-17", ["preferred_username"] = "li",
            ["exp"] = time.GetUtcNow().ToUnixTimeSeconds() + 3600, ["groups"] = new JsonArray("sre"),
        };
        foreach (var (name, value) in JsonNode.Parse($"{{{claims}}}")!.AsObject())
        {
            all.Remove(name);
            if (value is not null)
                all[name] = value.DeepClone();
        }

        var signed = $"{Encode($$"""{"alg":"{{algorithm}}","kid":"{{keyId ?? $"k{key}"}}"}""")}.{Encode($"{all}")}";
        var bytes = Encoding.ASCII.GetBytes(signed);
        var signature = algorithm switch
        {
            "none" => [],
            "HS256" => HMACSHA256.HashData(Keys[key].ExportSubjectPublicKeyInfo(), bytes),
            _ => Keys[key].SignData(bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
        };
        return $"{signed}.{Base64Url.EncodeToString(signature)}";

        static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));
    }

    protected override Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var isFirst = request.RequestUri!.AbsoluteUri == $"{Url}/.well-known/openid-configuration";
        Fetches += isFirst ? 1 : 0;
        if (isFirst && MovedTo is not null)
        {
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.MovedPermanently)
            {
                Headers = { Location = new Uri(MovedTo, UriKind.RelativeOrAbsolute) },
            });
        }

        var modulus = Base64Url.EncodeToString(Keys[Published].ExportParameters(false).Modulus);
        return Task.FromResult(new HttpResponseMessage(IsDown ? HttpStatusCode.BadGateway : HttpStatusCode.OK)
        {
            Content = new StringContent(request.RequestUri.Segments[^1] != "keys"
                ? $$"""{"issuer":"{{Url}}","jwks_uri":"{{Url}}/keys"}"""
                : KeySet
                ?? $$"""{"keys":[{"kty":"RSA","use":"sig","kid":"k{{Published}}","n":"{{modulus}}","e":"AQAB"}]}"""),
        });
    }
}
