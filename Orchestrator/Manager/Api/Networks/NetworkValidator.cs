using Orchestrator.Control.Networks;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services.Specs;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Rejects network specs that no task could use. <see cref="Subnets"/> validates the subnets.</summary>
internal static class NetworkValidator
{
    /// <summary>Drivers that allow only one network, which every node already has.</summary>
    private static readonly string[] SingletonDrivers = ["host", "null", "none"];

    public static void Check(NetworkSpec spec)
    {
        if (NodeNetworks.Has(spec.Name) || spec.Name == "default")
            throw ApiException.Conflict(
                $"network with name {spec.Name} already exists: it is predefined on every node");
        SpecValidator.Name(spec.Name);
        if (EngineNames.ProblemOf("", spec.Name) is { } problem)
            throw ApiException.Bad($"Name: {problem}");
        TextChecks.Labels("Labels", spec.Labels);
        TextChecks.Labels("Options", spec.Options);
        Driver(spec);
        if (spec is { Ingress: true, Attachable: true })
            throw ApiException.Bad("Ingress: an ingress network cannot be attachable");
        if (spec is { Ingress: true, Internal: true })
            throw ApiException.Bad(
                "Ingress: an ingress network cannot be internal: it carries traffic from external clients");
    }

    private static void Driver(NetworkSpec spec)
    {
        TextChecks.Identifier("Driver", spec.Driver);
        if (SingletonDrivers.Contains(spec.Driver))
            throw ApiException.Bad($"Driver: only one instance of \"{spec.Driver}\" network is allowed, and every node "
                + "has it already");
        if (spec.Driver == NetworkSpec.Overlay)
        {
            if (spec.ConfigFrom.Length > 0)
                throw ApiException.Bad("ConfigFrom: an overlay network gets its settings from the cluster: ConfigFrom "
                    + "is only for node-local networks, such as --scope swarm --driver macvlan");
            return;
        }
        if (spec.Ingress)
            throw ApiException.Bad(
                $"Ingress: an ingress network must use the driver {NetworkSpec.Overlay}, not {spec.Driver}");
        if (spec.Ipv6 || !spec.Pools.IsEmpty)
            throw ApiException.Bad($"IPAM.Config: with driver '{spec.Driver}', each node's engine assigns the "
                + "addresses: create a config-only network on each node "
                + "(docker network create --config-only --subnet …), and reference it with ConfigFrom");
        if (spec.ConfigFrom.Length > 0)
            TextChecks.Identifier("ConfigFrom.Network", spec.ConfigFrom);
    }
}
