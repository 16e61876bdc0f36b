using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>Several versions of an application, of which only some get callbacks.</summary>
[Parallelizable(ParallelScope.All)]
[Category("Slow")]
[Category("EndToEnd")]
internal sealed class DeploymentTests
{
    private const string Yearly = "0 0 1 1 *";

    private DaemonProcess _server = null!;

    [OneTimeSetUp]
    public async Task Start() => _server = await Shop.StartServerAsync();

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    public async Task A_laptop_with_the_address_of_the_real_instance_changes_nothing()
    {
        await using var real = Version("laptop", "/a", url: null);
        await real.StartAsync(HealthStatus.Healthy, "declared");
        await using var laptop = Version("laptop", "/b", real.Url);

        await laptop.StartAsync(HealthStatus.Degraded, "has reached another version");

        Assert.That(await PathAsync(real, "laptop"), Is.EqualTo("/jobs/a"));
    }

    [Test]
    public async Task A_build_that_runs_the_application_without_a_port_makes_no_set()
    {
        await using var build = new Shop(
            _server, "build", add: static services => services.AddSingleton<IServer, NoServer>());
        build.Jobs.MapPost("/a", build.Receive).AsJob("build", Yearly);

        await build.StartAsync(HealthStatus.Degraded, "is not declared");

        Assert.That(await build.Client.QueryAsync("build"), Is.Null);
    }

    [Test]
    public async Task A_program_without_a_test_callback_declares_and_warns()
    {
        var set = new XCronTaskSet { Name = "plain", Tasks = [XCronTask.Cron("plain", Yearly, "http://a.test/a")] };
        await using var shop = new Shop(_server, set: null, add: services => services.DeclareXCron(set));
        await shop.Client.ApplyAsync(set with { Tasks = [XCronTask.Cron("plain", Yearly, "http://a.test/old")] });

        await shop.StartAsync(HealthStatus.Healthy, "declared");

        Assert.That(await PathAsync(shop, "plain"), Is.EqualTo("/a"));
        Assert.That(shop.Log.Warnings, Has.Some.Contains("without a test callback"));
    }

    [Test]
    public async Task Two_versions_do_not_fight_and_a_rollback_is_repaired()
    {
        await using var balancer = new Balancer();
        await using var first = Version("roll", "/a", balancer.Url);
        await using var second = Version("roll", "/b", balancer.Url);
        await balancer.StartAsync(first);
        await first.StartAsync(HealthStatus.Healthy, "declared");
        await second.StartAsync(HealthStatus.Degraded, "has reached another version");

        balancer.Instances = [first, first, first, second, first];
        await second.UntilAsync(HealthStatus.Healthy, "declared");
        await first.UntilAsync(HealthStatus.Degraded, "has changed roll");
        await balancer.AfterRequestsAsync(120);
        Assert.That(await PathAsync(first, "roll"), Is.EqualTo("/jobs/b"));
        Assert.That(first.Log.Warnings, Has.None.Contains("declared again"));

        balancer.Instances = [first];
        await first.UntilAsync(HealthStatus.Healthy, "declared");
        await second.UntilAsync(HealthStatus.Degraded, "has changed roll");
        await balancer.AfterRequestsAsync(10);
        Assert.That(await PathAsync(first, "roll"), Is.EqualTo("/jobs/a"));
    }

