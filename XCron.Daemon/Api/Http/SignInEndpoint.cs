using System.Text.Json.Nodes;
using XCron.Daemon.Api.Access;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Tells the console how to sign in. The browser then talks to the issuer itself, so a node keeps no session. This
/// needs no key, and is not a part of the API.
/// </summary>
internal sealed class SignInEndpoint(ApiKeys keys)
{
    public const string Path = "/console/sign-in";

    /// <summary>Null if the console does not sign in: there is no [auth.oidc], or it has no client_id.</summary>
    private TokenCheck? Tokens => keys.SignIn?.Tokens is { Options.ClientId: not "" } tokens ? tokens : null;

    /// <summary>The one other origin that the console's scripts may call, or null.</summary>
    public string? OriginOfTokens() => Tokens is not { } tokens
        ? null
        : (tokens.Keys.Known?.Addresses?.Token ?? new Uri(tokens.Options.Issuer)).GetLeftPart(UriPartial.Authority);

    public void Map(IApplicationBuilder app) => app.Use(next => context =>
        context.Request.Path == Path && HttpMethods.IsGet(context.Request.Method)
            ? AnswerAsync(context)
            : next(context));

    private async Task AnswerAsync(HttpContext context)
    {
        var answer = new JsonObject();
        if (Tokens is { Options: var options, Keys: var issuer })
        {
            if (issuer.Known is null)
                await issuer.DemandAsync();
            answer["client_id"] = options.ClientId;
            answer["scope"] = options.Scope;
            answer["audience"] = options.Audience;
            answer["issuer"] = options.Issuer;
            answer["authorization_endpoint"] = issuer.Known?.Addresses?.Authorization.AbsoluteUri;
            answer["token_endpoint"] = issuer.Known?.Addresses?.Token.AbsoluteUri;
        }

        context.Response.ContentType = "application/json";
        context.Response.Headers.CacheControl = "no-store";
        await context.Response.WriteAsync(answer.ToJsonString(), context.RequestAborted);
    }
}
