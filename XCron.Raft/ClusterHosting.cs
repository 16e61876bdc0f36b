using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using XCron.Raft.Grpc;
using XCron.Raft.Hosting;

namespace XCron.Raft;

/// <summary>Adds a <see cref="ClusterNode"/> to an application.</summary>
public static class ClusterHosting
{
    /// <summary>
    /// Adds a node that forms or joins its cluster, with its own port for the other nodes and the health check "raft".
    /// <see cref="ClusterNode"/> and the state machine are services. The node stops after all requests and hosted
    /// services. If it fails, the application stops with exit code 1.
    /// </summary>
    /// <typeparam name="TStateMachine">Created once. It must start empty, or be an <see
    /// cref="IPersistentStateMachine"/>.</typeparam>
    /// <param name="services">The services of the application.</param>
    /// <param name="section">See <see cref="ClusterOptions.Read"/>.</param>
    /// <exception cref="ArgumentException">The configuration is invalid.</exception>
    public static IServiceCollection AddRaft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TStateMachine>(
        this IServiceCollection services, IConfigurationSection section)
        where TStateMachine : class, IStateMachine => services.AddRaft<TStateMachine>(ClusterOptions.Read(section));

    /// <inheritdoc cref="AddRaft{TStateMachine}(IServiceCollection, IConfigurationSection)"/>
    /// <param name="services">The services of the application.</param>
    /// <param name="options">The directory and the addresses.</param>
    public static IServiceCollection AddRaft<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TStateMachine>(
        this IServiceCollection services, ClusterOptions options)
        where TStateMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(options);
        options = options.WithOwnLists();
        options.ThrowIfInvalid();
        if (services.Any(static service => service.ServiceType == typeof(HostedCluster)))
            throw new InvalidOperationException("AddRaft was already called. An application has one Raft node.");

        services.TryAddSingleton<TStateMachine>();
        services.AddSingleton(made => new ClusterNode(options, made.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton(made => new HostedCluster(
            options,
            made.GetRequiredService<TStateMachine>(),
            made.GetRequiredService<ClusterNode>(),
            made.GetRequiredService<IHostApplicationLifetime>(),
            made.GetRequiredService<ILoggerFactory>(),
            made));
        services.AddHostedService(static made => made.GetRequiredService<HostedCluster>());
        services.AddHealthChecks().AddCheck<HostedCluster>("raft");
        return services;
    }

    /// <summary>
    /// For a node that you host yourself: accepts calls of the other nodes. Listen at the node's address with HTTP/2,
    /// and add gRPC with a MaxReceiveMessageSize of <see cref="GrpcTransportOptions.MaxMessageBytes"/>. Dispose the
    /// node before you stop the server, which would wait for the streams of the other nodes.
    /// </summary>
    /// <param name="endpoints">The endpoints of the server.</param>
    /// <param name="node">From <see cref="ClusterNode.Open"/>.</param>
    public static void MapRaft(this IEndpointRouteBuilder endpoints, ClusterNode node)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(node);
        foreach (var service in node.Services)
            endpoints.MapGrpcService(service);
    }
}
