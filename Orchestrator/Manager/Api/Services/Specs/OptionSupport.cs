using Orchestrator.Contracts;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Store;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Rejects service options (labels) that an older manager or node would ignore during version skew. The
/// cluster format is a version number that acts as a feature gate. Each is named after one feature it added.</summary>
internal static class OptionSupport
{
    public static void Require(ManagerContext manager, ServiceSpec spec)
    {
        var state = manager.State;
        if (spec.Template.Container.Profiles is not null)
            ClusterFormat.Require(manager, Formats.Teams, "seccomp, AppArmor and SELinux settings");
        if (ServiceOptions.Strategy.Of(spec) == SchedulingStrategy.Usage)
            ClusterFormat.Require(manager, Formats.Usage, "services with the usage strategy");
        var enabled = OptionRules.Active(spec);
        var stored = enabled.IsEmpty ? null : state.ServiceNamed(spec.Name)?.Spec;
        foreach (var option in enabled)
            RequireOption(manager, state, option, spec, stored);
        ActivationSupport.Require(state, spec, stored); // for scale to zero, requests must be able to start a task
    }

    /// <summary>Managers must support the option's cluster format, and agents must report its capability.</summary>
    private static void RequireOption(
        ManagerContext manager, StateSnapshot state, ServiceOption option, ServiceSpec spec, ServiceSpec? stored)
    {
        var capability = option.RequiredNetworkCapability;
        var (needsAgents, isHttp) = (capability != AgentCapabilities.None, GatewayRules.IsProxyOption(option.Label));
        var wasEnabled = stored is not null && OptionRules.Active(stored).Contains(option);
        // Version 0.4 and earlier stored unknown labels. Such a label, if unchanged, must not block other changes.
        if ((needsAgents || isHttp) && wasEnabled && option.TextIn(stored!) == option.TextIn(spec))
            return;
        var subject = $"services with label {option.Label}";
        ClusterFormat.Require(manager, Math.Max(isHttp ? Formats.Gateway : 0, option.RequiredFormat), subject);
        var nodes = RouteOptions.All.Contains(option) // only the gateway's nodes apply route options
            ? state.Nodes.Values.Where(node => GatewayPorts.PlacementOf(state).Includes(node))
            : state.Nodes.Values;
        // Only a new option is checked, so that an older node that joined later blocks no update.
        if (needsAgents && !wasEnabled && nodes.FirstOrDefault(node => Lacks(node, capability)) is { } older)
            throw ApiException.Unavailable($"{subject} are not available yet: node {older.Description.Hostname} "
                + "runs an older version of swarmnet; upgrade it", ErrorCodes.UpgradeRequired);
    }

    private static bool Lacks(Node node, AgentCapabilities needed) =>
        node is { IsDown: false, Description.Networking: not null } && !node.Description.Capabilities.HasFlag(needed);
}
