using System.Text.Json.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Containers;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Keeps Docker API requests from deleting volumes and images that the cluster needs. An engine cannot know
/// about that use. An image pin is a placeholder container that never runs, but keeps <c>docker image prune</c> from
/// removing its image.</summary>
internal sealed class EngineGuard(ApiContext context, NodeEngine engine)
{
    private static readonly string ListPinsPath = "/containers/json?all=1&filters="
        + Uri.EscapeDataString($"{{\"label\":[\"{LabelNames.Placeholder}={PlaceholderPurposes.ImagePin}\"]}}");

    public bool IsInCluster => context.Node.Status is { Role: not LocalNodeRole.Inactive } or { IsLocked: true };

    private NodeId? NodeId => context.Engines.NodeIdOf(engine);

    public static ListedImage Listed(JsonNode image) =>
        new(image.Text("Id"), image.Texts("RepoTags"), image.Texts("RepoDigests"));

    /// <returns>the reason why each volume must not be deleted, by volume name</returns>
    public async Task<IReadOnlyDictionary<string, string>> KeptVolumesAsync(
        IEnumerable<string> names, bool includesNamed, CancellationToken ct) =>
        (await QueryUseAsync(EngineUses.ForRemoval(names) with { KeepsNamedVolumes = !includesNamed }, ct)).KeptVolumes;

    /// <inheritdoc cref="EngineUse.VolumeRecords"/>
    public async Task<IReadOnlyDictionary<string, string>> VolumeRecordsAsync(CancellationToken ct) =>
        (await QueryUseAsync(new() { ListsVolumeRecords = true }, ct)).VolumeRecords;

    public async Task<UsedImageIndex> KeptImagesAsync(CancellationToken ct) =>
        new((await QueryUseAsync(new() { RemovesImages = true }, ct)).Images);

    /// <summary>Resolves each name to the engine volume with its current data, or to an error message.</summary>
    public async Task<ImmutableArray<ResolvedVolume>> ResolveAsync(IEnumerable<string> names, CancellationToken ct) =>
        (await QueryUseAsync(EngineUses.ForMount(names), ct)).Mounts;

    public async Task RequireUnusedVolumeAsync(string name, bool force, CancellationToken ct)
    {
        var use = await QueryUseAsync(EngineUses.ForRemoval([name]) with { IsForced = force }, ct);
        if (use.KeptVolumes.TryGetValue(name, out var rejection))
            throw ApiException.Conflict(rejection, ErrorCodes.InUse);
    }

    /// <param name="image">the engine's inspect response</param>
    public async Task RequireUnusedImageAsync(string name, JsonNode image, CancellationToken ct)
    {
        var kept = await KeptImagesAsync(ct);
        if (kept.BrokenByRemoving(name, Listed(image)) is { } use)
            throw ApiException.Conflict(
                $"image {name} is in use by {(use.IsForRollback ? "a kept revision of " : "")}service {use.Service}: "
                + "remove the service first, or free space with swarmnet image prune", ErrorCodes.InUse);
        await UnpinAsync(kept, [image], ct);
    }

    /// <summary>Rejects the start of a database server on the files of a task. Only managers know the tasks.</summary>
    /// <remarks>This includes a restart: a task that waits for the container would start during it.</remarks>
    /// <param name="container">the engine's inspect response</param>
    public async Task RequireNoSecondServerAsync(JsonNode container, CancellationToken ct)
    {
        var hasMounts = container.Field("Mounts").Items().Length > 0;
        if (!hasMounts || context.Manager is not { } manager || NodeId is not { } node)
            return;
        var image = await ImageCopies.InspectAsync(engine, container.Text("Image"), ct);
        var spec = InspectedContainer.SpecOf(container, image);
        var claim = DatabaseServers.ClaimOf(InspectedContainer.SpecOf(container, image: null));
        if (SecondWriters.Problem(manager.Store.Current, spec, claim, node) is { } text)
            throw ApiException.Conflict(text);
    }

    /// <summary>Removes the pins of unused images now, instead of waiting for the node's agent to do so.</summary>
    public async Task UnpinAsync(UsedImageIndex kept, IEnumerable<JsonNode> images, CancellationToken ct)
    {
        var unused = images.Select(Listed).Where(image => kept.UseOf(image) is null)
            .Select(image => image.Id).ToHashSet();
        if (unused.Count == 0)
            return;
        var pins = await engine.GetAsync(ListPinsPath, ct);
        foreach (var pin in pins.Items().Where(pin => unused.Contains(pin.Text("ImageID"))))
            try
            {
                await engine.CallAsync(HttpMethod.Delete, $"/containers/{pin.Text("Id")}", null, ct);
            }
            catch (ApiException e) when (e.Status < StatusCodes.Status500InternalServerError)
            {
                // The node has removed it meanwhile.
            }
    }

    private async Task<EngineUse> QueryUseAsync(EngineUseRequest request, CancellationToken ct)
    {
        if (!IsInCluster || request is { Removes: false, MountedVolumes.IsEmpty: true, ListsVolumeRecords: false })
            return new EngineUse();
        var use = context.Manager is { } manager
            ? await ReadStateAsync(manager, request, ct)
            : await context.Node.ReadEngineUseAsync(request, ct);
        // Null means that no manager responded.
        return use ?? EngineRemovals.WithoutManagers(request)
            ?? throw ApiException.Unavailable("no image or volume was deleted, because only the managers know "
                + "what services need, and they are unreachable or locked: try again later");
    }

    private async Task<EngineUse?> ReadStateAsync(
        ManagerContext manager, EngineUseRequest request, CancellationToken ct)
    {
        if (request.Removes)
            await ReadBarrierMiddleware.RunBarrierAsync(manager, ct);
        var state = manager.Store.Current;
        return state.Node(NodeId) is { } node ? EngineUses.Of(state, node, request) : null;
    }
}
