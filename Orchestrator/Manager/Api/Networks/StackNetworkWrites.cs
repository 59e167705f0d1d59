using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Gives a stack's network the options of its files, if the attached tasks need no change.</summary>
internal static class StackNetworkWrites
{
    /// <summary>A Compose file cannot state <c>ConfigFrom</c>, which an imported network may have.</summary>
    public static NetworkSpec SpecOf(SwarmNetwork network, NetworkCreateDto sent) =>
        NetworkMapper.FromDto(sent) with { ConfigFrom = network.Spec.ConfigFrom };

    public static Task UpdateAsync(ManagerContext manager, NetworkCreateDto sent, CancellationToken ct) =>
        manager.CommitAsync(state =>
        {
            var network = Lookups.Network(state, sent.Name ?? "");
            var spec = SpecOf(network, sent) with { Name = network.Spec.Name };
            if (string.Join(", ", FixedChanges(state, network, spec)) is { Length: > 0 } options)
                throw ApiException.Conflict($"{options} cannot be changed: undo the change, or give the network a new "
                    + "name, and a free subnet if it states one. Its services then move there");
            manager.Require(new(Verb.Delete, "network"), "changing a network counts as replacing it");
            NetworkPrivileges.RequireToRemove(manager.Caller, network);
            NetworkPrivileges.RequireToCreate(manager.Caller, spec);
            NetworkValidator.Check(spec);
            TextChecks.RequireEffective(IneffectiveLabels.OfNetwork(spec.Labels.RemoveRange(network.Spec.Labels.Keys)));
            return [Change.Update(network with { Spec = spec, Meta = network.Meta.Touched(manager.Time.GetUtcNow()) })];
        }, ct);

    private static IEnumerable<string> FixedChanges(StateSnapshot state, SwarmNetwork network, NetworkSpec spec)
    {
        var old = network.Spec;
        (string Name, bool Differs)[] options =
        [
            ("driver", spec.Driver != old.Driver), ("driver_opts", !spec.Options.SequenceEqual(old.Options)),
            ("internal", spec.Internal != old.Internal), ("enable_ipv6", spec.Ipv6 != old.Ipv6),
            ("ipam", !spec.Pools.All(IsSatisfied)), ("ingress", spec.Ingress != old.Ingress),
            ("stack", StackObjects.StackOf(network) != StackObjects.StackOf(network with { Spec = spec })),
            ("attachable (containers are attached)", old.Attachable && !spec.Attachable
                && !NetworkUsers.Of(state, network.Id).Containers.IsEmpty),
        ];
        return options.Where(option => option.Differs).Select(option => option.Name);

        bool IsSatisfied(AddressPool pool) => old.Pools.Any(stored => Canonical.Same(stored, pool))
            || (pool is { Range.Length: 0, Reserved.IsEmpty: true } && pool.Subnet == network.Subnet
                && (pool.Gateway.Length == 0 || pool.Gateway == network.Gateway));
    }
}