    [Test]
    public async Task With_prune_a_new_name_and_hour_leave_one_task_also_after_a_rollback()
    {
        await using var balancer = new Balancer();
        await using var first = Pruning("hour/old", Yearly);
        await using var second = Pruning("hour/new", "0 1 1 1 *");
        await balancer.StartAsync(first);
        await first.StartAsync(HealthStatus.Healthy, "declared");
        await second.StartAsync(HealthStatus.Degraded, "has reached another version");

        balancer.Instances = [second];
        await second.UntilAsync(HealthStatus.Healthy, "declared");
        await first.UntilAsync(HealthStatus.Degraded, "hour/old (missing)");
        Assert.That(await NameAsync(), Is.EqualTo("hour/new"));

        balancer.Instances = [first];
        await first.UntilAsync(HealthStatus.Healthy, "declared");
        Assert.That(await NameAsync(), Is.EqualTo("hour/old"));

        async Task<string?> NameAsync() => (await first.Client.ListAsync(new() { Set = "hour" }).SingleAsync()).Name;

        Shop Pruning(string name, string schedule)
        {
            var shop = new Shop(_server, "hour", options =>
            {
                options.CallbackUrl = balancer.Url;
                options.Prune = true;
            });
            shop.Jobs.MapPost("/a", shop.Receive).AsJob(name, schedule);
            return shop;
        }
    }

    [Test]
    public async Task A_version_at_another_address_keeps_the_tasks_until_it_is_gone()
    {
        await using var blue = Version("color", "/a", url: null);
        await blue.StartAsync(HealthStatus.Healthy, "declared");
        await using (var green = Version("color", "/b", url: null))
        {
            var tests = 0;
            green.Application.Use((context, next) => next(Counted(context)));
            await green.StartAsync(HealthStatus.Healthy, "declared");
            await Shop.EventuallyAsync(() => Task.FromResult(tests), static count => count > 10, static count => count);
            Assert.That(await PathAsync(blue, "color"), Is.EqualTo("/jobs/b"));
            await green.Application.StopAsync();

            HttpContext Counted(HttpContext context)
            {
                Interlocked.Increment(ref tests);
                return context;
            }
        }

        await blue.UntilAsync(HealthStatus.Healthy, "declared");
        Assert.That((await blue.Client.QueryAsync("color"))!.Url, Is.EqualTo($"{blue.Url}/jobs/a"));
    }

    [Test]
    public async Task A_rollback_is_repaired_if_the_other_address_now_reaches_this_version()
    {
        await using var gateway = new Balancer();
        await using var first = Version("alias", "/a", url: null);
        await using var second = Version("alias", "/b", gateway.Url);
        await gateway.StartAsync(second);
        await first.StartAsync(HealthStatus.Healthy, "declared");
        await second.StartAsync(HealthStatus.Healthy, "declared");
        await first.UntilAsync(HealthStatus.Degraded, "");

        gateway.Instances = [first];

        await first.UntilAsync(HealthStatus.Healthy, "declared");
        Assert.That((await first.Client.QueryAsync("alias"))!.Url, Is.EqualTo($"{first.Url}/jobs/a"));
    }

    [Test]
    public async Task A_proxy_that_renames_the_path_is_named_by_the_check()
    {
        await using var shop = Version("renaming", "/a", url: null);
        shop.Application.Use(static (context, next) =>
        {
            context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget = $"/inner{context.Request.Path}";
            return next(context);
        });

        await shop.StartAsync(HealthStatus.Degraded, "was refused: X-Xcron-Signature does not match");

        Assert.That(shop.Log.Warnings, Has.Some.Contains("XCron:CallbackUrl"));
    }

    [Test]
    public async Task Two_versions_under_one_host_do_not_fight_over_a_rename()
    {
        await using var gateway = new Balancer();
        await using var blue = Version("paths", "/a", $"{gateway.Url}/blue");
        await using var green = new Shop(_server, "paths", options => options.CallbackUrl = $"{gateway.Url}/green");
        green.Jobs.MapPost("/b", green.Receive).AsJob("paths/new", Yearly, new() { RenamedFrom = "paths" });
        gateway.ByPath = new() { ["blue"] = blue, ["green"] = green };
        await gateway.StartAsync();
        await blue.StartAsync(HealthStatus.Healthy, "declared");
        await green.StartAsync(HealthStatus.Healthy, "declared");

        await gateway.AfterRequestsAsync(90);
        Assert.That(blue.Log.Warnings, Has.None.Contains("declared again"));
        gateway.ByPath = new() { ["blue"] = blue };

        await blue.UntilAsync(HealthStatus.Healthy, "declared");
        Assert.That(await PathAsync(blue, "paths"), Is.EqualTo("/blue/jobs/a"));
    }

