using System.Text;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

internal static class SavedFiles
{
    /// <summary>The lines of an export or a backup.</summary>
    public static async Task<string> SaveAsync(this ApiHost host, string call)
    {
        var context = ApiHost.Request("GET", $"/xcron/{call}");
        await host.Endpoints.HandleAsync(context);
        await context.Response.CompleteAsync();
        Assert.That(host.Defects, Is.Empty);
        Assert.That(context.Response.ContentType, Is.EqualTo("application/x-ndjson"));
        return Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
    }
}
