using System.Net;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Api.Operations.Teams;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>A person's command line for a <see cref="JobWorld"/>, with the key of the operator or of a team.</summary>
internal sealed class Desk : IAsyncDisposable
{
    private const string Key = "write";

    private readonly JobWorld _world;
    private readonly WebApplication _server;
    private readonly ApiEndpoints? _ofTeam;

    /// <param name="world">It takes no step while a command runs.</param>
    /// <param name="team">A prefix, or empty for the operator.</param>
    public Desk(JobWorld world, string team = "")
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(static kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        (_world, _server, Team) = (world, builder.Build(), team);
        _ofTeam = team == "" ? null : new(world.Parts with { Keys = new ApiKeys([TeamHost.Hash(Key, team)]) });
        _server.Run(HandleAsync);
    }

    public string Team { get; }

    /// <summary>The problems and notices of tasks.</summary>
    public async Task<JsonNode[]> StatusAsync()
    {
        var request = ApiHost.Request("GET", "/xcron/status");
        await HandleAsync(request);
        var status = JsonNode.Parse($"{(await ApiHost.ReadAsync(request)).Data}")!;
        return
        [
            .. status["problems"]!.AsArray().Concat(status["notices"]!.AsArray()).OfType<JsonNode>()
                .Where(static found => $"{found["kind"]}" is not ("clock_wrong" or "node_down")),
        ];
    }

    /// <param name="command">As it is printed.</param>
    /// <param name="seesPlan">Whether the person says yes to each question, or adds --yes.</param>
    public async Task<CommandOutcome> TypeAsync(string command, bool seesPlan = true)
    {
        if (_server.Urls.Count == 0)
            await _server.StartAsync();
        var shell = new FakeShell(_server.Urls.Single()) { Width = 200, Input = "y\ny\n", Time = new Dated(_world) };
        var words = command.Split('\'').SelectMany(static (text, place) =>
            place % 2 == 1 ? [text] : text.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return await shell.RunAsync([.. words.Skip(1), .. seesPlan ? [] : (string[])["--yes"]]);
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private Task HandleAsync(HttpContext context)
    {
        if (_ofTeam is null)
            return _world.HandleAsync(context);
        context.Request.Headers.Authorization = $"Bearer {Key}";
        return _ofTeam.HandleAsync(context);
    }

    private sealed class Dated(JobWorld world) : TimeProvider
    {
        public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

        public override DateTimeOffset GetUtcNow() => world.Clock.GetUtcNow();
    }
}
