using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes.Paths;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Lists, binds and resets the host paths that keep services on a node.</summary>
internal sealed class PathEndpoints(ApiContext context)
{
    // Each request is limited, because finding the services that share paths compares all pairs.
    private const int MaxServices = 1000;
    private const int MaxMounts = 5000;

    private const int MaxPathLength = 4096;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/swarmnet/v1/paths", ListAsync).Requires(Verb.Read, "service");
        routes.MapGet("/swarmnet/v1/paths/nodes", SearchAsync).Requires(Verb.Read, "service");
        routes.MapPost("/swarmnet/v1/paths/bind", PinAsync).Requires(Verb.Update, "service");
        routes.MapPost("/swarmnet/v1/paths/reset", ResetAsync).Requires(Verb.Update, "volume");
        routes.MapGet("/swarmnet/v1/nodes/{id}/paths", ListForNodeAsync).Requires(Verb.Update, "node");
        new PathTableEndpoints(context).Map(routes);
        new UploadCheckEndpoint(context).Map(routes);
    }

    private Task ListAsync(HttpContext http) =>
        RespondAsync(http, List(context.RequireManager(http).State, http.Argument("stack")));

    /// <param name="state">the view of a namespace</param>
    public BoundPathsDto List(StateSnapshot state, string stack) => new()
    {
        Paths = PathsOf(state, BindingsOf(PathCopies.All(state))), AcceptsUploads = true,
        Recorded = stack.Length > 0 ? PathTableEndpoints.PathsOf(state, stack) : null,
    };

    /// <summary>Lists the paths for a drain. That needs a cluster-wide role, so all namespaces are visible.</summary>
    private Task ListForNodeAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var node = Lookups.Node(state, http.RouteText("id")).Id;
        var paths = PathsOf(state, BindingsOf(PathCopies.All(state).Where(copy => copy.NodeId == node)));
        return RespondAsync(
            http, new() { Paths = paths, Warnings = [.. PathDiagnosis.WarningsFor(state, node, http.Flag("moves"))] });
    }

    private async Task SearchAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        manager.Require(new Permission(Verb.Use, HostPermissions.Mount), "the search reads the nodes' file systems");
        ImmutableArray<string> paths = [.. http.Request.Query["path"].OfType<string>()];
        if (paths.IsEmpty || !paths.All(path => path.StartsWith('/')))
            throw ApiException.Bad("path: expected one or more absolute paths");
        var found = await manager.PathSearch.RunAsync(manager, paths, http.RequestAborted);
        if (http.Flag("changes") && paths is [var only])
            found.IsUnchanged =
                await PathSearch.IsUnchangedAsync(manager, MountSources.Normalize(only), http.RequestAborted);
        await Respond.JsonAsync(http, found, PathJson.Wire.PathNodesDto);
    }

    private async Task PinAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, PathJson.Wire.PathBindRequestDto);
        await RespondAsync(http, await PinAsync(manager, request, http.RequestAborted));
    }

    public async Task<BoundPathsDto> PinAsync(ManagerContext manager, PathBindRequestDto request, CancellationToken ct)
    {
        var services = ServicesOf(request, manager.Namespace);
        List<string> sources = [.. services.SelectMany(one => one.Paths).Select(path => path.Source).Distinct()];
        var isKnown = !manager.Caller.Has(new Permission(Verb.Use, HostPermissions.Mount)) || request.Local
            || sources.TrueForAll(
                path => PathCopies.Around(manager.State, manager.Namespace, path).Any(copy => copy.IsCreated));
        await manager.PathSearch.ExamineEachAsync(manager, isKnown ? [] : sources, ct);
        var facts = manager.PathSearch.Known.Where(pair => !isKnown && sources.Contains(pair.Key)).ToDictionary();
        ProjectBinder binder = null!;
        await manager.CommitAsync(state =>
        {
            // The project folder holds the Compose file and its relative paths. It is on this manager if the client is
            // local. Otherwise it is probably on the node that has the client's host name.
            var clientNode = request.Local ? null : state.Nodes.Values
                .FirstOrDefault(node => node.IsReady && node.Description.Hostname == request.Hostname);
            var projectNode = clientNode ?? Lookups.Node(state, $"{context.Node.Status.NodeId}");
            binder = new(state, projectNode, facts, manager.Time.GetUtcNow());
            return binder.Bind(manager.Namespace, services);
        }, ct);
        return new() { Paths = PathsOf(manager.State, binder.Bindings), Warnings = binder.Warnings };
    }

    private async Task ResetAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (path, node) = (MountSources.Normalize(http.Argument("path")), http.Argument("node"));
        if (!path.StartsWith('/'))
            throw ApiException.Bad($"path '{path}' is not absolute: give the source of a bind mount");
        if (node.Length == 0 && http.Request.Query.ContainsKey("node"))
            throw ApiException.Bad("node is empty: give the name or id of a node");
        List<(Volume Copy, string Service)> bindings = [];
        await manager.CommitAsync(state =>
        {
            var reset = new PathReset(state, manager.Namespace, path, manager.Time.GetUtcNow());
            if (node.Length == 0)
                return reset.Unbind();
            bindings = reset.BindTo(Lookups.Node(state, node));
            return reset.Changes;
        }, http.RequestAborted);
        await RespondAsync(http, new() { Paths = PathsOf(manager.State, bindings) });
    }

    /// <summary>The request's services, each with the listed paths that it mounts. A path's name is its relative
    /// form in the Compose file, such as <c>./data</c>.</summary>
    private static List<ProjectService> ServicesOf(PathBindRequestDto request, string ns)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (source, name) in Wire.Strings(request.Paths))
            names[MountSources.Normalize(source)] = Math.Max(source.Length, name.Length) <= MaxPathLength
                ? name
                : throw ApiException.Bad($"Paths: a path is longer than {MaxPathLength} characters");
        var services = new List<ProjectService>();
        foreach (var dto in request.Services ?? [])
        {
            // A slash would select the record of another namespace.
            if (dto?.Name is not { Length: > 0 and <= MaxPathLength } || dto.Name.Contains('/'))
                throw ApiException.Bad("Services: each service needs a valid name");
            var spec = ServiceSpecMapper.FromDto(dto) with { Namespace = ns };
            // A path's writable mount comes first.
            var paths = HostMount.AllOf(spec).Where(mount => names.ContainsKey(mount.Source))
                .DistinctBy(mount => mount.Source)
                .Select(mount => mount.ToHostPath() with { Source = mount.Source, Name = names[mount.Source] });
            services.Add(new(spec, [.. paths]));
        }
        return services.Count <= MaxServices
            && services.Sum(one => one.Paths.Length + one.Volumes.Length) <= MaxMounts
            ? services
            : throw ApiException.Bad(
                $"a stack with relative paths is limited to {MaxServices} services and {MaxMounts} mounts: split it");
    }

    private static IEnumerable<(Volume Copy, string Service)> BindingsOf(IEnumerable<Volume> copies) => copies
        .OrderByDescending(copy => copy.Meta.CreatedAt)
        .SelectMany(PathCopies.ServiceNames, (copy, service) => (copy, service));

    private static Task RespondAsync(HttpContext http, BoundPathsDto paths) =>
        Respond.JsonAsync(http, paths, PathJson.Wire.BoundPathsDto);

    private List<BoundPathDto> PathsOf(StateSnapshot state, IEnumerable<(Volume Copy, string Service)> bindings) =>
    [
        .. from binding in bindings
           let path = binding.Copy.HostPath!
           let holder = NestedPaths.HolderOf(state, binding.Copy.Namespace, path.Source, binding.Copy.NodeId)
           orderby binding.Service
           select new BoundPathDto
           {
               Service = binding.Service, Source = path.Source, Name = path.Name, Node = binding.Copy.Hostname,
               Local = binding.Copy.NodeId == context.Node.Status.NodeId, Writable = path.IsWritable,
               Confirmed = binding.Copy.IsCreated, // a task has mounted it, or a user has chosen the node
               Volume = holder?.DisplayName,
               MayHaveData = holder is not null
                   && NestedPaths.Around(state, holder).Append(holder).Any(copy => copy.HostPath!.IsWritable),
           },
    ];
}
