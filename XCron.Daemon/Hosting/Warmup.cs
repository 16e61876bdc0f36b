using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Planning.Proposals;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Runs the most important code paths a few times at the start, so that the first user does not have to wait for the
/// just-in-time compiler: creating a task, up to the replica, which refuses it here, and a callback to this process's
/// own health check. A native build only makes one callback, because the HTTP client sets itself up for the first one.
/// </summary>
internal static class Warmup
{
    private const int Creates = 200;
    private static readonly int Callbacks = RuntimeFeature.IsDynamicCodeCompiled ? 20 : 1;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(2);

    public static async Task RunAsync(ApiParts parts, IPEndPoint health, CancellationToken stopping)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        limit.CancelAfter(Limit);
        try
        {
            // No client has made these calls, so the audit log and the metrics must not show them.
            var refusing = parts with
            {
                State = parts.State with { Replica = new RefusingReplica() },
                Observers = parts.Observers with { Audit = null, RequestFinished = static (_, _) => { } },
            };
            if (RuntimeFeature.IsDynamicCodeCompiled)
                await CreateAsync(new ApiEndpoints(refusing), limit.Token);
            await CallAsync(health, limit.Token);
        }
        catch (Exception failure) when (
            failure is OperationCanceledException or HttpRequestException or SocketException)
        {
            // This is only an optimization. Without it, the first requests are slow.
        }
    }

    private static async Task CreateAsync(ApiEndpoints api, CancellationToken cancellationToken)
    {
        var body = Encoding.UTF8.GetBytes(
            """{"type":2,"format":"+1h","name":"warm","callback":{"url":"http://127.0.0.1/","body":{"a":[1,"b"]}}}""");
        for (var i = 0; i < Creates; i++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var context = new DefaultHttpContext();
            context.Request.Method = HttpMethods.Post;
            context.Request.Path = "/xcron/createTask";
            context.Request.ContentLength = body.Length;
            context.Request.Body = new MemoryStream(body);
            context.Response.Body = Stream.Null;
            await api.HandleAsync(context);
        }
    }

    private static async Task CallAsync(IPEndPoint health, CancellationToken cancellationToken)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, UseCookies = false };
        using var client = new HttpMessageInvoker(handler);
        for (var i = 0; i < Callbacks; i++)
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{health}/livez");
            request.Headers.TryAddWithoutValidation("X-Xcron-Attempt", "0");
            request.Content = new ByteArrayContent("{}"u8.ToArray());
            using var answer = await client.SendAsync(request, cancellationToken);
            await answer.Content.CopyToAsync(Stream.Null, cancellationToken);
        }
    }

    private sealed class RefusingReplica : IReplica
    {
        private static readonly ProposeOutcome Refused =
            new ProposeOutcome.Rejected(RejectReason.Overloaded);

        public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) => ValueTask.FromResult(Refused);

        public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => ValueTask.FromResult(false);
    }
}
