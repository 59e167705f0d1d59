using Orchestrator.Control.Gateway;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Rejects service settings and options (labels) that an older manager or node would ignore during version
/// skew. The cluster format is a version number that acts as a feature gate for the features of that version.</summary>
internal static class OptionSupport
{
    public static void Require(ManagerContext manager, ServiceSpec spec)
    {
        if (PodFeatures.FirstUsedBy(spec.Template) is { } feature)
            ClusterFormat.Require(manager, Formats.Pods, feature);
        if (spec.Mode.Kind != ModeKind.Replicated)
            ClusterFormat.Require(manager, Formats.Lifecycle, "global services and jobs");
        RequireOptions(manager, spec);
        if (ServiceOptions.DependsOn.Of(spec).Any(dependency => dependency.HasModifier))
            ClusterFormat.Require(manager, Formats.Version06, "optional and ordered dependencies");
        if (TmpfsFlags.AreUsedBy(spec.Template))
            ClusterFormat.Require(manager, Formats.Version06, "tmpfs options other than size and mode");
        if (WorkloadUpdates.IsOnDelete(spec))
            ClusterFormat.Require(manager, Formats.DataSafety, "workloads with the update strategy OnDelete");
        if (spec.MatchesEitherDay)
            ClusterFormat.Require(manager, Formats.Volumes, "new schedules with both a day of month and a weekday");
        if (spec.Template.Container.NoNewPrivileges)
            ClusterFormat.Require(manager, Formats.Volumes, "services with NoNewPrivileges");
        if (!spec.Template.Networks.IsEmpty)
            ClusterFormat.Require(manager, Formats.Networks, "service networks");
        if (spec.Endpoint is { } endpoint && endpoint.Ports.Any(port => port.Mode == PublishMode.Ingress))
            ClusterFormat.Require(manager, Formats.Networks, "ports published through the routing mesh (mode=ingress)",
                ErrorCodes.IngressUnavailable);
        if (spec.Template.Container.UsesFiles)
            ClusterFormat.Require(manager, Formats.Secrets, "services with secrets or configs");
    }

    private static void RequireOptions(ManagerContext manager, ServiceSpec spec)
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
        // Manifests had ReadWriteOncePod before the label existed, so they must keep deploying during an upgrade.
        var addsClaim = !ServiceOptions.SingleWriter.Of(spec).IsEmpty && !spec.Labels.ContainsKey(WorkloadLabels.Origin)
            && (stored is null || !ServiceOptions.SingleWriter.IsSet(stored));
        if (addsClaim)
            RequireNodes(state.Nodes.Values, AgentCapabilities.WriterClaims, "single-writer claims");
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
        var isUnchanged = wasEnabled && option.TextIn(stored!) == option.TextIn(spec);
        if (isUnchanged && (needsAgents || isHttp))
            return;
        var subject = $"services with label {option.Label}";
        ClusterFormat.Require(manager, Math.Max(isHttp ? Formats.Gateway : 0, option.RequiredFormat), subject);
        // Nodes are checked only for a new option, so that an older node that joined later blocks no update.
        if (!needsAgents || wasEnabled)
            return;
        var nodes = RouteOptions.All.Contains(option) // only the gateway's nodes apply route options
            ? state.Nodes.Values.Where(node => GatewayPorts.PlacementOf(state).Includes(node))
            : state.Nodes.Values;
        RequireNodes(nodes, capability, subject);
    }

    /// <param name="feature">the feature's name in the plural, such as <c>shared networks</c></param>
    public static void RequireNodes(IEnumerable<Node> nodes, AgentCapabilities capability, string feature)
    {
        if (nodes.FirstOrDefault(node => node.IsOutdatedFor(capability)) is { } older)
            throw UpgradeRequired(feature, $"node {older.Description.Hostname}");
    }

    public static ApiException UpgradeRequired(string feature, string host) => ApiException.Unavailable(
        $"{feature} are not available yet: {host} runs an older version of swarmnet; upgrade it",
        ErrorCodes.UpgradeRequired);
}
