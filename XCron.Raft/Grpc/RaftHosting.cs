using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace XCron.Raft.Grpc;

/// <summary>Adds a Raft node to an ASP.NET Core application.</summary>
public static class RaftHosting
{
    /// <summary>
    /// Adds a node that starts and stops with the application. <see cref="RaftNode"/> and <typeparamref
    /// name="TStateMachine"/> are available as services. If the node fails (<see cref="RaftNode.Completion"/>), the
    /// application stops, and <see cref="Environment.ExitCode"/> is 1. When the application stops, a leader hands over
    /// at once, and the node runs until the web server's requests have ended.
    /// </summary>
    /// <typeparam name="TStateMachine">The state machine. Created once, with the services of the
    /// application. It must be empty at each start, or implement <see cref="IPersistentStateMachine"/>.</typeparam>
    /// <param name="services">The services of the application.</param>
    /// <param name="directory">Formed or joined (<see cref="RaftDirectory.Form"/>, <see cref="RaftDirectory.Join"/>).
    /// The caller must dispose it after the application.</param>
    /// <param name="options">Timeouts and bounds; null: the defaults.</param>
    /// <param name="transport">Options for the connections. Null: the defaults.</param>
    public static IServiceCollection AddRaft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TStateMachine>(
        this IServiceCollection services,
        RaftDirectory directory,
        RaftOptions? options = null,
        GrpcTransportOptions? transport = null)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(directory);
        services.AddGrpc(static grpc => grpc.MaxReceiveMessageSize = Math.Max(
            grpc.MaxReceiveMessageSize ?? int.MaxValue, GrpcTransportOptions.MaxMessageBytes));
        return services
            .AddSingleton<TStateMachine>()
            .AddSingleton(provider => new GrpcRaftTransport(transport ?? new(), LoggerOf(provider)))
            .AddSingleton(provider => Start(provider, directory, options, provider.GetRequiredService<TStateMachine>()))
            .AddSingleton<OpenRequests>()
            .AddSingleton<IStartupFilter>(static provider => provider.GetRequiredService<OpenRequests>())
            .AddHostedService<HostedNode>();
    }

    /// <summary>
    /// Accepts connections from the other nodes. The application must listen at this node's address in the membership,
    /// with HTTP/2.
    /// </summary>
    /// <param name="endpoints">The endpoints of the application.</param>
    public static IEndpointConventionBuilder MapRaft(this IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        return endpoints.MapGrpcService(endpoints.ServiceProvider.GetRequiredService<GrpcRaftTransport>().Service);
    }

    // Services are created synchronously, and a host creates all hosted services before it starts the first one. They
    // can only depend on the node if this call waits for its start.
#pragma warning disable RS0030
    private static RaftNode Start(
        IServiceProvider provider, RaftDirectory directory, RaftOptions? options, IStateMachine stateMachine) =>
        Task.Run(() => RaftNode.StartNodeAsync(
            directory, options ?? new(), stateMachine, provider.GetRequiredService<GrpcRaftTransport>(),
            LoggerOf(provider), new(), ensuresEmptyState: true, CancellationToken.None)).GetAwaiter().GetResult();
#pragma warning restore RS0030

    private static ILogger LoggerOf(IServiceProvider provider) =>
        provider.GetRequiredService<ILoggerFactory>().CreateLogger("XCron.Raft");
}
