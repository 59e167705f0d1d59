using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Refuses service options that an older manager or node would ignore.</summary>
internal static class OptionSupport
{
    public static void Require(ManagerContext manager, ServiceSpec spec)
    {
        var state = manager.State;
        if (spec.Template.Container.Profiles is not null)
            ClusterFormat.Require(manager, Formats.Teams, "seccomp, AppArmor and SELinux settings");
        if (ServiceOptions.Strategy.Of(spec) == SchedulingStrategy.Usage)
            ClusterFormat.Require(manager, Formats.Usage, "services with the usage strategy");
        var stored = state.ServiceNamed(spec.Name)?.Spec;
        foreach (var option in OptionRules.Active(spec))
        {
            var (ability, isHttp) = (option.RequiredNetworkAbility, GatewayRules.IsProxyOption(option.Label));
            var wasActive = stored is not null && OptionRules.Active(stored).Contains(option);
            // A label that version 0.4 or earlier stored without knowing it must not block other changes.
            if ((ability != AgentAbilities.None || isHttp) && wasActive
                && option.TextIn(stored!) == option.TextIn(spec))
                continue;
            var subject = $"services with label {option.Label}";
            ClusterFormat.Require(manager, Math.Max(isHttp ? Formats.Gateway : 0, option.RequiredFormat), subject);
            var nodes = RouteOptions.All.Contains(option)
                ? state.Nodes.Values.Where(node => GatewayPorts.PlacementOf(state).Includes(node))
                : state.Nodes.Values;
            // Nor must a node of such a version that joined later.
            if (ability != AgentAbilities.None && !wasActive
                && nodes.FirstOrDefault(node => Lacks(node, ability)) is { } older)
                throw ApiException.Unavailable($"{subject} are not available yet: node {older.Description.Hostname} "
                    + "runs an older version of swarmnet; upgrade it", ErrorCodes.UpgradeRequired);
        }
        ActivationSupport.Require(state, spec, stored);
    }

    private static bool Lacks(Node node, AgentAbilities ability) =>
        node is { IsDown: false, Description.Networking: not null } && !node.Description.Abilities.HasFlag(ability);
}