    [Test]
    public async Task A_version_that_waits_for_callbacks_has_its_new_queue_but_changes_no_other()
    {
        await using var real = Version("queues", "/a", url: null);
        await real.Client.SetQueueAsync(new() { Name = "queues/old" });
        await real.StartAsync(HealthStatus.Healthy, "declared");
        XCronQueue[] queues = [new() { Name = "queues/old", MaxConcurrent = 1 }, new() { Name = "queues/new" }];
        await using var next = new Shop(
            _server, "queues", options => options.CallbackUrl = real.Url,
            services => services.DeclareXCron(new() { Name = "queues", Queues = queues }));
        next.Jobs.MapPost("/a", next.Receive).AsJob("queues", Yearly);

        await next.StartAsync(HealthStatus.Degraded, "has reached another version");

        var stored = (await real.Client.ListQueuesAsync()).ToDictionary(static one => one.Queue.Name);
        Assert.That(stored, Does.ContainKey("queues/new"));
        Assert.That(stored["queues/old"].Queue.MaxConcurrent, Is.Not.EqualTo(1));
    }

    [Test]
    public async Task What_a_person_has_changed_stays()
    {
        await using var balancer = new Balancer();
        await using var shop = Version("person", "/a", balancer.Url);
        await balancer.StartAsync(shop);
        await shop.StartAsync(HealthStatus.Healthy, "declared");

        await _server.PostAsync("/xcron/updateTask", """{"name": "person", "format": "0 0 2 1 *"}""");
        await shop.UntilAsync(HealthStatus.Degraded, "has changed person");

        // Each look sends one test. A repair would come after 80.
        await balancer.AfterRequestsAsync(85);

        Assert.That((await shop.Client.QueryAsync("person"))!.Schedule, Is.EqualTo("0 0 2 1 *"));
    }

    [Test]
    public async Task The_rollback_of_a_rename_gives_the_task_its_name_back()
    {
        await using var balancer = new Balancer();
        await using var first = Version("name", "/a", balancer.Url);
        await using var second = new Shop(_server, "name", options => options.CallbackUrl = balancer.Url);
        second.Jobs.MapPost("/a", second.Receive).AsJob("name/new", Yearly, new() { RenamedFrom = "name" });
        await balancer.StartAsync(first);
        await first.StartAsync(HealthStatus.Healthy, "declared");
        var id = (await first.Client.QueryAsync("name"))!.Id;

        balancer.Instances = [second];
        await second.StartAsync(HealthStatus.Healthy, "declared");
        await first.UntilAsync(HealthStatus.Degraded, "has changed name");
        balancer.Instances = [first];
        await first.UntilAsync(HealthStatus.Healthy, "declared");

        var task = await first.Client.ListAsync(new() { Set = "name" }).SingleAsync();
        Assert.That((task.Id, task.Name), Is.EqualTo((id, "name")));
    }

    [Test]
    public async Task A_former_route_and_a_former_name_reach_the_job_and_need_a_signature()
    {
        await using var shop = new Shop(_server, "former");
        shop.Jobs.MapPost("/new", shop.Receive).AsJob("former/new", options: new() { RenamedFrom = "former/old" });
        shop.Application.MapFormerJobRoute("/tasks/old", "former/new");
        await shop.StartAsync(HealthStatus.Healthy, "declared");

        var waiting = new XCronTaskOptions { JobTimeout = TimeSpan.FromHours(1), MustReport = true };
        await shop.Client.ScheduleAfterAsync("former/1", TimeSpan.Zero, "/tasks/old", options: waiting);
        await shop.Client.ScheduleAfterAsync("former/2", TimeSpan.Zero, "former/old");
        await shop.RunOfAsync("former/1", XCronRunStatus.Ok);
        await shop.RunOfAsync("former/2", XCronRunStatus.Ok);
        using var http = new HttpClient();
        using var unsigned = await http.PostAsync(new Uri($"{shop.Url}/tasks/old"), null);

        Assert.That(((int)unsigned.StatusCode, shop.Received.Count), Is.EqualTo((401, 2)));
    }

