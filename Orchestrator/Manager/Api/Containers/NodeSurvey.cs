using System.Text.Json.Nodes;
using Orchestrator.Manager.Api.Engines;

namespace Orchestrator.Manager.Api.Containers;

/// <summary>What one engine has of the things that a new container needs.</summary>
/// <param name="Containers">all of them, as listed</param>
/// <param name="Image">as inspected; null when the engine lacks it</param>
/// <param name="Volumes">those of the request that exist there</param>
internal sealed record NodeSurvey(
    JsonNode[] Containers, JsonNode? Image, ImmutableArray<string> Volumes, IReadOnlyList<EngineNetwork> Networks)
{
    public static async Task<NodeSurvey> ReadAsync(NodeEngine engine, ContainerRequest request, CancellationToken ct)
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
