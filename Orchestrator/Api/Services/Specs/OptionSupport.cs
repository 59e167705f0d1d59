using Orchestrator.Api.Common;
using Orchestrator.Api.Contracts;
using Orchestrator.Model;
using Orchestrator.Model.Options;
using Orchestrator.Store;

namespace Orchestrator.Api.Services.Specs;

/// <summary>Refuses service options that an older manager or node would ignore.</summary>
internal static class OptionSupport
{
    public static void Require(ManagerContext manager, ServiceSpec spec)
    {
        var state = manager.State;
        if (spec.Template.Container.Profiles is not null)
            ClusterLevel.Require(manager, Formats.Teams, "seccomp, AppArmor and SELinux settings");
        foreach (var option in OptionRules.Active(spec))
        {
            var ability = option.RequiredNetworkAbility;
            // An older node that joined later must not block other changes to the service.
            if (ability != AgentAbilities.None && state.ServiceNamed(spec.Name) is { } stored
                && OptionRules.Active(stored.Spec).Contains(option))
                continue;
            var subject = $"services with label {option.Label}";
            ClusterLevel.Require(manager, option.RequiredFormat, subject);
            if (ability != AgentAbilities.None
                && state.Nodes.Values.FirstOrDefault(node => Lacks(node, ability)) is { } older)
                throw ApiException.Unavailable($"{subject} are not available yet: node {older.Description.Hostname} "
                    + "runs an older version of swarmnet; upgrade it", ErrorCodes.UpgradeRequired);
        }
    }

    private static bool Lacks(Node node, AgentAbilities ability) =>
        node is { IsDown: false, Description.Networking: not null } && !node.Description.Abilities.HasFlag(ability);
}
