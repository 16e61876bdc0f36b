using System.Security.Cryptography;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace XCron.Client.Testing;

/// <summary>Replaces xcron in the tests of an application.</summary>
public static class XCronTestServices
{
    /// <summary>
    /// Registers a <see cref="FakeXCronClient"/> as the <see cref="IXCronClient"/>, and an <see cref="XCronCaller"/>.
    /// The application then needs no configuration for xcron, and calls no server. Its jobs are in the fake when it has
    /// started. It works before and after <see cref="XCronServices.AddXCron"/>.
    /// </summary>
    public static IServiceCollection AddFakeXCron(this IServiceCollection services)
    {
        services.AddXCron();
        services.PostConfigure<XCronOptions>(static options =>
        {
            (options.Enabled, options.Servers) = (true, ["http://xcron.invalid"]);
            options.CallbackUrl ??= "http://application.invalid";
            if (options.SigningSecrets.Length == 0)
                options.SigningSecrets = [$"whsec_{Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))}"];
        });
        services.TryAddSingleton(static provider => new FakeXCronClient(
            provider.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions,
            provider.GetRequiredService<JobCatalog>()));
        services.TryAddSingleton(static provider => new XCronCaller(
            provider.GetRequiredService<IOptions<XCronOptions>>().Value,
            provider.GetRequiredService<IOptions<JsonOptions>>().Value.SerializerOptions,
            provider.GetRequiredService<TimeProvider>(),
            runId => provider.GetRequiredService<LongJobs>().Forget(runId)));
        services.Replace(ServiceDescriptor.Singleton<IXCronClient>(
            static provider => provider.GetRequiredService<FakeXCronClient>()));
        services.TryAddSingleton(
            static provider => new XCronOutbox.StandIn(provider.GetRequiredService<FakeXCronClient>()));
        services.Replace(ServiceDescriptor.Singleton<IReportTarget>(
            static provider => provider.GetRequiredService<XCronCaller>()));
        return services.Replace(ServiceDescriptor.Singleton<XCronClient>(static _ =>
            throw new InvalidOperationException("XCronClient cannot be faked. Take an IXCronClient instead.")));
    }
}
