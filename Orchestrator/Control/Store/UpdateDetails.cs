using System.Globalization;
using Orchestrator.Core.Serialization;
using Attributes = System.Collections.Immutable.ImmutableSortedDictionary<string, string>;

namespace Orchestrator.Control.Store;

/// <summary>The attributes that say what an update changed. Every version must derive the same ones.</summary>
/// <remarks>Events reach webhooks, and roles that may read nothing else. The attribute <c>changed</c> therefore has the
/// names of settings, but never their values or the names of variables. An update without attributes has changed only
/// bookkeeping, such as a node's list of images, and has no event.</remarks>
internal static class UpdateDetails
{
    private const string OptionPrefix = "swarmnet.";

    public static Attributes Of(IStoreObject old, IStoreObject next) => next switch
    {
        Service service => OfKind((Service)old, service),
        Node node => OfKind((Node)old, node),
        SwarmNetwork network => OfKind((SwarmNetwork)old, network),
        SecretOrConfig file => OfKind((SecretOrConfig)old, file),
        ServiceNameRecord name => OfKind((ServiceNameRecord)old, name),
        PluginRecord plugin => OfKind((PluginRecord)old, plugin),
        _ => Changed("settings"),
    };

    private static Attributes OfKind(Service old, Service next)
    {
        var attributes = Changed(
        [
            .. Canonical.Same(old.Spec, next.Spec) ? [] : SettingsOf(old.Spec, next.Spec),
            When("registry-auth", old.RegistryAuth != next.RegistryAuth),
            When("addresses", Differ(old.VirtualAddresses, next.VirtualAddresses)
                || Differ(old.PrimaryAddresses, next.PrimaryAddresses)),
            When("ports", Differ(old.IngressPorts, next.IngressPorts)),
            When("routes", !old.PendingRoutes.SequenceEqual(next.PendingRoutes)
                || Differ(old.FormerRoutes, next.FormerRoutes)),
        ]);
        if (old.Revision != next.Revision)
            attributes = attributes.Add("revision", Text(next.Revision));
        if (next.UpdateStatus?.Message is { Length: > 0 } message && message != old.UpdateStatus?.Message)
            attributes = attributes.Add("message", EventRules.Truncate(message));
        var earlier = old.Job?.Runs ?? [];
        return next.Job?.Runs.LastOrDefault(run => !earlier.Any(
                known => known.Number == run.Number && known.Outcome == run.Outcome)) is { } changed
            ? attributes.Add("run", Text(changed.Number)).Add("runstate", changed.Outcome.ToString().ToLowerInvariant())
            : attributes;
    }

    private static Attributes OfKind(Node old, Node next)
    {
        var (was, host) = (old.Description, next.Description);
        var attributes = Changed(
            When("name", old.Spec.Name != next.Spec.Name || was.Hostname != host.Hostname),
            When("labels", Differ(old.Spec.Labels, next.Spec.Labels)),
            When("engine-labels", Differ(was.EngineLabels, host.EngineLabels)),
            When("address", old.Status.Address != next.Status.Address || old.ManagerAddress != next.ManagerAddress),
            When("resources", Differ(was.Resources, host.Resources) || Differ(was.Reserved, host.Reserved)),
            When("plugins", !was.Plugins.SequenceEqual(host.Plugins)),
            When("capabilities", was.Capabilities != host.Capabilities),
            When("networking", Differ(WithoutTraffic(was.Networking), WithoutTraffic(host.Networking))),
            When("certificate", Differ(old.Tls, next.Tls)),
            When("clone", old.CloneAddress != next.CloneAddress));
        if (next.Status.Message.Length > 0 && next.Status.Message != old.Status.Message)
            attributes = attributes.Add("message", EventRules.Truncate(next.Status.Message));
        return attributes.AddChange("version", was.DaemonVersion, host.DaemonVersion)
            .AddChange("engineversion", was.EngineVersion, host.EngineVersion)
            .AddChange("engine", EngineOf(was), EngineOf(host))
            .AddChange("diskfull", Text(old.IsDiskFull), Text(next.IsDiskFull));

        static string EngineOf(NodeDescription node) => node.RuntimeError.Length == 0 ? "available" : "unavailable";

        // The host's routes change with every local network, and failing requests have events of their own.
        static NodeNetworking? WithoutTraffic(NodeNetworking? networking) =>
            networking is null ? null : networking with { Routes = [], FailingRoutes = [], ErringServices = [] };
    }

    private static Attributes OfKind(SwarmNetwork old, SwarmNetwork next) => Changed(
        When("labels", Differ(old.Spec.Labels, next.Spec.Labels)),
        When("settings", Differ(old.Spec with { Labels = next.Spec.Labels }, next.Spec)),
        When("subnets", old.Subnet != next.Subnet || old.Subnet6 != next.Subnet6
            || !old.ExtraSubnets.SequenceEqual(next.ExtraSubnets)),
        When("sharing", !old.SharedWith.SequenceEqual(next.SharedWith)));

