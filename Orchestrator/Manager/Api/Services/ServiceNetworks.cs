using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Networks;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Resolves a spec's network names and ids to ids. A predefined node-local network keeps its name.</summary>
internal static class ServiceNetworks
{
    private const string Field = "TaskTemplate.Networks";

    /// <exception cref="ApiException">a network does not exist, or the networks cannot be combined</exception>
    public static ServiceSpec Resolve(StateSnapshot state, ServiceSpec spec)
    {
        spec = WithIds(state, spec);
        NetworkPolicyChecks.RequireEnforceable(state, spec);
        return spec;
    }

    private static ServiceSpec WithIds(StateSnapshot state, ServiceSpec spec)
    {
        if (spec.Template.Networks.IsEmpty)
            return spec;
        ImmutableArray<NetworkAttachment> networks =
            [.. spec.Template.Networks.Select(item => item with { Network = IdOf(state, item.Network) })];
        if (networks.CountBy(item => item.Network).FirstOrDefault(count => count.Value > 1).Key is { } duplicate)
            throw ApiException.Bad($"{Field}: network {NameOf(state, duplicate)} is specified twice");
        if (networks.FirstOrDefault(item => NodeNetworks.Has(item.Network)) is { } local)
            ValidateNodeLocal(local, networks, spec.Endpoint?.Ports ?? []);
        return spec with { Template = spec.Template with { Networks = networks } };
    }

    private static string IdOf(StateSnapshot state, string target)
    {
        if (PredefinedNetworks.NameOf(target) is { } local)
            return local;
        var network = FindInCluster(state, target);
        return network.Spec.Ingress
            ? throw ApiException.Bad($"{Field}: Service cannot be explicitly attached to the ingress network "
                + $"\"{network.Spec.Name}\": publish a port to attach its tasks automatically")
            : network.Id.Value;
    }

    private static SwarmNetwork FindInCluster(StateSnapshot state, string target)
    {
        try
        {
            return Lookups.Network(state, target);
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound)
        {
            throw ApiException.Missing($"{e.Message} in the cluster; services need a cluster-wide network: create one "
                + $"with 'network create --driver {NetworkSpec.Overlay}'. If containers use a local network of that "
                + "name, first stop them and remove it, and add --attachable so that they can join the new one");
        }
    }

    /// <summary>A task on a node-local network has no address that other nodes can reach.</summary>
    private static void ValidateNodeLocal(
        NetworkAttachment local, ImmutableArray<NetworkAttachment> networks, ImmutableArray<PortConfig> ports)
    {
        if (networks.Length > 1)
            throw ApiException.Bad($"{Field}: the network {local.Network} is node-local and cannot be combined with "
                + "other networks: remove either it or the other networks");
        if (!local.Aliases.IsEmpty)
            throw ApiException.Bad($"{Field}: aliases require a cluster network, and {local.Network} is node-local");
        if (ports.FirstOrDefault(port => port.Mode == PublishMode.Ingress) is { } port)
            throw ApiException.Bad($"EndpointSpec.Ports: port {port.Target} cannot be published through the routing "
                + $"mesh (mode=ingress) for a task on the network {local.Network}, where other nodes cannot reach "
                + "the task: "
                + (local.Network == NodeNetworks.None ? "use another network"
                    : "publish with mode=host, or omit the network"), ErrorCodes.IngressUnavailable);
        if (local.Network == NodeNetworks.None && !ports.IsEmpty)
            throw ApiException.Bad("EndpointSpec.Ports: a task on the network none is unreachable: remove either the "
                + "ports or the network");
    }

    private static string NameOf(StateSnapshot state, string id) =>
        state.Network(NetworkId.From(id))?.Spec.Name ?? id;
}