    [Test]
    public async Task A_client_does_not_fail_over_to_another_cluster()
    {
        await using var own = await Shop.StartServerAsync();
        await using var shop = new Shop(own, set: null, options =>
            (options.Servers, options.Timeout) = ([own.HttpAddress, _server.HttpAddress], TimeSpan.FromSeconds(3)));
        await shop.Client.ListQueuesAsync();

        await own.KillAsync();
        Directory.Delete(own.Directory, recursive: true);

        await Assert.ThatAsync(
            () => shop.Client.ScheduleAfterAsync("astray", TimeSpan.FromHours(1), "/a"),
            Throws.TypeOf<XCronException>());
        Assert.That((await _server.GetAsync("/xcron/queryTask?name=astray")).Count("code"), Is.EqualTo(1030));
    }

    private static async Task<string> PathAsync(Shop shop, string task) =>
        new Uri((await shop.Client.QueryAsync(task))!.Url).AbsolutePath;

    /// <summary>It has one job, with the name of its set. Without a URL, it is called at its own.</summary>
    private Shop Version(string set, string route, string? url)
    {
        var shop = new Shop(_server, set, options => options.CallbackUrl = url ?? options.CallbackUrl);
        shop.Jobs.MapPost(route, shop.Receive).AsJob(set, Yearly);
        return shop;
    }

    /// <summary>Passes each request to the next instance.</summary>
    private sealed class Balancer : IAsyncDisposable
    {
        private readonly HttpClient _http = new();
        private WebApplication? _proxy;
        private int _requests;

        public string Url { get; } = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";

        public Shop[] Instances { get; set; } = [];

        /// <summary>If it is set, the first part of the path chooses the instance, and is removed.</summary>
        public Dictionary<string, Shop>? ByPath { get; set; }

        public int Requests => Volatile.Read(ref _requests);

        public Task StartAsync(params Shop[] instances)
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.WebHost.UseUrls(Url);
            (_proxy, Instances) = (builder.Build(), instances);
            _proxy.Run(PassAsync);
            return _proxy.StartAsync();
        }

        public Task<int> AfterRequestsAsync(int more)
        {
            var until = Requests + more;
            return Shop.EventuallyAsync(() => Task.FromResult(Requests), count => count >= until, count => count);
        }

        public async ValueTask DisposeAsync()
        {
            await (_proxy?.DisposeAsync() ?? ValueTask.CompletedTask);
            _http.Dispose();
        }

        private async Task PassAsync(HttpContext context)
        {
            var (instances, byPath, path) = (Instances, ByPath, context.Request.Path.Value!);
            var (turn, first) = (Interlocked.Increment(ref _requests), path.Split('/')[1]);
            if ((byPath is null ? instances[turn % instances.Length] : byPath.GetValueOrDefault(first)) is not { } shop)
            {
                context.Response.StatusCode = StatusCodes.Status404NotFound;
                return;
            }

            var url = shop.Url + (byPath is null ? path : path[(first.Length + 1)..]);
            using var request = new HttpRequestMessage(HttpMethod.Post, url);
            request.Content = new StreamContent(context.Request.Body);
            foreach (var (name, value) in context.Request.Headers)
                request.Headers.TryAddWithoutValidation(name, $"{value}");
            using var response = await _http.SendAsync(request);
            context.Response.StatusCode = (int)response.StatusCode;
            await response.Content.CopyToAsync(context.Response.Body);
        }
    }

    /// <summary>Like the one with which a build writes the OpenAPI document.</summary>
    private sealed class NoServer : IServer
    {
        public IFeatureCollection Features { get; } = new FeatureCollection();

        public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
            where TContext : notnull => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose()
        {
        }
    }
}