    private static Attributes OfKind(SecretOrConfig old, SecretOrConfig next) =>
        Changed(When("labels", Differ(old.Labels, next.Labels)))
            .AddChange("replaced", Text(old.IsReplaced), Text(next.IsReplaced));

    private static Attributes OfKind(ServiceNameRecord old, ServiceNameRecord next) => Changed(
        When("labels", Differ(old.Spec.Labels, next.Spec.Labels)),
        When("services", !old.Spec.Services.SequenceEqual(next.Spec.Services)),
        When("ports", Differ(old.Spec.Ports, next.Spec.Ports)),
        When("settings", Differ(
            old.Spec with { Labels = next.Spec.Labels, Services = next.Spec.Services, Ports = next.Spec.Ports },
            next.Spec)),
        When("address", Differ(old.Address, next.Address)));

    private static Attributes OfKind(PluginRecord old, PluginRecord next) => Changed(
        When("settings", Differ(old.Settings, next.Settings)),
        When("extension-points", old.Points != next.Points),
        When("call-timeout", old.Timeout != next.Timeout),
        When("failure-policy", old.FailsOpen != next.FailsOpen));

    /// <summary>The image and the replicas have attributes of their own.</summary>
    private static IEnumerable<string?> SettingsOf(ServiceSpec old, ServiceSpec next)
    {
        var (was, task) = (old.Template, next.Template);
        return
        [
            When("name", old.Name != next.Name),
            .. ChangedKeys(old.Labels, next.Labels)
                .Select(key => key.StartsWith(OptionPrefix, StringComparison.Ordinal) ? key : "labels"),
            When("mode", Differ(old.Mode with { Replicas = next.Mode.Replicas }, next.Mode)),
            When("update-config", Differ(old.Update, next.Update)),
            When("rollback-config", Differ(old.Rollback, next.Rollback)),
            When("ports", Differ(old.Endpoint?.Ports ?? [], next.Endpoint?.Ports ?? [])),
            When("endpoint-mode", (old.Endpoint?.Mode ?? default) != (next.Endpoint?.Mode ?? default)),
            .. SettingsOf(was.Container, task.Container),
            When("resources", Differ(was.Resources?.Limits ?? new(), task.Resources?.Limits ?? new())
                || Differ(was.Resources?.Reservations ?? new(), task.Resources?.Reservations ?? new())),
            When("restart-policy", Differ(was.Restart ?? new(), task.Restart ?? new())),
            When("placement", Differ(was.Placement ?? new(), task.Placement ?? new())),
            When("log-driver", Differ(was.LogDriver ?? new(), task.LogDriver ?? new())),
            When("networks", Differ(was.Networks, task.Networks)),
            When("pod", Differ(was.Pod, task.Pod)),
            When("force", was.ForceUpdate != task.ForceUpdate),
        ];
    }

    private static IEnumerable<string?> SettingsOf(ContainerSpec old, ContainerSpec next) =>
    [
        When("command", !old.Command.SequenceEqual(next.Command) || !old.Args.SequenceEqual(next.Args)),
        When("env", !old.Env.Order(StringComparer.Ordinal).SequenceEqual(next.Env.Order(StringComparer.Ordinal))),
        When("secrets", Differ(old.Secrets, next.Secrets)),
        When("configs", Differ(old.Configs, next.Configs)),
        When("mounts", Differ(old.Mounts, next.Mounts)),
        When("healthcheck", Differ(old.Health ?? new(), next.Health ?? new())),
        When("container-labels", Differ(old.Labels, next.Labels)),
        When("user", old.User != next.User),
        When("dns", Differ(old.Dns ?? new(), next.Dns ?? new())),
        When("container", Differ(OtherSettingsOf(old), OtherSettingsOf(next))),
    ];

    private static ContainerSpec OtherSettingsOf(ContainerSpec container) => container with
    {
        Image = "", Command = [], Args = [], Env = [], Secrets = [], Configs = [], Mounts = [], Health = null,
        Labels = StringMap.Empty, User = "", Dns = null,
    };

    private static Attributes Changed(params IEnumerable<string?> names) =>
        string.Join(',', names.OfType<string>().Distinct().Order(StringComparer.Ordinal)) is { Length: > 0 } list
            ? StringMap.Empty.Add("changed", EventRules.Truncate(list))
            : StringMap.Empty;

    private static string? When(string name, bool hasChanged) => hasChanged ? name : null;

    private static IEnumerable<string> ChangedKeys(Attributes old, Attributes next) =>
        old.Keys.Union(next.Keys).Where(key => old.GetValueOrDefault(key) != next.GetValueOrDefault(key));

    private static bool Differ(Attributes old, Attributes next) => ChangedKeys(old, next).Any();

    private static bool Differ<T>(T? old, T? next) where T : class =>
        old is null || next is null ? !ReferenceEquals(old, next) : !Canonical.Same(old, next);

    private static bool Differ<T>(ImmutableArray<T> old, ImmutableArray<T> next) where T : class =>
        old.Length != next.Length || old.Zip(next, Differ).Contains(true);

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);

    private static string Text(bool value) => value ? "true" : "false";
}
