using Orchestrator.Core.Names;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Maps a task to a create request. Pure. Empty and 0 select the image's or the engine's default.</summary>
internal static class ContainerMapper
{
    private static readonly Version MinApiForSeveralNetworks = new(1, 44);

    private const string ResolverPath = "/etc/resolv.conf";
    private const string ReversePathFilter = "net.ipv4.conf.all.rp_filter";

    /// <exception cref="RuntimeException">Rejected: the engine is too old for what the task needs</exception>
    public static Engine.CreateContainerParameters Map(RuntimeTask task, Version api)
    {
        var spec = task.Container;
        var body = new Engine.CreateContainerParameters
        {
            Name = task.Name,
            Image = spec.Image,
            Hostname = spec.Hostname,
            User = spec.User,
            WorkingDir = spec.Dir,
            Entrypoint = OrNull(spec.Command),
            Cmd = OrNull(spec.Args),
            Env = OrNull(spec.Env),
            Labels = ContainerLabels.For(task).ToDictionary(),
            Tty = spec.Tty,
            OpenStdin = spec.OpenStdin,
            StopSignal = spec.StopSignal,
            StopTimeout = spec.StopGracePeriod is { } grace ? TimeSpan.FromSeconds(WholeSeconds(grace)) : null,
            Healthcheck = spec.Health is { } health ? Map(health) : null,
            ExposedPorts = ExposedPorts([.. task.HostPorts, .. SharesNetwork(task) ? [] : task.NetworkPorts]),
            HostConfig = MapHostConfig(task, api),
        };
        TaskDomain.AddTo(body, task);
        return EngineSecurity.AddTo(body, task);
    }

    /// <summary>Adds to the request as many of the networks as this engine accepts at creation.</summary>
    /// <param name="names">the networks' names in the engine</param>
    /// <returns>the networks that this engine can connect only after the container is created</returns>
    public static Dictionary<string, Engine.EndpointSettings> AddNetworks(
        Engine.CreateContainerParameters body, ImmutableArray<RuntimeNetwork> networks, ImmutableArray<string> names,
        Version api)
    {
        var first = Endpoint(networks[0]);
        var others = names.Zip(networks).Skip(1).ToDictionary(pair => pair.First, pair => Endpoint(pair.Second));
        var endpoints = new Dictionary<string, Engine.EndpointSettings> { [names[0]] = first };
        body.HostConfig!.NetworkMode = names[0];
        body.NetworkingConfig = new Engine.NetworkingConfig { EndpointsConfig = endpoints };
        if (others.Count == 0)
            return others;
        first.GwPriority = 1;
        if (api < MinApiForSeveralNetworks)
        {
            body.Labels![LabelNames.PendingNetworks] = NetworkConnector.Write(others);
            return others;
        }
        foreach (var (name, endpoint) in others)
            endpoints[name] = endpoint;
        return [];
    }

    private static Engine.EndpointSettings Endpoint(RuntimeNetwork network)
    {
        var options = network.DriverOptions;
        if (network.Attachment.Length > 0)
            options = options.SetItem(LabelNames.AttachOption, network.Attachment);
        return new Engine.EndpointSettings
        {
            // No engine aliases on swarmnet's own networks: the engine's DNS would return only this host's tasks.
            Aliases = OrNull(network.IsOverlay ? [] : network.Aliases),
            DriverOpts = options,
        };
    }

    public static void AddShared(Engine.HostConfig host, IReadOnlyList<SharedContainer> sources)
    {
        foreach (var (dependency, container, mounts) in sources)
        {
            if (dependency.Network)
                host.NetworkMode = $"container:{container}";
            if (!dependency.Volumes)
                continue;
            // VolumesFrom would include resolv.conf and hosts, which fit only the source container's network.
            if (dependency.Network || !mounts.Any(IsDnsFile))
                host.VolumesFrom = [.. host.VolumesFrom ?? [], $"{container}:{(dependency.ReadOnly ? "ro" : "rw")}"];
            else
                host.Binds = [.. host.Binds ?? [], .. BindsWithoutDnsFiles(mounts, dependency.ReadOnly)];
        }
    }

