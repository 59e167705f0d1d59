using Orchestrator.Control.Gateway;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Upgrades;

/// <summary>Refuses the changes that every node must enforce or follow, because an outdated node might silently ignore
/// them. Other changes reach a node only as new tasks, which an outdated node does not get. Pure.</summary>
internal static class OutdatedNodeGuard
{
    /// <param name="change">the subject of the error message, such as <c>a CA rotation</c></param>
    /// <exception cref="ApiException">names the first outdated node</exception>
    public static void Require(IEnumerable<Node> nodes, string change)
    {
        if (nodes.FirstOrDefault(node => node.IsOutdated) is { } outdated)
            throw ApiException.Unavailable(
                $"{change} must wait, because node {outdated.Description.Hostname} {outdated.OutdatedReason}",
                ErrorCodes.UpgradeRequired);
    }

    public static IEnumerable<Node> LiveNodesOf(StateSnapshot state) => state.Nodes.Values.Where(node => !node.IsDown);

    /// <summary>Checks only the rules that the stored service lacks, so that an outdated node blocks no other update.
    /// </summary>
    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    /// <inheritdoc cref="Require"/>
    public static void RequireForAccessRules(StateSnapshot state, ServiceSpec spec)
    {
        foreach (var rule in AccessRulesOf(spec))
        {
            if (state.ServiceNamed(spec.Name) is { } stored && AccessRulesOf(stored.Spec).Contains(rule))
                continue;
            var nodes = NetworkPolicyOptions.All.Contains(rule)
                ? LiveNodesOf(state)
                : LiveNodesOf(state).Where(GatewayPorts.PlacementOf(state).Includes);
            Require(nodes, $"the new {rule.DisplayName}");
        }
    }

    /// <summary>Network policies, and the allow-lists and logins of domains or of their single routes.</summary>
    private static IEnumerable<ServiceOption> AccessRulesOf(ServiceSpec spec) => OptionRules.Active(spec)
        .Concat(RouteOptions.Overrides.Of(spec).Where(item => item.Text is not null).Select(item => item.Option))
        .Where(option => NetworkPolicyOptions.All.Contains(option) || AccessRules.AccessOptions.Contains(option));
}
