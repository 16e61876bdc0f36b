using System.Data.Common;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>Registers xcron in an application.</summary>
public static class XCronServices
{
    /// <summary>Registers <see cref="IXCronClient"/> and <see cref="XCronClient"/> as services.</summary>
    /// <remarks>
    /// The client has its own retries, timeouts and failover, and knows which calls must not be repeated. So it leaves
    /// out the resilience handlers of .NET and Polly. A handler of your own must not send a request twice.
    /// </remarks>
    /// <param name="services">The application's.</param>
    /// <param name="configure">Changes what the configuration says.</param>
    /// <returns>A builder to configure the HTTP client that calls the servers, for example with a proxy or
    /// certificates.</returns>
    public static IHttpClientBuilder AddXCron(this IServiceCollection services, Action<XCronOptions>? configure = null)
    {
        var settings = services.AddOptions<XCronOptions>();
        if (!services.Any(static service => service.ServiceType == typeof(Servers)))
            settings.BindConfiguration(XCronOptions.Section).Configure<IConfiguration>(ConfiguredLists.Read);
        settings.Configure(options => configure?.Invoke(options)).ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<XCronOptions>, OptionsRules>());
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(static provider => new Servers(
            provider.GetRequiredService<IHttpClientFactory>(),
            provider.GetRequiredService<IOptions<XCronOptions>>().Value,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<XCronClient>>()));
        services.TryAddSingleton(static provider => new TaskFields(
            OptionsOf(provider).CallbackUrl ?? (OptionsOf(provider).Enabled ? null : ""),
            provider.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions,
            provider.GetRequiredService<JobCatalog>()));
        services.TryAddSingleton(static provider =>
            new XCronClient(provider.GetRequiredService<Servers>(), provider.GetRequiredService<TaskFields>()));
        services.TryAddSingleton<IXCronClient>(static provider => provider.GetRequiredService<XCronClient>());
        services.TryAddSingleton<LocalCalls>();
        services.TryAddSingleton<IReportTarget>(static provider => provider.GetRequiredService<Servers>());
        services.TryAddSingleton<LongJobs>();
        services.AddHostedService(static provider => provider.GetRequiredService<LongJobs>());
        services.TryAddSingleton<JobCatalog>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, JobCatalog>(
            static provider => provider.GetRequiredService<JobCatalog>()));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, FailureAnswers>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, JobResponses>());
        services.TryAddSingleton<Declaration>();
        services.AddHostedService(static provider => provider.GetRequiredService<Declaration>());
        services.PostConfigure<HttpClientFactoryOptions>(nameof(XCronClient), static http =>
        {
            http.HttpMessageHandlerBuilderActions.Add(RemoveResilience);
            http.HttpMessageHandlerBuilderActions.Add(ConnectLimit.Install);
        });
        return services.AddHttpClient(nameof(XCronClient));
    }

    /// <summary>
    /// Declares tasks, queues and calendars in the background, once the application listens, and until it works. The
    /// jobs from <see cref="XCronCallbacks.AsJob"/> join this set. An application has one set. It needs
    /// <see cref="AddXCron"/>.
    /// </summary>
    public static IServiceCollection DeclareXCron(this IServiceCollection services, XCronTaskSet taskSet)
    {
        ArgumentNullException.ThrowIfNull(taskSet);
        if (taskSet.DryRun)
            throw new ArgumentException($"The set {taskSet.Name} has DryRun; use ApplyAsync for it.", nameof(taskSet));
        if (services.Any(static service => service.ServiceType == typeof(Declaration.OwnSet)))
            throw new InvalidOperationException($"{taskSet.Name} is the second set of this application; merge them.");
        return services.AddHostedService(static provider => provider.GetRequiredService<Declaration>())
            .AddSingleton(new Declaration.OwnSet(taskSet));
    }

    /// <summary>
    /// Registers the <see cref="XCronOutbox"/>, and sends the rows of one database in the background. Call it once for
    /// each database. You create the table; docs/guides/outbox.md has it for PostgreSQL, MySQL, SQLite and SQL Server.
    /// It needs <see cref="AddXCron"/>.
    /// </summary>
    /// <param name="services">The application's.</param>
    /// <param name="connect">Returns a new connection to the database with the table. It is opened and disposed for
    /// you. It gets the root services, and not those of a scope.</param>
    public static IServiceCollection AddXCronOutbox(
        this IServiceCollection services, Func<IServiceProvider, DbConnection> connect)
    {
        ArgumentNullException.ThrowIfNull(connect);
        services.AddSingleton(new OutboxSource(connect));
        services.TryAddSingleton(RelaysOf);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, PendingChanges>());
        services.TryAddSingleton(static provider => new XCronOutbox(
            provider.GetRequiredService<TaskFields>(),
            provider.GetRequiredService<OutboxRelays>(),
            Declaration.ApplicationOf(provider, OptionsOf(provider)),
            provider.GetRequiredService<TimeProvider>(),
            provider.GetService<XCronOutbox.StandIn>()?.Client));
        return services.AddHostedService(static provider => provider.GetRequiredService<OutboxRelays>());
    }

    /// <summary>
    /// Adds the health check <c>xcron</c>. It is unhealthy only if the servers have refused the set of this
    /// application. It is degraded while the set is pending, has leftovers or differs from the code, and while a test
    /// callback does not arrive. The same goes while the outbox fails, or has a row that is refused or a minute old.
    /// </summary>
    public static IHealthChecksBuilder AddXCronCheck(this IHealthChecksBuilder checks)
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.AddCheck<XCronHealth>("xcron");
    }

    private static XCronOptions OptionsOf(IServiceProvider provider) =>
        provider.GetRequiredService<IOptions<XCronOptions>>().Value;

    private static OutboxRelays RelaysOf(IServiceProvider provider)
    {
        var (options, time) = (OptionsOf(provider), provider.GetRequiredService<TimeProvider>());
        var (servers, unread) = (provider.GetRequiredService<Servers>(), new UnreadDatabases(time));
        var sends = options.Enabled && provider.GetService<XCronOutbox.StandIn>() is null;
        var application = options.CallbackUrl is null ? null : Declaration.ApplicationOf(provider, options);
        var relays = (sends ? provider.GetServices<OutboxSource>() : [])
            .Select(source => new OutboxRelay(() => source.Connect(provider), application, servers, unread, time));
        return new OutboxRelays([.. relays], unread, time, provider.GetRequiredService<ILogger<XCronOutbox>>());
    }

    /// <summary>It goes by the names of the types, because this package does not depend on theirs.</summary>
    private static void RemoveResilience(HttpMessageHandlerBuilder builder)
    {
        foreach (var handler in builder.AdditionalHandlers.ToArray())
        {
            if (handler.GetType().FullName is "Microsoft.Extensions.Http.Resilience.ResilienceHandler"
                or "Microsoft.Extensions.Http.PolicyHttpMessageHandler")
                builder.AdditionalHandlers.Remove(handler);
        }
    }

    private sealed class OptionsRules : IValidateOptions<XCronOptions>
    {
        public ValidateOptionsResult Validate(string? name, XCronOptions options)
        {
            if (!options.Enabled)
                return ValidateOptionsResult.Success;
            var faults = new List<string>();
            if (options.Servers.Length == 0)
            {
                faults.Add("XCron:Servers is empty; must have a server, such as http://127.0.0.1:8000. To run without "
                    + "xcron, set XCron:Enabled to false");
            }

            foreach (var server in options.Servers.Where(static server => !IsHttp(server)))
                faults.Add($"XCron:Servers has '{server}'; must be a URL such as http://127.0.0.1:8000");
            if (options.CallbackUrl is { } url && !IsHttp(url))
                faults.Add($"XCron:CallbackUrl is '{url}'; must be a URL such as http://shop:8080");
            if (!options.SigningSecrets.All(CallbackSignature.IsSecret))
                faults.Add($"XCron:SigningSecrets has a wrong secret; must be {CallbackSignature.ExpectedSecret}");
            if (options.Timeout <= TimeSpan.Zero)
                faults.Add($"XCron:Timeout is {options.Timeout}; must be more than 0, such as 00:00:30");
            if (options.Set is { } set && !XCronTask.IsName(set))
                faults.Add($"XCron:Set is '{set}'; must be 1 to 128 of A-Za-z0-9._:/-");
            if (string.IsNullOrWhiteSpace(options.Worker))
                faults.Add("XCron:Worker is empty; must be left out, or be a name such as shop-1");
            return faults.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(faults);
        }

        private static bool IsHttp(string text) =>
            Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";
    }
}