    private static IEnumerable<string> BindsWithoutDnsFiles(IList<Engine.MountPoint> mounts, bool readOnly) =>
        from mount in mounts
        where !IsDnsFile(mount) && mount.Destination != ServiceAccountFolder.MountPoint
            && mount.Type is "bind" or "volume"
        let source = mount.Type == "volume" ? mount.Name : mount.Source
        select $"{source}:{mount.Destination}:{(readOnly || !mount.RW ? "ro" : "rw")}";

    private static bool IsDnsFile(Engine.MountPoint mount) =>
        mount.Destination is ResolverPath or TaskHostsFile.Target;

    /// <summary>Whether the task uses another container's networks, ports and name servers.</summary>
    public static bool SharesNetwork(RuntimeTask task) => task.Shared.Any(source => source.Dependency.Network);

    /// <summary>The engine takes the grace period in whole seconds. Rounding up never shortens it.</summary>
    public static int WholeSeconds(TimeSpan grace) =>
        (int)Math.Clamp(Math.Ceiling(grace.TotalSeconds), 0, int.MaxValue);

    private static Engine.HostConfig MapHostConfig(RuntimeTask task, Version api)
    {
        var spec = task.Container;
        var dns = task.ResolverFile.Length == 0 ? spec.Dns : GatewayDns(task);
        return new Engine.HostConfig
        {
            Memory = task.Limits.MemoryBytes,
            MemorySwap = task.Tuning.MemoryAndSwapBytes,
            MemoryReservation = task.Tuning.SoftMemoryBytes,
            CPUShares = task.Tuning.CpuShares,
            NanoCPUs = task.Limits.NanoCpus,
            PidsLimit = task.Limits.Pids == 0 ? null : task.Limits.Pids,
            OomScoreAdj = spec.OomScoreAdj,
            Init = spec.Init,
            ReadonlyRootfs = spec.ReadOnly,
            CapAdd = OrNull(spec.CapabilityAdd),
            CapDrop = OrNull(spec.CapabilityDrop),
            GroupAdd = OrNull(spec.Groups),
            NetworkMode = task.NodeNetwork,
            Binds = OrNull(
            [
                .. DnsFileBinds(task), .. TaskFileMounts.Binds(task.Files), .. TaskFileMounts.Binds(task.Uploaded),
                .. spec.Mounts.Select(mount => EngineMountMapper.AsBind(mount, api)).OfType<string>(),
            ]),
            DNS = OrNull(dns?.Nameservers ?? []),
            DNSSearch = OrNull(dns?.Search ?? []),
            DNSOptions = OrNull(dns?.Options ?? []),
            ExtraHosts = OrNull([.. spec.Hosts.SelectMany(HostEntries)]),
            Sysctls = Sysctls(task),
            Ulimits = [.. spec.Ulimits.Select(Map)],
            Mounts =
            [
                .. spec.Mounts.Where(mount => mount.Tmpfs?.Flags is null)
                    .Where(mount => EngineMountMapper.AsBind(mount, api) is null)
                    .Select(mount => EngineMountMapper.Map(mount, api)),
                .. TaskFileMounts.Mounts(task.Files), .. TaskFileMounts.Mounts(task.Uploaded),
            ],
            Tmpfs = TmpfsWithFlags(spec),
            Devices = [.. task.Devices.Select(Map)],
            PortBindings = PortBindings(task.HostPorts),
            LogConfig = Map(task.LogDriver),
        };
    }

    private static Dictionary<string, string>? TmpfsWithFlags(ContainerSpec spec)
    {
        var mounts = spec.Mounts.Where(mount => mount.Tmpfs?.Flags is not null)
            .ToDictionary(mount => mount.Target, mount => EngineMountMapper.AsTmpfs(mount)!);
        return mounts.Count > 0 ? mounts : null;
    }

