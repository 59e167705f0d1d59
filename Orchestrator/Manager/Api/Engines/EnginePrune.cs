using System.Globalization;
using System.Text.Json.Nodes;
using Orchestrator.Control.Safety;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Networks;

namespace Orchestrator.Manager.Api.Engines;

/// <summary>Prunes a Docker engine without deleting the objects that the cluster uses. The engine's own prune cannot
/// exclude objects by name, so this class selects objects as the engine would, and deletes them one by one.</summary>
internal sealed class EnginePrune(HttpContext http, ApiContext context, NodeEngine engine)
{
    private readonly EngineGuard _guard = new(context, engine);
    private readonly CancellationToken _ct = http.RequestAborted;

    public static bool IncludesNamedVolumes(HttpContext http) =>
        !EngineRemovals.KeepsNamedVolumes(http.Version()) || BooleanFilter(http, "all", byDefault: false);

    /// <summary>Forwards the request to the engine's own prune, with no timeout other than the client's.</summary>
    public Task<JsonNode> ForwardAsync() =>
        engine.CallForClientAsync(http, HttpMethod.Post, EngineFilters.TargetOf(http, ListFilters.Unchecked(http)));

    /// <summary>Keeps cluster and Swarm mode networks, and those that stopped containers need to start.</summary>
    /// <returns>the names of the deleted networks</returns>
    public async Task<List<string>> PruneNetworksAsync(PruneFilter filter)
    {
        var deleted = new List<string>();
        // A container that has never started refers to a network only by the name or ID that it was created with.
        var attached = (await engine.GetAsync("/containers/json?all=1", _ct)).Items()
            .SelectMany(container => container.Field("NetworkSettings").Field("Networks").Members())
            .Select(network => network.Key).ToHashSet();
        foreach (var network in (await engine.GetAsync("/networks", _ct)).Items())
        {
            var (name, labels) = (network.Text("Name"), network.Map("Labels"));
            var isLocal = network.Text("Scope") == PredefinedNetworks.LocalScope && !network.IsTrue("ConfigOnly");
            var isInfrastructure =
                NodeNetworks.Has(name) || name == "docker_gwbridge" || labels.ContainsKey(LabelNames.ClusterId);
            if (!isLocal || isInfrastructure || attached.Contains(name) || attached.Contains(network.Text("Id")))
                continue;
            if (!DateTimeOffset.TryParse(network.Text("Created"), CultureInfo.InvariantCulture, out var created))
                created = DateTimeOffset.MaxValue;
            if (filter.Matches(created, labels) && await TryDeleteAsync($"/networks/{network.Text("Id")}") is not null)
                deleted.Add(name);
        }
        return deleted;
    }

    /// <returns>the API response; null if nothing needs protection, so the engine can prune by itself</returns>
    public async Task<JsonNode?> PruneVolumesAsync()
    {
        if (!_guard.IsInCluster)
            return null;
        var includesNamed = IncludesNamedVolumes(http);
        var listed = (await engine.GetAsync("/volumes", _ct)).Field("Volumes").Items()
            .Where(volume => includesNamed || VolumeInventory.IsAnonymous(volume.Text("Name"))).ToArray();
        var usedByCluster =
            await _guard.KeptVolumesAsync(listed.Select(volume => volume.Text("Name")), includesNamed, _ct);
        if (usedByCluster.Count == 0)
            return null;
        var filter = FilterOf("all");
        var names = listed.Where(volume => EngineRemovals.MayPruneVolume(volume.Text("Driver"), volume.Map("Options"))
                && filter.Matches(default, volume.Map("Labels")))
            .Select(volume => volume.Text("Name")).Except(usedByCluster.Keys).ToArray();
        var diskUsage = names.Length == 0 ? null : await DiskUsageAsync("volume");
        var sizes = diskUsage.Field("Volumes").Items()
            .ToLookup(volume => volume.Text("Name"), volume => Math.Max(0, volume.Field("UsageData").Number("Size")));
        var deleted = new List<string>();
        // Check each volume again: a service that uses it may have been created in the meantime.
        foreach (var name in names)
            if ((await _guard.KeptVolumesAsync([name], includesNamed, _ct)).Count == 0
                && await TryDeleteAsync($"/volumes/{Uri.EscapeDataString(name)}") is not null)
                deleted.Add(name);
        return new JsonObject
        {
            ["VolumesDeleted"] = deleted.ToJson(), ["SpaceReclaimed"] = deleted.Sum(name => sizes[name].Sum()),
        };
    }

