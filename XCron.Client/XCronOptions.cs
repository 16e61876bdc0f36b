using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>The options of the client, from the section <c>XCron</c> of the application's configuration.</summary>
public sealed class XCronOptions
{
    internal const string Section = "XCron";

    /// <summary>
    /// The addresses of one or more xcron nodes, such as <c>http://127.0.0.1:8000</c>. If one does not respond, the
    /// client tries the next one.
    /// </summary>
    public string[] Servers { get; set; } = [];

    /// <summary>The URL at which xcron reaches this application, such as <c>http://shop:8080</c>.</summary>
    public string? CallbackUrl { get; set; }

    /// <summary>
    /// The same secrets as in <c>[callback] signing_secrets</c> of the servers. Use two while you replace one.
    /// </summary>
    public string[] SigningSecrets { get; set; } = [];

    /// <summary>
    /// Also checks <c>X-Xcron-Signature</c>, so that a callback cannot be replayed to another job or with another
    /// scheduled time. The task's URL must then begin with <see cref="CallbackUrl"/>, if that is set. It needs xcron
    /// 0.6 on all servers.
    /// </summary>
    public bool RequireFullSignature { get; set; }

    /// <summary>An API key with the role <c>write</c>, if the servers require one.</summary>
    public string? ApiKey { get; set; }

    /// <summary>How long a call can take, including its retries. The default is 30 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The set to which the jobs of this application belong. No other application may use it. The default is the name
    /// of the application.
    /// </summary>
    public string? Set { get; set; }

    /// <inheritdoc cref="XCronTaskSet.Prune"/>
    public bool Prune { get; set; }

    /// <inheritdoc cref="XCronTaskSet.Adopt"/>
    public bool Adopt { get; set; }

    /// <summary>How runs name this instance, in up to 128 bytes. The default is its host and process id.</summary>
    public string Worker { get; set; } = $"{Environment.MachineName}/{Environment.ProcessId}";
}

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
        services.AddOptions<XCronOptions>()
            .BindConfiguration(XCronOptions.Section)
            .Configure(options => configure?.Invoke(options))
            .ValidateOnStart();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<XCronOptions>, OptionsRules>());
        services.TryAddSingleton(TimeProvider.System);
        services.TryAddSingleton(static provider => new Servers(
            provider.GetRequiredService<IHttpClientFactory>(),
            provider.GetRequiredService<IOptions<XCronOptions>>().Value,
            provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<ILogger<XCronClient>>()));
        services.TryAddSingleton(static provider => new XCronClient(
            provider.GetRequiredService<Servers>(),
            new TaskFields(
                provider.GetRequiredService<IOptions<XCronOptions>>().Value.CallbackUrl,
                provider.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions,
                provider.GetRequiredService<JobCatalog>())));
        services.TryAddSingleton<IXCronClient>(static provider => provider.GetRequiredService<XCronClient>());
        services.TryAddSingleton<IReportTarget>(static provider => provider.GetRequiredService<Servers>());
        services.TryAddSingleton<LongJobs>();
        services.AddHostedService(static provider => provider.GetRequiredService<LongJobs>());
        services.TryAddSingleton<JobCatalog>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, JobCatalog>(
            static provider => provider.GetRequiredService<JobCatalog>()));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IStartupFilter, FailureAnswers>());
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
    /// Adds the health check <c>xcron</c>. It is unhealthy only if the servers have refused the set of this
    /// application. It is degraded while the set is pending, has leftovers or differs from the code, and while a test
    /// callback does not arrive.
    /// </summary>
    public static IHealthChecksBuilder AddXCronCheck(this IHealthChecksBuilder checks)
    {
        ArgumentNullException.ThrowIfNull(checks);
        return checks.AddCheck<Declaration>("xcron");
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
            var faults = new List<string>();
            if (options.Servers.Length == 0)
                faults.Add("XCron:Servers is empty; must have a server, such as http://127.0.0.1:8000");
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
