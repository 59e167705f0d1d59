using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Orchestrator.Control.Access;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Volumes.Paths;

/// <summary>Pins services to the node that has their bind-mounted host paths, like node affinity. The pin is stored in
/// the service's placement record. The API calls a pinned path "bound".</summary>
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

    private Task ListAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var list = List(manager.State, manager.Namespace, http.Argument("stack"));
        return Respond.JsonAsync(http, list, PathJson.Wire.BoundPathsDto);
    }

    public BoundPathsDto List(StateSnapshot state, string ns, string stack)
    {
        return new()
        {
            Paths = PathsOf(HostPathPins.RecordsIn(state, ns)),
            AcceptsUploads = true,
            Recorded = stack.Length > 0 ? PathTableEndpoints.PathsOf(state.In(ns), stack) : null,
            RemovedWriters = // removed services that had writable host paths but no pin
            [
                .. from record in state.Placements.Values
                   where record.Namespace == ns && record is { Pin: null, Nodes.IsEmpty: false }
                   where state.ServiceNamed(record.DisplayName) is null
                   select record.DisplayName,
            ],
        };
    }

    /// <summary>Lists the paths for a drain. That needs a cluster-wide role, so all namespaces are visible.</summary>
    private Task ListForNodeAsync(HttpContext http)
    {
        var state = context.RequireManager(http).State;
        var node = Lookups.Node(state, http.RouteText("id")).Id;
        return RespondAsync(
            http, state.Placements.Values.Where(record => record.Pin?.NodeId == node),
            [.. PathDiagnosis.WarningsFor(state, node)]);
    }

    private async Task SearchAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        manager.Require(new Permission(Verb.Use, HostPermissions.Mount), "the search reads the nodes' file systems");
        ImmutableArray<string> paths = [.. http.Request.Query["path"].OfType<string>()];
        if (paths.IsEmpty || !paths.All(path => path.StartsWith('/')))
            throw ApiException.Bad("path: expected one or more absolute paths");
        var found = await manager.PathSearch.RunAsync(manager, paths, http.RequestAborted);
        await Respond.JsonAsync(http, found, PathJson.Wire.PathNodesDto);
    }

    private async Task PinAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var request = await RequestBody.ReadAsync(http, PathJson.Wire.PathBindRequestDto);
        var pins = await PinAsync(manager, request, http.RequestAborted);
        await Respond.JsonAsync(http, pins, PathJson.Wire.BoundPathsDto);
    }

    public async Task<BoundPathsDto> PinAsync(ManagerContext manager, PathBindRequestDto request, CancellationToken ct)
    {
        var services = ServicesOf(request, manager.Namespace);
        HostPathPinner pinner = null!;
        await manager.CommitAsync(state =>
        {
            // The project folder holds the Compose file and its relative paths. It is on this manager if the client is
            // local. Otherwise it is probably on the node that has the client's host name.
            var clientNode = request.Local ? null : state.Nodes.Values
                .FirstOrDefault(node => node.IsReady && node.Description.Hostname == request.Hostname);
            var projectNode = clientNode ?? Lookups.Node(state, $"{context.Node.Status.NodeId}");
            pinner = new HostPathPinner(state, projectNode, request.Local, manager.Time.GetUtcNow());
            return pinner.PinPaths(services);
        }, ct);
        return new() { Paths = PathsOf(pinner.Records), Warnings = pinner.Warnings };
    }

    private async Task ResetAsync(HttpContext http)
    {
        var manager = context.RequireManager(http);
        var (path, node) = (MountSources.Normalize(http.Argument("path")), http.Argument("node"));
        if (!path.StartsWith('/'))
            throw ApiException.Bad($"path '{path}' is not absolute: give the source of a bind mount");
        if (node.Length == 0 && http.Request.Query.ContainsKey("node"))
            throw ApiException.Bad("node is empty: give the name or id of a node");
        List<PlacementRecord> records = [];
        await manager.CommitAsync(state =>
        {
            var now = manager.Time.GetUtcNow();
            var reset = new PathReset(state, manager.Namespace, path, now);
            records = node.Length == 0 ? reset.Unpin() : reset.PinTo(Lookups.Node(state, node));
            return PlacementRecords.Changes(state, records, now);
        }, http.RequestAborted);
        await RespondAsync(http, records, []);
    }

    /// <summary>The request's services, each with the listed paths that it mounts. A path's name is its relative
    /// form in the Compose file, such as <c>./data</c>.</summary>
    private static List<ServicePaths> ServicesOf(PathBindRequestDto request, string ns)
    {
        var names = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (source, name) in Wire.Strings(request.Paths))
            names[MountSources.Normalize(source)] = Math.Max(source.Length, name.Length) <= MaxPathLength
                ? name
                : throw ApiException.Bad($"Paths: a path is longer than {MaxPathLength} characters");
        var services = new List<ServicePaths>();
        foreach (var dto in request.Services ?? [])
        {
            // A slash would select the record of another namespace.
            if (dto?.Name is not { Length: > 0 and <= MaxPathLength } || dto.Name.Contains('/'))
                throw ApiException.Bad("Services: each service needs a valid name");
            var spec = ServiceSpecMapper.FromDto(dto) with { Namespace = ns };
            var paths = HostPathPins.HostPathsOf(spec).Where(path => names.ContainsKey(path.Source));
            services.Add(new ServicePaths(spec, paths.Select(path => path with { Name = names[path.Source] })));
        }
        return services.Count <= MaxServices
            && services.Sum(one => one.Paths.Length + one.LocalVolumeNames.Length) <= MaxMounts
            ? services
            : throw ApiException.Bad(
                $"a stack with relative paths is limited to {MaxServices} services and {MaxMounts} mounts: split it");
    }

    private Task RespondAsync(HttpContext http, IEnumerable<PlacementRecord> records, IReadOnlyList<string> warnings) =>
        Respond.JsonAsync(
            http, new BoundPathsDto { Paths = PathsOf(records), Warnings = warnings }, PathJson.Wire.BoundPathsDto);

    private List<BoundPathDto> PathsOf(IEnumerable<PlacementRecord> records) =>
    [
        .. from record in records
           from path in record.Pin?.Paths ?? []
           select new BoundPathDto
           {
               Service = record.DisplayName,
               Source = path.Source,
               Name = path.Name,
               Node = record.Pin!.Hostname,
               Local = record.Pin.NodeId == context.Node.Status.NodeId,
               Writable = path.IsWritable,
               Confirmed = record.Pin.IsConfirmed, // a task has run on the node, or a user has chosen it
           },
    ];
}
