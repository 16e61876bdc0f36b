using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Routing.Patterns;
using Microsoft.Extensions.DependencyInjection;

namespace XCron.Client;

/// <summary>What <see cref="XCronCallbacks.AsJob"/> says about an endpoint.</summary>
internal sealed record JobMetadata(string Name, string Schedule, XCronTaskOptions Options);

/// <summary>What <see cref="XCronCallbacks.MapFormerJobRoute"/> says about an endpoint.</summary>
internal sealed record FormerRouteMetadata(string Job);

/// <summary>
/// The jobs of this application. It reads them from the endpoints before the application listens, so a mistake in them
/// stops the start. Thread-safe once the endpoints are mapped.
/// </summary>
internal sealed class JobCatalog : IStartupFilter
{
    public const int MaxAttempts = 30;
    public const int MinBackoffSeconds = 10;

    private static readonly TimeSpan JobTimeout = TimeSpan.FromHours(2);
    private static readonly TimeSpan JobHeartbeat = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(MinBackoffSeconds);

    private readonly HashSet<IEndpointRouteBuilder> _routes = [];

    /// <summary>Written once by the start, and read by all calls.</summary>
    private volatile Dictionary<string, XCronTask>? _started;

    private volatile Dictionary<string, Endpoint> _endpoints = [];
    private volatile string[] _prefixes = [];
    private int _groups;

    /// <summary>The paths of the groups that receive callbacks. Empty before the start.</summary>
    public IReadOnlyList<string> Prefixes => _prefixes;

    /// <summary>The task of each job.</summary>
    public IEnumerable<XCronTask> Tasks => Jobs.Values.Select(static job => Complete(job));

    /// <summary>Before the start, only the outermost builder knows the whole path of an endpoint.</summary>
    private Dictionary<string, XCronTask> Jobs => _started ?? Read(
        from routes in _routes
        where routes is not RouteGroupBuilder
        from source in routes.DataSources
        from endpoint in source.Endpoints
        select endpoint);

    /// <summary>Notes where callbacks are mapped. The endpoints of other applications are never read.</summary>
    /// <returns>The number of the group. Two groups can have the same prefix.</returns>
    public int Watch(IEndpointRouteBuilder routes)
    {
        _routes.Add(routes);
        return _groups++;
    }

    public Action<IApplicationBuilder> Configure(Action<IApplicationBuilder> next) => application =>
    {
        next(application);
        var all = _routes.Count == 0 ? null : application.ApplicationServices.GetService<EndpointDataSource>();
        _started = Read(all?.Endpoints ?? []);
        _endpoints = EndpointsOf(all?.Endpoints ?? []);
        _prefixes =
        [
            .. (all?.Endpoints ?? []).OfType<RouteEndpoint>().Select(static endpoint => endpoint.RoutePattern)
                .Where(static route => route.Parameters.Count == 0).Select(PathOf)
                .Where(static path => path.EndsWith(CallbackCheck.Path, StringComparison.Ordinal))
                .Select(static path => path[..^CallbackCheck.Path.Length]).Distinct(),
        ];
    };

    public bool Has(string job) => _endpoints.ContainsKey(job);

    public Endpoint EndpointOf(string job) => _endpoints[job];

    /// <summary>Whether the task names a job that this application does not have.</summary>
    public bool IsForeign(XCronTask task) =>
        !XCronTask.IsPathOrUrl(task.Path) && XCronTask.IsName(task.Path) && Find(Jobs, task.Path) is null;

    /// <summary>A task that names a job gets its path and its options. Any other is returned as it is.</summary>
    public XCronTask Resolve(XCronTask task)
    {
        if (XCronTask.IsPathOrUrl(task.Path))
            return task;
        var jobs = Jobs;
        if (Find(jobs, task.Path) is { } job)
            return Complete(task.With(job.Path, task.Options.Or(job.Options)));
        return jobs.Count == 0 ? task : throw new ArgumentException(
            $"The path of task {task.Name} is '{task.Path}'; must begin with /, be a URL, or be the name of a job: "
            + ApiValues.ListOf(jobs.Keys, ", "),
            nameof(task));
    }

    private static XCronTask? Find(Dictionary<string, XCronTask> jobs, string name) =>
        jobs.GetValueOrDefault(name) ?? jobs.Values.FirstOrDefault(job => job.Options.RenamedFrom == name);

    private static Dictionary<string, Endpoint> EndpointsOf(IReadOnlyList<Endpoint> all)
    {
        var byJob = all.SelectMany(static one => one.Metadata.GetOrderedMetadata<JobMetadata>(), KeyValuePair.Create)
            .ToDictionary(static one => one.Value.Name, static one => one.Key);
        foreach (var former in all.SelectMany(static one => one.Metadata.GetOrderedMetadata<FormerRouteMetadata>()))
        {
            if (!byJob.ContainsKey(former.Job))
            {
                throw new InvalidOperationException(
                    $"A former route names {former.Job}; must name a job: {ApiValues.ListOf(byJob.Keys, ", ")}");
            }
        }

        return byJob;
    }

    /// <summary>
    /// Adds the defaults of a job. They stay within the limits that its own options set. A periodic job counts its
    /// attempts, because one attempt can take longer than the hour for which the server would retry it.
    /// </summary>
    private static XCronTask Complete(XCronTask task)
    {
        var own = task.Options;
        var countsAttempts = own.RetryFor is null && (task.Schedule is not null || own.CountsAttempts);
        var minBackoff = own.MaxBackoff < MinBackoff ? own.MaxBackoff : MinBackoff;
        var defaults = new XCronTaskOptions
        {
            JobTimeout = JobTimeout,
            JobHeartbeat = own.JobTimeout < JobHeartbeat ? own.JobTimeout : JobHeartbeat,
            MaxAttempts = countsAttempts ? MaxAttempts : null,
            MinBackoff = countsAttempts ? minBackoff : null,
        };
        return task.With(task.Path, own.Or(defaults));
    }

    private static XCronTask TaskOf(RouteEndpoint endpoint, JobMetadata job)
    {
        var route = endpoint.RoutePattern;
        if (route.Parameters.Count > 0)
        {
            throw new InvalidOperationException(
                $"The route of job {job.Name} is {route.RawText}; must have no parameters, because a job has one URL. "
                + "Pass values in the body.");
        }

        var methods = endpoint.Metadata.GetMetadata<IHttpMethodMetadata>()?.HttpMethods ?? [];
        var method = methods.Count == 0 || methods.Any(HttpMethods.IsPost) ? null : HttpMethod.Parse(methods[0]);
        return XCronTask.Cron(job.Name, job.Schedule, PathOf(route), null, job.Options.Or(new() { Method = method }));
    }

    private static string PathOf(RoutePattern route) => "/" + string.Join('/', route.PathSegments.Select(
        static segment => Uri.EscapeDataString(((RoutePatternLiteralPart)segment.Parts[0]).Content)));

    private static Dictionary<string, XCronTask> Read(IEnumerable<Endpoint> endpoints)
    {
        var jobs = new Dictionary<string, XCronTask>(StringComparer.Ordinal);
        foreach (var endpoint in endpoints.OfType<RouteEndpoint>())
        {
            foreach (var metadata in endpoint.Metadata.GetOrderedMetadata<JobMetadata>())
            {
                var job = TaskOf(endpoint, metadata);
                if (!jobs.TryAdd(job.Name, job))
                {
                    throw new InvalidOperationException(
                        $"The jobs at {jobs[job.Name].Path} and {job.Path} are both named {job.Name}; rename one.");
                }
            }
        }

        return jobs;
    }
}
