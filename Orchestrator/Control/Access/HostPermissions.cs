using System.Collections.Frozen;
using System.Globalization;
using Orchestrator.Core.Access;

namespace Orchestrator.Control.Access;

/// <summary>A permission for host access that a setting of a spec requires.</summary>
/// <param name="Kind">one of <see cref="PermissionCatalog.HostKinds"/></param>
/// <param name="Setting">a noun phrase for the denial; it contains no option values, which may be passwords</param>
public sealed record HostPermission(string Kind, string Setting)
{
    public Permission Permission => new(Verb.Use, Kind);
}

/// <summary>Lists the permissions for host access that a spec requires, as Pod Security admission does. An unknown
/// driver or option is assumed to give such access.</summary>
public static class HostPermissions
{
    public const string Mount = "host-mount";
    public const string Namespace = "host-namespace";
    public const string ProcessRuntime = "process-runtime";

    private const string MetadataKind = "cloud-metadata";
    private const string PrivilegedKind = "privileged";
    private const string CapabilityKind = "capability";
    private const string DeviceKind = "device";
    private const string HostPortKind = "host-port";
    private const uint LastSystemPort = 1023;
    private const uint Http = 80;
    private const uint Https = 443;

    /// <summary>Every container has these, so adding them back after dropping all gains nothing.</summary>
    private static readonly FrozenSet<string> DefaultCapabilities = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD",
        "NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT");

    /// <summary>The names under which gVisor and Kata Containers register. They only confine a container.</summary>
    private static readonly FrozenSet<string> Sandboxes = FrozenSet.Create(
        StringComparer.Ordinal, "runsc", "gvisor", "kata", "kata-runtime", "kata-qemu", "kata-clh", "kata-fc");

    private static readonly FrozenSet<string> LocalLogOptions = FrozenSet.Create(
        StringComparer.Ordinal, "compress", "env", "env-regex", "labels", "labels-regex", "max-buffer-size", "max-file",
        "max-size", "mode", "tag");

    /// <summary>The kernel keeps these for each network, IPC or UTS namespace.</summary>
    private static readonly string[] NamespacedSysctls =
        ["net.", "fs.mqueue.", "kernel.shm", "kernel.msg", "kernel.sem", "kernel.domainname"];

    /// <summary>Docker's plain API, and swarmnet's listeners, including metrics (9323) and webhooks (9324).</summary>
    private static readonly uint[] DaemonPorts =
        [2375, Defaults.ApiPort, Defaults.ClusterPort, Defaults.WebUiPort, 9323, 9324];

    /// <param name="apiPort">of this manager's TLS listener, if it has one</param>
    public static IEnumerable<HostPermission> Of(ServiceSpec spec, StateSnapshot state, int? apiPort) =>
    [
        .. OfContainer(spec),
        .. spec.Template.PodContainers().SelectMany(container => OfContainer(spec.ViewOf(container))
            .Select(need => need with { Setting = $"{need.Setting} in container {container.Name}" })),
        .. spec.Template.Networks.Select(attachment => OfAttachment(attachment, state)).OfType<HostPermission>(),
        .. OfLogs(spec.Template.LogDriver),
        .. OfReservations(spec.Template.Resources?.Reservations, state),
        .. OfPorts(spec.Endpoint?.Ports ?? [], state, apiPort),
        .. OfDomains(spec, state, apiPort),
        .. OfRuntimes(spec, state),
        .. OfMetadata(spec),
    ];

    /// <summary>A runtime may add devices, as NVIDIA's does, or leave the sandbox that is a node's default.</summary>
    public static IEnumerable<HostPermission> OfRuntimes(ServiceSpec spec, StateSnapshot state) =>
        from name in ContainerRuntimes.Of(spec)
        let nodes = state.Nodes.Values.Where(node => node.HasRuntime(name)).ToList()
        where !Sandboxes.Contains(name) && (nodes.Count == 0 || !nodes.TrueForAll(node => node.HasDefaultRuntime(name)))
        select new HostPermission(PrivilegedKind, $"the runtime {name}");

    /// <summary>Other drivers attach to the host's interfaces, and their options configure them.</summary>
    public static HostPermission? Of(NetworkSpec network) => network.Driver == NetworkSpec.Overlay
        ? null
        : new(Namespace, $"the node-local network {network.Name} (driver {network.Driver})");

    private static IEnumerable<HostPermission> OfMetadata(ServiceSpec spec) =>
        MetadataAccess.NeedsPermission(spec) ? [new(MetadataKind, "access to a cloud's metadata service")] : [];

    private static IEnumerable<HostPermission> OfContainer(ServiceSpec spec) =>
    [
        .. spec.Template.Container.Mounts.Select(OfMount).OfType<HostPermission>(),
        .. OfKernelSettings(spec.Template.Container),
        .. OfProfiles(spec.Template.Container.Profiles),
        .. OfOptions(spec),
    ];

    private static HostPermission? OfMount(Mount mount) => mount switch
    {
        _ when mount.IsScratch() => null,
        { Type: MountType.Bind, Source: "/var/run/docker.sock" or "/run/docker.sock" } =>
            new("docker-socket", $"the Docker socket at {mount.Target}"),
        { Type: MountType.Bind } => new(Mount, $"a bind mount of {mount.Source}"),
        { Volume.Driver.Name: not (null or "" or "local") and var driver } =>
            new(Mount, $"the volume driver {driver} at {mount.Target}"),
        { Volume.Driver.Options.IsEmpty: false } => new(Mount, $"volume driver options at {mount.Target}"),
        _ => null,
    };

    private static IEnumerable<HostPermission> OfKernelSettings(ContainerSpec container)
    {
        foreach (var name in container.CapabilityAdd)
            if (!DefaultCapabilities.Contains(
                name.StartsWith("CAP_", StringComparison.OrdinalIgnoreCase) ? name["CAP_".Length..] : name))
                yield return new(CapabilityKind, $"the added capability {name}");
        if (container.OomScoreAdj < 0)
            yield return new(CapabilityKind, "a negative OomScoreAdj");
        foreach (var limit in container.Ulimits)
            if (limit.Hard != 0 && limit.Name.ToUpperInvariant() is "RTPRIO" or "NICE")
                yield return new(CapabilityKind, $"the ulimit {limit.Name}");
        foreach (var name in container.Sysctls.Keys.Where(name => !IsNamespaced(name)))
            yield return new(PrivilegedKind, $"the sysctl {name}");
    }

    private static bool IsNamespaced(string sysctl) =>
        NamespacedSysctls.Any(prefix => sysctl.StartsWith(prefix, StringComparison.Ordinal))
        && sysctl.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    private static IEnumerable<HostPermission> OfProfiles(SecurityProfiles? profiles)
    {
        if (profiles?.Seccomp is SeccompMode.Unconfined)
            yield return new(PrivilegedKind, "seccomp=unconfined");
        if (profiles?.Seccomp is SeccompMode.Custom)
            yield return new(PrivilegedKind, "a custom seccomp profile");
        if (profiles?.AppArmor is AppArmorMode.Disabled)
            yield return new(PrivilegedKind, "apparmor=unconfined");
        if (profiles?.SeLinux is not null)
            yield return new(PrivilegedKind, "SELinux options");
    }

    private static IEnumerable<HostPermission> OfOptions(ServiceSpec spec)
    {
        if (ServiceOptions.Privileged.Of(spec))
            yield return new(PrivilegedKind, "privileged containers");
        if (ServiceOptions.AppArmorProfile.Of(spec) is { Length: > 0 } profile)
            yield return new(PrivilegedKind, $"the AppArmor profile {profile}");
        if (ServiceOptions.HostPid.Of(spec))
            yield return new(Namespace, "the host's PID namespace");
        foreach (var device in ServiceOptions.Devices.Of(spec))
            yield return new(DeviceKind, $"the device {device.Source}");
    }

    private static HostPermission? OfAttachment(NetworkAttachment attachment, StateSnapshot state)
    {
        if (attachment.Network is NodeNetworks.Host or NodeNetworks.Bridge)
            return new(Namespace, $"the network {attachment.Network}");
        if (!attachment.DriverOptions.IsEmpty)
            return new(Namespace, "network driver options");
        return state.Network(new NetworkId(attachment.Network)) is { } network ? Of(network.Spec) : null;
    }

    /// <summary>The engine runs a log driver as root, with the host's network, sockets and credentials.</summary>
    private static IEnumerable<HostPermission> OfLogs(DriverConfig? driver)
    {
        if (driver is { Name: not ("" or "json-file" or "local" or "none") })
            yield return new(Namespace, $"the log driver {driver.Name}");
        else if (driver?.Options.Keys.FirstOrDefault(option => !LocalLogOptions.Contains(option)) is { } option)
            yield return new(Namespace, $"the log option {option}");
    }

    /// <summary>A generic resource that no node offers counts too: a later node may offer it as devices.</summary>
    private static IEnumerable<HostPermission> OfReservations(NodeResources? reserved, StateSnapshot state)
    {
        foreach (var requested in (reserved?.Generic ?? []).Where(resource => resource.Count != 0))
        {
            var offers = state.Nodes.Values.SelectMany(node => node.Description.Resources.Generic)
                .Where(offered => offered.Kind == requested.Kind).ToList();
            if (offers.Count == 0)
                yield return new(DeviceKind, $"the generic resource {requested.Kind}, which no node offers yet");
            else if (offers.Exists(offered => DevicePath.IsValid(offered.Unit)))
                yield return new(DeviceKind, $"the devices of the generic resource {requested.Kind}");
        }
    }

    private static IEnumerable<HostPermission> OfPorts(
        ImmutableArray<PortConfig> ports, StateSnapshot state, int? apiPort)
    {
        if (ports.All(port => port.Published == 0))
            return [];
        uint[] reserved = [.. ClusterPorts(state), (uint)(apiPort ?? 0)];
        return ports.Select(port => OfPort(port, reserved)).OfType<HostPermission>();
    }

    /// <summary>A domain makes the gateway (ingress proxy) take two host ports, and obtain its certificate.</summary>
    private static IEnumerable<HostPermission> OfDomains(ServiceSpec spec, StateSnapshot state, int? apiPort)
    {
        if (!GatewayOptions.Domains.IsSet(spec))
            yield break;
        var gateway = GatewayPorts.PlacementOf(state);
        var port = ClusterPorts(state).Append((uint)(apiPort ?? 0))
            .FirstOrDefault(number => gateway.Uses(PortProtocol.Tcp, number));
        if (port > 0)
            yield return new(HostPortKind, $"a domain, which takes port {port} from the cluster's own listener");
        foreach (var address in state.Access?.Addresses ?? [])
        {
            var host = DomainName.Parse(address.Split(':')[0]);
            if (host is not null && GatewayOptions.RoutesOf(spec).Any(route => DomainName.Covers(route.Host, host)))
                yield return new(HostPortKind, $"a domain that matches the API's address {host}");
        }
    }

    private static HostPermission? OfPort(PortConfig port, uint[] reserved)
    {
        var (first, last) = (port.Published, Math.Max(port.Published, port.PublishedEnd));
        if (first == 0)
            return null;
        var isWeb = first == last && first is Http or Https;
        return (first <= LastSystemPort && !isWeb) || reserved.Any(taken => taken >= first && taken <= last)
            ? new(HostPortKind, first == last ? $"the published port {first}" : $"the published ports {first}-{last}")
            : null;
    }

    public static IEnumerable<uint> ClusterPorts(StateSnapshot state) =>
    [
        .. DaemonPorts,
        .. state.Access is { TlsPort: > 0 and var tlsPort } ? [(uint)tlsPort] : (uint[])[],
        (uint)(state.Cluster?.Spec.DataPort ?? Defaults.DataPort),
        (uint)(state.Cluster?.Spec.DataPort ?? Defaults.DataPort) + 1, // VXLAN inside WireGuard
        .. state.Nodes.Values.Where(node => node.ManagerAddress.Length > 0).Select(node => PortOf(node.ManagerAddress)),
        // The API may be behind a load balancer's port 443, which is not a port of the nodes.
        .. (state.Access?.Addresses ?? []).Select(PortOf).Where(number => number != Https),
    ];

    private static uint PortOf(string address) => uint.TryParse(
        address.AsSpan(address.LastIndexOf(':') + 1), CultureInfo.InvariantCulture, out var port) ? port : 0;
}
