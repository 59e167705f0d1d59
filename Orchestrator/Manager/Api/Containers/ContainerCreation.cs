using System.Text.Json.Nodes;
using Orchestrator.Control.Containers;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Engines;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Plugins.Reviews;
using Orchestrator.Manager.Api.Scheduling;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>Handles <c>POST /containers/create</c>. On a cluster, it reserves a node through Raft, and then creates
/// the container there.</summary>
internal sealed class ContainerCreation(HttpContext http, ApiContext context, EngineView view, ContainerRequest request)
{
    /// <summary>An attempt fails only when another manager has placed a container.</summary>
    private const int MaxAttempts = 1000;

    private readonly ManagerContext _manager = view.Manager!;
    private readonly string _id = view.Manager!.Ids.Next();

    public static async Task RespondAsync(HttpContext http, ApiContext context)
    {
        var (view, body) = (context.Engines.For(http), await JsonTree.ReadAsync(http));
        if (view.IsCluster)
            await ReadBarrierMiddleware.RunBarrierAsync(view.Manager, http.RequestAborted);
        IReadOnlyList<string> warnings = [];
        // A manager also consults the admission plugins on the socket that tasks mount, whose view is not the cluster.
        if (context.ManagerFor(http) is { } manager && PluginAdmission.AreEnabled(manager.State))
            (body, warnings) = await ContainerAdmission.RunAsync(http, manager, http.Argument("name"), body);
        var created = view.IsCluster
            ? await new ContainerCreation(http, context, view, new ContainerRequest(http.Argument("name"), body))
                .RunAsync(http.RequestAborted)
            : await EngineContainers.CreateAsync(http, context, view.Local, body, http.RequestAborted);
        await JsonTree.RespondAsync(
            http, ContainerAdmission.WithWarnings(created, warnings), StatusCodes.Status201Created);
    }

    private async Task<JsonNode> RunAsync(CancellationToken ct)
    {
        var before = _manager.Store.Current;
        ImagePolicy.Require(before, request.Image);
        var inventories = await view.CallAllAsync( // each node's containers, volumes, networks and copy of the image
            engine => NodeInventory.ReadAsync(engine, request, ct), NodeEngine.PingTimeout, ct);
        var now = _manager.Time.GetUtcNow();
        // Reconciles the stored container records with the nodes that responded, before the placement.
        var corrections = inventories.Found.SelectMany(inventory => StandaloneRecords.Decide(
            before, inventory.Engine.Node!.Id, StandaloneListing.Read(inventory.Value.Containers), now));
        await Task.WhenAll(corrections.Select(change => _manager.ProposeAsync([change], ct)));
        var source = ImageCopies.Newest(inventories.Found.Select(found => (found.Engine, found.Value.Image)))
            ?? throw inventories.NotFound($"No such image: {request.Image}");
        var targetEngine = view.Of(await ReserveAsync(inventories, ct))!;
        return await CreateOnAsync(targetEngine, source, inventories, ct);
    }

    private async Task<JsonNode> CreateOnAsync(
        NodeEngine engine, EngineImage source, EngineResults<NodeInventory> inventories, CancellationToken ct)
    {
        var isRequested = false;
        try
        {
            var present = inventories.Found.First(inventory => inventory.Engine == engine).Value.Image;
            var imageCopy = ImageCopies.EnsureImageAsync(request.Image, source, engine, present, ct);
            await RenewReservationAsync(imageCopy, ct);
            var body = request.ToEngine(_id, engine.Name);
            body.Set("Image", await imageCopy);
            await CreateVolumesAsync(engine, ct);
            isRequested = true;
            var created = await EngineContainers.CreateAsync(http, context, engine, body, CancellationToken.None);
            view.Clients.CacheNode(created.Text("Id"), engine);
            await TryChangeReservationAsync(
                reserved => Change.Update(reserved with { ContainerId = created.Text("Id") }));
            return created;
        }
        catch (Exception e) when (e is ApiException or OperationCanceledException)
        {
            // Without the engine's response, the container may exist. The reservation then stays until the next sync.
            var mayExist = isRequested && e is ApiException { Code: ErrorCodes.EngineUnreachable };
            if (!mayExist)
                await TryChangeReservationAsync(reserved => Change.Delete(reserved));
            throw;
        }
    }

    private async Task<NodeId> ReserveAsync(EngineResults<NodeInventory> inventories, CancellationToken ct)
    {
        var planner = new ContainerPlanner(
            request, inventories.Found.ToDictionary(found => found.Engine.Node!.Id, found => found.Value),
            inventories.Unreachable.ToDictionary(missing => missing.Engine.Node!.Id, missing => missing.Error),
            context.Node.Status.NodeId);
        var usage = await UsagePlacement.ReadAsync(_manager, [request.Spec], ct);
        NodeId node = default;
        // Placements are serialized, because the Raft log would accept only one of several concurrent ones.
        using var permit = await context.PlacementLock.AcquireAsync(ct);
        await _manager.CommitAsync(state =>
        {
            ct.ThrowIfCancellationRequested();
            var reserved = planner.Plan(state, _id, _manager.Time.GetUtcNow(), usage);
            node = reserved.NodeId;
            return ContainerPlanner.Reserve(state, reserved);
        }, CancellationToken.None, MaxAttempts);
        return node;
    }

    /// <summary>Renews the reservation until the image is copied, which can take longer than its lifetime.</summary>
    private async Task RenewReservationAsync(Task work, CancellationToken ct)
    {
        while (true)
        {
            await work.WaitAsync(StandaloneRecords.ReservationLifetime / 4, _manager.Time, ct)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (work.IsCompleted || ct.IsCancellationRequested)
                break;
            await TryChangeReservationAsync(reserved =>
                Change.Update(reserved with { Meta = reserved.Meta.Touched(_manager.Time.GetUtcNow()) }));
        }
        await work;
    }

    /// <summary>Creates the volumes that <c>docker volume create</c> has defined without a node (unplaced).</summary>
    private async Task CreateVolumesAsync(NodeEngine engine, CancellationToken ct)
    {
        var state = _manager.Store.Current;
        foreach (var volume in UnplacedVolumes(state).Where(item => CurrentCopies.Of(state, item.Name).Length == 0))
            await engine.CallAsync(HttpMethod.Post, "/volumes/create", new JsonObject
            {
                ["Name"] = volume.Name,
                ["Driver"] = volume.Driver,
                ["DriverOpts"] = volume.Options.ToJson(),
                ["Labels"] = volume.Labels.ToJson(),
            }, ct);
        await _manager.CommitAsync(latest => UnplacedVolumes(latest).Select(Change.Delete), ct);
    }

    private IEnumerable<UnplacedVolume> UnplacedVolumes(StateSnapshot state) =>
        request.Volumes.Select(name => state.UnplacedVolumes.GetValueOrDefault(name)).OfType<UnplacedVolume>();

    private async Task TryChangeReservationAsync(Func<StandaloneContainer, Change> change)
    {
        try
        {
            await _manager.CommitAsync(
                _ => _manager.Store.Current.Standalones.GetValueOrDefault(_id) is { } stored ? [change(stored)] : [],
                CancellationToken.None);
        }
        catch (Exception e) when (e is ApiException or ProposalException)
        {
            // The leader confirms or removes the reservation later.
        }
    }
}