    /// <summary>
    /// Selects the loose reverse path filter. A network namespace inherits the host's strict mode, which drops
    /// published-port and hairpin traffic unless it arrives on the interface with the default route.
    /// </summary>
    private static ImmutableSortedDictionary<string, string> Sysctls(RuntimeTask task) =>
        task.Networks.Length < 2 || SharesNetwork(task) || task.Container.Sysctls.ContainsKey(ReversePathFilter)
            ? task.Container.Sysctls
            : task.Container.Sysctls.Add(ReversePathFilter, "2");

    /// <summary>
    /// Points the engine's embedded resolver at the network's gateway. Every engine version queries an explicitly set
    /// server from inside the container. Setting an option keeps the host's options from being inherited: with
    /// <c>ndots</c>, the engine would not forward names without a dot.
    /// </summary>
    private static DnsConfig? GatewayDns(RuntimeTask task) => SharesNetwork(task) ? null : new DnsConfig
    {
        Nameservers = [.. task.AttachmentValues("gw").Take(1)],
        Options = ["edns0"],
    };

    /// <summary>Mounts resolv.conf to bypass the engine's DNS, unless the user does. Like the engine's own files, these
    /// are writable, which VPN clients need. <c>z</c> is for SELinux.</summary>
    private static IEnumerable<string> DnsFileBinds(RuntimeTask task)
    {
        var options = task.Container.ReadOnly ? "ro,z" : "rw,z";
        if (task.ResolverFile.Length > 0 && !task.Container.Mounts.Any(mount => mount.Target == ResolverPath))
            yield return $"{task.ResolverFile}:{ResolverPath}:{options}";
        if (TaskHostsFile.IsNeeded(task))
            yield return $"{TaskHostsFile.PathOf(task)}:{TaskHostsFile.Target}:{options}";
    }

    private static Engine.DeviceMapping Map(string path) =>
        new() { PathOnHost = path, PathInContainer = path, CgroupPermissions = "rwm" };

    private static Engine.HealthcheckConfig Map(HealthCheck health) => new()
    {
        Test = OrNull(health.Test),
        Interval = health.Interval,
        Timeout = health.Timeout,
        StartPeriod = health.StartPeriod,
        StartInterval = health.StartInterval,
        Retries = health.Retries,
    };

    private static Engine.Ulimit Map(Ulimit limit) =>
        new() { Name = limit.Name, Soft = limit.Soft, Hard = limit.Hard };

    private static Engine.LogConfig Map(DriverConfig? driver) =>
        new() { Type = driver?.Name ?? "", Config = driver?.Options ?? StringMap.Empty };

    /// <summary>From a line of a hosts file (<c>ip name alias…</c>) to <c>name:ip</c>, once for each name.</summary>
    private static IEnumerable<string> HostEntries(string line)
    {
        var fields = line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        return fields.Skip(1).Select(name => $"{name}:{fields[0]}");
    }

    private static Dictionary<string, Engine.EmptyStruct> ExposedPorts(ImmutableArray<PortConfig> ports) =>
        ports.Select(PortKey).Distinct().ToDictionary(key => key, _ => new Engine.EmptyStruct());

    private static Dictionary<string, IList<Engine.PortBinding>> PortBindings(ImmutableArray<PortConfig> ports) =>
        ports.GroupBy(PortKey)
            .ToDictionary(group => group.Key, IList<Engine.PortBinding> (group) => [.. group.Select(Binding)]);

    private static Engine.PortBinding Binding(PortConfig port) =>
        new() { HostIP = port.HostIp, HostPort = port.Published == 0 ? "" : $"{port.Published}" };

    private static string PortKey(PortConfig port) => $"{port.Target}/{ProtocolName.Of(port.Protocol)}";

    /// <summary>An empty list would override the image's default, whereas null is omitted from the request.</summary>
    private static IList<string>? OrNull(ImmutableArray<string> items) => items.IsDefaultOrEmpty ? null : [.. items];
}
