using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>
/// Adds the key to the requests for one node. People type --url when they mean the URL of a callback, so such an
/// address is first asked without the key whether it is xcron.
/// </summary>
internal sealed class KeyHandler(HttpMessageHandler inner, string node, KeySource key, AddressConcern concern)
    : DelegatingHandler(inner)
{
    private const int MaxResponseBytes = 64 * 1024;

    private bool _isChecked = concern == AddressConcern.None;

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!_isChecked)
        {
            using var question = new HttpRequestMessage(HttpMethod.Get, $"{node}/xcron/whoami");
            question.Headers.ProxyAuthorization = request.Headers.ProxyAuthorization;
            using var response = await base.SendAsync(question, cancellationToken);
            if (!MayBeGateway(response.StatusCode) && !await IsOfXCronAsync(response, cancellationToken))
            {
                throw new HttpRequestException(
                    $"the response is not from xcron (HTTP {(int)response.StatusCode}), so the key was not sent");
            }

            _isChecked = true;
        }

        request.Headers.TryAddWithoutValidation("Authorization", $"Bearer {key.Read()}");
        return await base.SendAsync(request, cancellationToken);
    }

    private static async Task<bool> IsOfXCronAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        await response.Content.LoadIntoBufferAsync(MaxResponseBytes, cancellationToken);
        var bytes = await response.Content.ReadAsByteArrayAsync(cancellationToken);
        try
        {
            return JsonSerializer.Deserialize(bytes, ResponseJson.TypeOf<Envelope>())
                is { Code: ApiCode.Ok or (>= ApiCode.BadRequest and <= ApiCode.Defect) } envelope
                && envelope.Uuid != Guid.Empty;
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>A gateway in front of xcron can let only requests with a token pass.</summary>
    private bool MayBeGateway(HttpStatusCode status) => concern == AddressConcern.Typed
        && status is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.Found;
}

internal enum AddressConcern
{
    /// <summary>The address is the default, or is from XCRON_URL.</summary>
    None,

    /// <summary>It is from --url.</summary>
    Typed,

    /// <summary>It is from --url, in a command that takes --callback-url and has none.</summary>
    MayBeCallback,
}
