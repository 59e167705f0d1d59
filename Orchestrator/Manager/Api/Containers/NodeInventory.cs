using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>One engine's containers, image, volumes and networks, for placing a new container.</summary>
/// <param name="Image">the image's inspect response; null if the engine lacks it</param>
/// <param name="Volumes">the requested volumes that exist on the engine</param>
internal sealed record NodeInventory(
    JsonNode[] Containers, JsonNode? Image, ImmutableArray<string> Volumes, IReadOnlyList<EngineNetwork> Networks)
{
    public static async Task<NodeInventory> ReadAsync(NodeEngine engine, ContainerRequest request, CancellationToken ct)
    {
        var volumes = ImmutableArray.CreateBuilder<string>();
        foreach (var name in request.Volumes)
            if (await engine.FindAsync($"/volumes/{Uri.EscapeDataString(name)}", ct) is not null)
                volumes.Add(name);
        return new(
            (await engine.GetAsync("/containers/json?all=1", ct)).Items(),
            await ImageCopies.InspectAsync(engine, request.Image, ct),
            volumes.ToImmutable(),
            request.Networks.Any() ? await engine.ListNetworksAsync(ct) : []);
    }

    public JsonNode? Named(string name) =>
        Containers.FirstOrDefault(container => container.Texts("Names").Contains($"/{name}"));

    public bool HasIdPrefix(string prefix) =>
        Containers.Any(container => container.Text("Id").StartsWith(prefix, StringComparison.Ordinal));
}
