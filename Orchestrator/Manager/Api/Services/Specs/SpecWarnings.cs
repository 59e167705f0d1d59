using System.Net;
using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Scheduling.Explaining;
using Orchestrator.Core.Options;
using Orchestrator.Core.Scheduling;
using Orchestrator.Manager.Api.Autoscaling;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Warns about settings that are stored but do not work as the user would expect.</summary>
internal static class SpecWarnings
{
    private static readonly IPNetwork DefaultBridge = IPNetwork.Parse("172.17.0.0/16");

    /// <param name="state">before the spec is stored</param>
    /// <returns>null if every setting takes effect</returns>
    public static IReadOnlyList<string>? Of(ServiceSpec spec, StateSnapshot state)
    {
        List<string> warnings = [];
        AddOptionWarnings(spec, warnings);
        AddTemplateWarnings(spec, warnings);
        if (AutoscaleOptions.Policy.IsSet(spec) || FeatureIndex.Autoscaled(state).Any())
            warnings.AddRange(AutoscaleRequests.Warnings(spec, state).Concat(ActivationSupport.Warnings(spec, state)));
        warnings.AddRange(VolumeWarnings.Of(spec, state));
        warnings.AddRange(ExposureWarnings.Of(spec, state));
        warnings.AddRange(OfHostAccess(spec, state));
        if (GatewayOptions.AllowedClients.IsSet(spec) || RouteOptions.Overrides.IsSet(spec))
            warnings.AddRange(OfAllowedClients(spec));
        return warnings.Count == 0 ? null : warnings;
    }

    /// <summary>Announces a default whose effect the service would otherwise show only much later.</summary>
    /// <param name="spec">as it was stored</param>
    public static IEnumerable<string> OfNew(ServiceSpec spec)
    {
        var label = ServiceOptions.DockerSocket.Label;
        if (DockerSockets.UsesInspect(spec) && !DockerSockets.StatesInspect(spec))
            yield return $"the Docker socket of {spec.Name} is mounted read-only, so it refuses changes such as exec "
                + $"and restart: if the service needs them, set the label {label}=cluster, and else {label}=inspect";
    }

    private static void AddOptionWarnings(ServiceSpec spec, List<string> warnings)
    {
        if (HasEnvOrLabel(spec, "reschedule:", "com.docker.swarm.reschedule-policies"))
            warnings.Add(
                "the classic Swarm setting 'reschedule:' has no effect; tasks of a lost node are always replaced");
        if (ServiceOptions.BalanceBySource.Of(spec) && spec.Endpoint?.Mode == EndpointMode.DnsRoundRobin)
            warnings.Add($"{ServiceOptions.BalanceBySource.Label}=source has no effect; with endpoint mode dnsrr the "
                + "clients choose among the tasks themselves");
        if (CanaryOptions.HasAnalysis(spec) && CanaryOptions.Analysis.Of(spec) < HttpOptions.Timeout.Of(spec))
            warnings.Add($"{CanaryOptions.Analysis.Flag} is shorter than {HttpOptions.Timeout.Flag}, so a canary may "
                + "be promoted before its hanging requests fail: lengthen the analysis, or shorten the timeout");
    }

    private static void AddTemplateWarnings(ServiceSpec spec, List<string> warnings)
    {
        foreach (var mount in spec.Template.AllMounts())
            if (!mount.Target.StartsWith('/') && !ContainerValidator.HasTemplate(mount.Target))
                warnings.Add($"mount {mount.Target}: the engine will reject this mount, because the target is not an "
                    + "absolute path");
        foreach (var key in spec.Template.Placement?.Spread ?? [])
            if (NodeAttribute.FindPrefixed(key.Trim()) is null)
                warnings.Add($"placement preference '{key}' has no prefix, so it means a label of the engine; for a "
                    + $"label of the node, write node.labels.{key}");
        foreach (var podContainer in spec.Template.PodContainers())
            if (podContainer.Container.StopGracePeriod is not null)
                warnings.Add($"container {podContainer.Name}: the stop grace period has no effect; all containers stop "
                    + "within that of the main container");
        warnings.AddRange(ScratchValidator.Warnings(spec.Template));
        if (spec.Template.AllContainers().SelectMany(item => item.Command.Concat(item.Args)).Any(HasGoTemplate))
            warnings.Add("templates such as {{.Task.Slot}} are not expanded in a command: put the template into an "
                + "environment variable, and let a shell read that");
        warnings.AddRange(HealthCheckWarnings.Of(spec.Template));
    }

    /// <returns>empty if every setting takes effect at once</returns>
    public static string Of(NetworkSpec spec, StateSnapshot state)
    {
        List<string> warnings = [];
        var ignored = spec.Options.Keys.Where(option => option != NetworkSpec.Encryption).ToList();
        if (spec.Driver == NetworkSpec.Overlay && ignored.Count > 0)
            warnings.Add($"option {string.Join(", ", ignored)} is stored but has no effect, because the nodes choose "
                + "network IDs and MTUs themselves");
        var nodes = NoEncryption.Of(state);
        if (spec.IsEncrypted && !nodes.IsEmpty)
            warnings.Add(
                $"tasks on this network will wait, because {NoEncryption.Describe(nodes)}: {NoEncryption.Remedy}");
        return string.Join("; ", warnings);
    }

    private static IEnumerable<string> OfHostAccess(ServiceSpec spec, StateSnapshot state)
    {
        var capabilities = SecurityFilters.RequiredCapabilities(spec);
        var names = capabilities == AgentCapabilities.None ? "" : HostAccessSetting.Format(capabilities);
        if (names.Length == 0)
            yield break;
        var required = HostAccessSetting.Parse(names);
        var allowing = state.Nodes.Values.Where(node => node.Description.Capabilities.HasFlag(required)).ToList();
        if (!allowing.Exists(node => NodeEligibility.Allows(node, spec)))
            yield return $"the tasks of {spec.Name} will wait, because no {(allowing.Count > 0 ? "eligible " : "")}"
                + $"node allows {names}: start a node's daemon with {HostAccessSetting.Flag} {names}";
    }

    private static IEnumerable<string> OfAllowedClients(ServiceSpec spec) =>
        RouteOverrides.ValuesOf(spec.Labels, GatewayOptions.AllowedClients)
            .SelectMany(ranges => ranges).Distinct().Where(CoversBridge)
            .Select(range => $"{GatewayOptions.AllowedClients.Flag} {range} also admits the containers on Docker's "
                + $"default bridge ({DefaultBridge}), such as tasks without networks: list narrower ranges");

    private static bool HasGoTemplate(string text) =>
        text.Split("{{").Skip(1).Any(rest => rest.TrimStart().Split('.') is ["", "Task" or "Node" or "Service", _, ..]);

    private static bool CoversBridge(string text)
    {
        var range = IPNetwork.Parse(text);
        return range.PrefixLength > 0 && range.Contains(DefaultBridge.BaseAddress);
    }

    private static bool HasEnvOrLabel(ServiceSpec spec, string envPrefix, string label) =>
        spec.Labels.ContainsKey(label) || spec.Template.Container.Labels.ContainsKey(label)
        || spec.Template.Container.Env.Any(text => text.StartsWith(envPrefix, StringComparison.Ordinal));
}