    /// <inheritdoc cref="PruneVolumesAsync"/>
    public async Task<JsonNode?> PruneImagesAsync()
    {
        if (!_guard.IsInCluster)
            return null;
        var (filter, onlyDangling) = (FilterOf("dangling", "until"), BooleanFilter(http, "dangling", byDefault: true));
        var selected = (await engine.GetAsync("/images/json", _ct)).Items()
            .Where(image => !onlyDangling || EngineGuard.Listed(image).Tags().Length == 0).ToArray();
        var usedByCluster = await _guard.KeptImagesAsync(_ct);
        // A placeholder container, which never runs, pins each image that the cluster needs. Outdated pins are removed.
        await _guard.UnpinAsync(usedByCluster, selected, _ct);
        var unneeded = Array.FindAll(selected, image => usedByCluster.UseOf(EngineGuard.Listed(image)) is null);
        return unneeded.Length == selected.Length ? null : await DeleteImagesAsync(unneeded, filter);
    }

    private async Task<JsonNode> DeleteImagesAsync(JsonNode[] images, PruneFilter filter)
    {
        var inContainers = (await engine.GetAsync("/containers/json?all=1", _ct)).Items()
            .Select(container => container.Text("ImageID")).ToHashSet();
        var unused = Array.FindAll(images, image => !inContainers.Contains(image.Text("Id")) && Matches(filter, image));
        var before = unused.Length == 0 ? null : await DiskUsageAsync("image");
        var deleted = new List<JsonNode>();
        foreach (var name in unused.Select(EngineGuard.Listed).SelectMany(NamesOf))
            deleted.AddRange(await TryDeleteAsync($"/images/{name}") ?? []);
        var after = before is null ? null : await DiskUsageAsync("image") ?? before;
        return new JsonObject
        {
            ["ImagesDeleted"] = deleted.ToJson(),
            ["SpaceReclaimed"] = Math.Max(0, before.Number("LayersSize") - after.Number("LayersSize")),
        };
    }

    /// <inheritdoc cref="PruneVolumesAsync"/>
    public async Task<JsonNode?> PruneContainersAsync()
    {
        if (!_guard.IsInCluster)
            return null;
        var filter = FilterOf("until");
        var unused = (await engine.GetAsync("/containers/json?all=1", _ct)).Items()
            .Where(item => EngineRemovals.MayPruneContainer(item.Text("State"), item.Map("Labels")))
            .Where(item => Matches(filter, item))
            .Select(item => item.Text("Id")).ToArray();
        var diskUsage = unused.Length == 0 ? null : await DiskUsageAsync("container");
        var sizes = diskUsage.Field("Containers").Items()
            .ToLookup(item => item.Text("Id"), item => Math.Max(0, item.Number("SizeRw")));
        var deleted = new List<string>();
        foreach (var id in unused)
            if (await TryDeleteAsync($"/containers/{id}") is not null)
                deleted.Add(id);
        return new JsonObject
        {
            ["ContainersDeleted"] = deleted.ToJson(), ["SpaceReclaimed"] = deleted.Sum(id => sizes[id].Sum()),
        };
    }

    /// <summary>Without force, an image with several tags or digests must be deleted one name at a time.</summary>
    private static IEnumerable<string> NamesOf(ListedImage image) =>
        image.Tags().Concat(image.RepoDigests.Where(digest => !digest.StartsWith('<'))).DefaultIfEmpty(image.Id);

    private static bool Matches(PruneFilter filter, JsonNode imageOrContainer) => filter.Matches(
        DateTimeOffset.FromUnixTimeSeconds(imageOrContainer.Number("Created")), imageOrContainer.Map("Labels"));

    private PruneFilter FilterOf(params string[] keys) =>
        new(ListFilters.Of(http, ["label", "label!", EngineFilters.Node, .. keys]), context.Time.GetUtcNow());

    private static bool BooleanFilter(
        HttpContext http, string key, bool byDefault) => ListFilters.Unchecked(http)[key] switch
    {
        [] => byDefault,
        ["1"] => true,
        ["0"] => false,
        [var text] when bool.TryParse(text, out var value) => value,
        _ => throw ApiException.Bad($"Invalid filter '{key}': expected true or false"),
    };

    /// <returns>null if the engine cannot measure in time, which must not prevent freeing space</returns>
    private async Task<JsonNode?> DiskUsageAsync(string type)
    {
        try
        {
            return await engine.GetAsync($"/system/df?type={type}", _ct);
        }
        catch (ApiException)
        {
            return null;
        }
    }

    /// <summary>Has no timeout, because deleting a large volume is slow.</summary>
    /// <returns>the engine's report; null if the object is gone, or a container uses it</returns>
    private async Task<JsonNode[]?> TryDeleteAsync(string target)
    {
        using var request = await engine.CreateRequestAsync(HttpMethod.Delete, target, http.Version(), _ct);
        using var response = await engine.SendAsync(request, _ct);
        if ((int)response.StatusCode is StatusCodes.Status404NotFound or StatusCodes.Status409Conflict)
            return null;
        if ((int)response.StatusCode == StatusCodes.Status403Forbidden
            && target.StartsWith("/networks/", StringComparison.Ordinal))
            return null; // it has endpoints
        await NodeEngine.RequireSuccessAsync(response, _ct);
        var report = await response.Content.ReadAsByteArrayAsync(_ct);
        return report.Length == 0 ? [] : JsonNode.Parse(report).Items();
    }
}
