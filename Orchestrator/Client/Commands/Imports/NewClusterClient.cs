using System.Text.Json.Nodes;
using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Imports.Planning;
using Orchestrator.Client.Commands.Networks;
using Orchestrator.Client.Commands.Nodes;
using Orchestrator.Client.Commands.Secrets;
using Orchestrator.Client.Commands.Services;
using Orchestrator.Client.Commands.Tasks;
using Orchestrator.Client.Commands.Volumes;
using Orchestrator.Client.Transport;
using Orchestrator.Core.Images;
using Orchestrator.Core.Names;

namespace Orchestrator.Client.Commands.Imports;

/// <summary>Reads the swarmnet cluster for an import. Its engine routes also show Swarm's containers.</summary>
internal static class NewClusterClient
{
    private const string UnreachableHeader = "X-Swarmnet-Unreachable-Nodes";
    private const string SwarmPrefix = "com.docker.swarm.";

    /// <param name="images">images without a digest are looked up on the nodes</param>
    public static async Task<NewCluster> ReadClusterAsync(
        this ApiClient api, IEnumerable<string> images, CancellationToken ct)
    {
        var cluster = await api.ReadClusterTasksAsync(ct);
        var (volumes, unreachable) = await api.GetWithHeaderAsync("/volumes", UnreachableHeader, ct);
        var hosts = new Dictionary<string, IReadOnlyList<string>>(StringComparer.Ordinal);
        foreach (var image in images.Distinct().Where(image => !ImageName.IsImmutable(image)))
            hosts[image] = await HostsWithAsync(api, image, ct);
        return cluster with
        {
            Swarm = await api.GetSwarmAsync(ct),
            Services = await api.ListServicesAsync(null, withStatus: false, ct),
            Networks = await api.ListNetworksAsync(null, ct),
            Secrets = await api.ListFilesAsync(SecretOrConfigClient.Secret, null, ct),
            Configs = await api.ListFilesAsync(SecretOrConfigClient.Config, null, ct),
            Volumes = await api.ListVolumesAsync(null, ct),
            Engines = cluster.Engines with { Reachable = Without(cluster.Engines.Reachable, unreachable) },
            EngineVolumes = [.. Items(volumes["Volumes"]).Where(volume => volume["Node"] is not null).Select(Volume)],
            Images = hosts,
        };
    }

    public static async Task<NewCluster> ReadClusterTasksAsync(this ApiClient api, CancellationToken ct)
    {
        var nodes = await api.ListNodesAsync(null, ct);
        var tasks = await api.ListTasksAsync([], ct);
        var (containers, unreachable) = await api.GetWithHeaderAsync("/containers/json", UnreachableHeader, ct);
        var engines = nodes.Where(node => node.Status.State != "down"
            && node.Description.Engine.Labels?.GetValueOrDefault(LabelNames.Runtime) == "docker");
        return new NewCluster
        {
            Nodes = nodes,
            Tasks = tasks,
            Engines = new(
                Without(engines.Select(NameSearch.NameOf), unreachable),
                [.. Items(containers).Where(x => (string?)x["State"] != "unknown").Select(Container)]),
        };
    }

    /// <summary>The response is never converted to a type, so <c>String</c> is only a placeholder.</summary>
    public static async Task<JsonNode> GetJsonAsync(this ApiClient api, string path, CancellationToken ct) =>
        (await api.GetDocumentAsync(path, () => WireJson.Default.String, ct)).Json;

    private static async Task<IReadOnlyList<string>> HostsWithAsync(ApiClient api, string image, CancellationToken ct)
    {
        var path = $"/images/{string.Join('/', image.Split('/').Select(Uri.EscapeDataString))}/json";
        var found = await OptionalCall.TryAsync(() => api.GetJsonAsync(path, ct), e => e.Status is 400 or 404);
        return [.. Items(found?["Nodes"]).Select(node => (string)node!)];
    }

    private static HashSet<string> Without(IEnumerable<string> hosts, string? header) =>
        [.. hosts.Except((header ?? "").Split(',').Select(Uri.UnescapeDataString))];

    private static IEnumerable<JsonNode> Items(JsonNode? list) => (list as JsonArray ?? []).OfType<JsonNode>();

    private static DockerVolumeCopy Volume(JsonNode volume) => new(
        (string)volume["Node"]!, ((string?)volume["Name"] ?? "").Split('/')[^1], new DriverDto
        {
            Name = (string?)volume["Driver"],
            Options = (volume["Options"] as JsonObject)?.ToDictionary(x => x.Key, x => (string?)x.Value ?? ""),
        });

    private static HostContainer Container(JsonNode container)
    {
        string Label(string name) => (string?)container["Labels"]?[name] ?? "";

        // "/HOST/NAME" comes after the engine's own names, in which a --link alias also has three parts.
        var name = Items(container["Names"]).Select(x => ((string)x!).Split('/'))
            .LastOrDefault(parts => parts.Length == 3);
        return new(name?.ElementAtOrDefault(1) ?? "", (string?)container["Id"] ?? "", name?[^1] ?? "")
        {
            ServiceId = Label(SwarmPrefix + "service.id"),
            ServiceName = Label(SwarmPrefix + "service.name"),
            NodeId = Label(SwarmPrefix + "node.id"),
            IsSwarmnet = Label(LabelNames.TaskId).Length > 0,
            Volumes =
            [
                .. Items(container["Mounts"]).Where(mount => (string?)mount["Type"] == "volume").Select(mount =>
                    new MountDto
                    {
                        Source = (string?)mount["Name"], Target = (string?)mount["Destination"],
                        ReadOnly = (bool?)mount["RW"] == false,
                    }),
            ],
        };
    }
}
