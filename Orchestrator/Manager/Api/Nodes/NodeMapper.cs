using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Clustering;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Clustering;

namespace Orchestrator.Manager.Api.Nodes;

internal sealed class NodeMapper(ClusterTrust trust, GroupStatus group)
{
    private const string OverlayPlugin = "Network/overlay";

    /// <summary>False until the state is migrated: the nodes' versions are those from before the upgrade.</summary>
    public bool HasCurrentVersions { get; init; } = true;

    public NodeDto ToDto(Node node) => new()
    {
        Id = node.Id.Value,
        Version = new() { Index = node.Meta.Version },
        CreatedAt = node.Meta.CreatedAt,
        UpdatedAt = node.Meta.UpdatedAt,
        Spec = ToDto(node.Spec),
        Description = ToDto(node.Description, trust.Of(node)),
        Status = new()
        {
            State = StateOf(node).Name(),
            Message = Wire.OrNull(MessageOf(node)),
            Addr = Wire.OrNull(node.Status.Address),
        },
        ManagerStatus = group.MemberOf(node.Id) is { } member ? GroupMapper.Status(group, member) : null,
    };

    private string MessageOf(Node node) => node switch
    {
        { Status.Message: { Length: > 0 } message } => message,
        { Description.RuntimeError: { Length: > 0 } error } => error,
        { IsOutdated: true } when HasCurrentVersions => $"the node {node.OutdatedReason}",
        _ when node.Description.EngineLabels.TryGetValue(LabelNames.DiskFull, out var reason) =>
            $"the disk is full, so the node takes no new tasks: {reason}",
        _ when MemoryPressure.Of(node) is { } pressure =>
            $"the node is under memory pressure and takes no new tasks: {pressure}",
        _ => "",
    };

    /// <summary>A ready node whose engine is down shows as disconnected, because it cannot start tasks.</summary>
    private static NodeState StateOf(Node node) =>
        node.IsReady && node.Description.RuntimeError.Length > 0
            ? NodeState.Disconnected
            : node.Status.State;

    public static NodeSpec FromDto(NodeSpecDto dto) => new()
    {
        Name = dto.Name ?? "",
        Labels = Wire.Strings(dto.Labels),
        Role = ApiEnums.Role(dto.Role ?? ""),
        Availability = ApiEnums.AvailabilityOf(dto.Availability ?? ""),
    };

    public static PlatformDto Platform(Platform platform) =>
        new() { Architecture = Wire.OrNull(platform.Architecture), Os = Wire.OrNull(platform.Os) };

    /// <summary>Parses a value such as <c>Volume/local</c>.</summary>
    private static PluginDto Plugin(string plugin)
    {
        var slash = plugin.IndexOf('/', StringComparison.Ordinal);
        return new() { Type = plugin[..Math.Max(slash, 0)], Name = plugin[(slash + 1)..] };
    }

    private static NodeSpecDto ToDto(NodeSpec spec) => new()
    {
        Name = Wire.OrNull(spec.Name),
        Labels = spec.Labels,
        Role = spec.Role.Name(),
        Availability = spec.Availability.Name(),
    };

    private static NodeDescriptionDto ToDto(NodeDescription description, TlsInfoDto tls) => new()
    {
        Hostname = Wire.OrNull(description.Hostname),
        Platform = Platform(description.Platform),
        Resources = ResourceMapper.ToDto(description.Resources),
        Engine = new()
        {
            EngineVersion = Wire.OrNull(description.EngineVersion),
            Labels = Wire.OrNull(EngineLabels(description)),
            Plugins = Wire.ListOrNull(PluginsOf(description).RemoveAll(ContainerRuntimes.IsRuntime), Plugin),
        },
        TlsInfo = tls,
    };

    private static ImmutableSortedDictionary<string, string> EngineLabels(NodeDescription description)
    {
        var labels = PushedImage.WithoutLabels(description.EngineLabels);
        if (description.Runtime.Length > 0)
            labels = labels.SetItem(LabelNames.Runtime, description.Runtime);
        if (description.RuntimeError.Length > 0)
            labels = labels.SetItem(LabelNames.RuntimeError, description.RuntimeError);
        if (description.DaemonVersion.Length > 0)
            labels = labels.SetItem(LabelNames.Version, description.DaemonVersion);
        if (description.Networking is { Error.Length: > 0 } networking)
            labels = labels.SetItem(LabelNames.NetworkError, networking.Error);
        return labels;
    }

    /// <summary>The daemon provides the overlay driver itself, regardless of the engine's plugins.</summary>
    private static ImmutableArray<string> PluginsOf(NodeDescription description) =>
        description.Networking is { Error.Length: 0 } && !description.Plugins.Contains(OverlayPlugin)
            ? description.Plugins.Add(OverlayPlugin)
            : description.Plugins;
}
