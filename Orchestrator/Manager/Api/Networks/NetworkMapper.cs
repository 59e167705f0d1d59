using System.Globalization;
using System.Net;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Tasks;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Maps cluster networks to their two API forms: the engine's, and the one embedded in tasks.</summary>
internal static class NetworkMapper
{
    private const string DefaultIpam = "default";

    public static NetworkSpec FromDto(NetworkCreateDto dto)
    {
        RejectUnsupported(dto);
        return new NetworkSpec
        {
            Name = dto.Name ?? "",
            Labels = Wire.Strings(dto.Labels),
            Driver = string.IsNullOrEmpty(dto.Driver) ? NetworkSpec.Overlay : dto.Driver,
            Options = Wire.Strings(dto.Options),
            Internal = dto.Internal,
            Attachable = dto.Attachable,
            Ingress = dto.Ingress,
            Ipv6 = dto.EnableIpv6 ?? false,
            Pools = Wire.List(dto.Ipam?.Config, pool => new AddressPool
            {
                Subnet = pool.Subnet ?? "",
                Range = pool.IpRange ?? "",
                Gateway = pool.Gateway ?? "",
                Reserved = StringMap.Empty.AddRange(Wire.Strings(pool.AuxiliaryAddresses)
                    .Select(item => KeyValuePair.Create(item.Key, Normalize(item.Value)))),
            }),
            ConfigFrom = dto.ConfigFrom?.Network ?? "",
        };
    }

    /// <param name="reader">the stored name of the requesting namespace; null means the network's own</param>
    public static NetworkDto ToDto(SwarmNetwork network, string? reader)
    {
        var dto = ToDto(network);
        if (reader is null || reader == network.Namespace)
            dto.SharedWith = Wire.ListOrNull(network.SharedWith, Namespaces.FromStored);
        else // with the stack's label, removing a stack of that name would try to remove the network
            (dto.SharedBy, dto.Labels) =
                (Namespaces.FromStored(network.Namespace), network.Spec.Labels.Remove(StackLabels.Namespace));
        return dto;
    }

    private static NetworkDto ToDto(SwarmNetwork network) => new()
    {
        Name = network.Spec.Name,
        Id = network.Id.Value,
        Created = network.Meta.CreatedAt,
        Scope = PredefinedNetworks.SwarmScope,
        Driver = network.Spec.Driver,
        EnableIpv4 = true,
        EnableIpv6 = network.Spec.Ipv6,
        Ipam = new()
        {
            Driver = DefaultIpam,
            Config = [.. Pools(network).Select(pool => new IpamPoolDto
            {
                Subnet = pool.Subnet,
                IpRange = Wire.OrNull(pool.Range),
                Gateway = Wire.OrNull(pool.Gateway),
                AuxiliaryAddresses = Wire.OrNull(pool.Reserved),
            })],
        },
        Internal = network.Spec.Internal,
        Attachable = network.Spec.Attachable,
        Ingress = network.Spec.Ingress,
        ConfigFrom = new() { Network = network.Spec.ConfigFrom },
        Options = network.Spec.Options,
        Labels = network.Spec.Labels,
    };

    /// <param name="localNode">the node whose containers are listed</param>
    /// <param name="verbose">includes the services and tasks of all nodes</param>
    public static NetworkDto ToDto(StateSnapshot state, SwarmNetwork network, NodeId? localNode, bool verbose)
    {
        var users = NetworkUsers.Of(state, network.Id);
        var dto = ToDto(network, state.Scope);
        dto.Containers = Containers(state, network, users, localNode);
        dto.Peers = Wire.ListOrNull(Nodes(state, users), node => new PeerDto
        {
            Name = node.Description.Hostname, Ip = DataAddress(node),
        });
        if (verbose)
            dto.Services = Services(state, network, users);
        return dto;
    }

    /// <summary>The form used in a task's network attachments.</summary>
    public static StoredNetworkDto WriteStored(SwarmNetwork network)
    {
        var spec = network.Spec;
        return new StoredNetworkDto
        {
            Id = network.Id.Value,
            Version = new() { Index = network.Meta.Version },
            CreatedAt = network.Meta.CreatedAt,
            UpdatedAt = network.Meta.UpdatedAt,
            Spec = new()
            {
                Name = spec.Name,
                Labels = spec.Labels,
                DriverConfiguration = new() { Name = spec.Driver, Options = Wire.OrNull(spec.Options) },
                Ipv6Enabled = spec.Ipv6,
                Internal = spec.Internal,
                Attachable = spec.Attachable,
                Ingress = spec.Ingress,
                IpamOptions = StoredIpam(spec.Pools),
                Scope = PredefinedNetworks.SwarmScope,
            },
            DriverState = new() { Name = spec.Driver, Options = Wire.OrNull(spec.Options) },
            IpamOptions = StoredIpam([.. Pools(network)]),
        };
    }

    /// <summary>Addresses with the prefix lengths of their subnets, <c>10.0.1.7/24</c>.</summary>
    public static IEnumerable<string> Addresses(SwarmNetwork network, NetworkAddress address)
    {
        yield return WithPrefix(address.Address, SubnetOf(network, address));
        if (address.Address6.Length > 0 && network.Spec.Ipv6)
            yield return WithPrefix(address.Address6, network.Subnet6);
    }

    /// <summary>Normalizes an IPv6 address, which has many textual forms.</summary>
    private static string Normalize(string address) =>
        IsIpv6(address) && IPAddress.TryParse(address, out var parsed) ? parsed.ToString() : address;

    private static bool IsIpv6(string text) => text.Contains(':', StringComparison.Ordinal);

    public static bool IsEngineLocal(NetworkCreateDto dto) =>
        dto.ConfigOnly || (!IsOverlay(dto) && dto.Scope != PredefinedNetworks.SwarmScope);

    private static bool IsOverlay(NetworkCreateDto dto) => dto.Driver is null or "" or NetworkSpec.Overlay;

    private static void RejectUnsupported(NetworkCreateDto dto)
    {
        if (dto.ConfigOnly)
            throw ApiException.NotImplemented("ConfigOnly: config-only networks are stored by each node's engine: "
                + "create one on each node (docker network create --config-only), and reference it with ConfigFrom");
        if (dto.EnableIpv4 == false)
            throw ApiException.NotImplemented("EnableIPv4: networks without IPv4 are not available");
        if (dto.Ipam?.Driver is not (null or "" or DefaultIpam))
            throw ApiException.NotImplemented($"IPAM.Driver: '{dto.Ipam.Driver}' is not available: the managers assign "
                + $"addresses themselves, with the driver '{DefaultIpam}'");
        if (dto.Ipam?.Options is { Count: > 0 })
            throw ApiException.Bad($"IPAM.Options: the driver '{DefaultIpam}' has no options");
        if (dto.Scope is not (null or "" or PredefinedNetworks.SwarmScope or PredefinedNetworks.LocalScope))
            throw ApiException.Bad($"Scope: unknown value '{dto.Scope}', expected {PredefinedNetworks.SwarmScope}");
        if (IsOverlay(dto) && dto.Scope == PredefinedNetworks.LocalScope)
            throw ApiException.Bad("Scope: an overlay network spans all nodes: omit the scope, or set it to "
                + PredefinedNetworks.SwarmScope);
        if (IsEngineLocal(dto))
            throw ApiException.Bad($"Driver: a network with driver '{dto.Driver}' is local to one node's engine: "
                + "create it on that node (docker -H unix:///var/run/docker.sock network create). Use --driver overlay "
                + "for a network that spans nodes, or --scope swarm for a network that each node's engine creates for "
                + "services");
    }

    /// <summary>The allocated subnets, combined with the other requested pool settings.</summary>
    private static IEnumerable<AddressPool> Pools(SwarmNetwork network)
    {
        (string, string)[] all = [(network.Subnet, network.Gateway), (network.Subnet6, network.Gateway6)];
        foreach (var (subnet, gateway) in all)
        {
            if (subnet.Length == 0 || (IsIpv6(subnet) && !network.Spec.Ipv6))
                continue;
            var requested = network.Spec.Pools.FirstOrDefault(pool => IsIpv6(pool.Subnet) == IsIpv6(subnet))
                ?? new AddressPool();
            yield return requested with { Subnet = subnet, Gateway = gateway };
        }
        foreach (var subnet in network.ExtraSubnets)
            yield return new AddressPool { Subnet = subnet };
    }

    private static StoredIpamDto StoredIpam(ImmutableArray<AddressPool> pools) =>
        new() { Driver = new() { Name = DefaultIpam }, Configs = Wire.ListOrNull(pools, Stored) };

    private static StoredPoolDto Stored(AddressPool pool) => new()
    {
        Subnet = Wire.OrNull(pool.Subnet), Range = Wire.OrNull(pool.Range), Gateway = Wire.OrNull(pool.Gateway),
    };

    private static ImmutableArray<Node> Nodes(StateSnapshot state, NetworkUsers users) =>
    [
        .. users.Tasks.Select(task => task.NodeId).Concat(users.Containers.Select(item => (NodeId?)item.NodeId))
            .Distinct().Select(state.Node).OfType<Node>(),
    ];

    private static string DataAddress(Node node) =>
        node.Description.Networking is { DataAddress.Length: > 0 } net ? net.DataAddress : node.Status.Address;

    private static ImmutableSortedDictionary<string, NetworkContainerDto> Containers(
        StateSnapshot state, SwarmNetwork network, NetworkUsers users, NodeId? localNode)
    {
        var tasks = users.Tasks.Where(task => task.NodeId == localNode).Select(task => KeyValuePair.Create(
            task.Status.Container?.ContainerId is { Length: > 0 } id ? id : task.Id.Value,
            Container(network, AddressOf(task, network), TaskMapper.NameOf(state.SpecOf(task), task))));
        var others = users.Containers.Where(item => item.NodeId == localNode).Select(item => KeyValuePair.Create(
            item.Endpoint, Container(network, item.Address, "") with { EndpointId = item.Endpoint }));
        return tasks.Concat(others).ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    private static NetworkContainerDto Container(SwarmNetwork network, NetworkAddress address, string name) => new()
    {
        Name = name,
        MacAddress = MacAddress(address.Address),
        Ipv4Address = WithPrefix(address.Address, SubnetOf(network, address)),
        Ipv6Address = address.Address6.Length > 0 && network.Spec.Ipv6
            ? WithPrefix(address.Address6, network.Subnet6)
            : "",
    };

    /// <summary>The services that reference the network, even without tasks, or still have tasks on it.</summary>
    private static ImmutableSortedDictionary<string, NetworkServiceDto> Services(
        StateSnapshot state, SwarmNetwork network, NetworkUsers users)
    {
        var tasks = users.Tasks.ToLookup(task => task.ServiceId);
        return users.Services.Concat(tasks.Select(group => state.Service(group.Key)).OfType<Service>())
            .DistinctBy(service => service.Id)
            .ToImmutableSortedDictionary(
                service => service.Spec.Name, service => Service(state, network, service, tasks[service.Id]),
                StringComparer.Ordinal);
    }

    private static NetworkServiceDto Service(
        StateSnapshot state, SwarmNetwork network, Service service, IEnumerable<ServiceTask> tasks) => new()
    {
        VirtualIp = service.VirtualAddresses.FirstOrDefault(address => address.Network == network.Id)?.Address ?? "",
        Ports = [.. service.IngressPorts.Select(port => string.Create(
            CultureInfo.InvariantCulture, $"Target: {port.Target}, Publish: {port.Published}"))],
        Tasks = [.. tasks.Select(task => new NetworkTaskDto
        {
            Name = TaskMapper.NameOf(state.SpecOf(task), task),
            EndpointIp = AddressOf(task, network).Address,
            Info = StringMap.Empty.Add("Host IP", state.Node(task.NodeId) is { } node ? DataAddress(node) : ""),
        })],
    };

    private static NetworkAddress AddressOf(ServiceTask task, SwarmNetwork network) =>
        task.Addresses.First(address => address.Network == network.Id);

    private static string SubnetOf(SwarmNetwork network, NetworkAddress address) => network.ExtraSubnets.FirstOrDefault(
        subnet => IPNetwork.Parse(subnet).Contains(IPAddress.Parse(address.Address))) ?? network.Subnet;

    private static string WithPrefix(string address, string subnet) =>
        address + subnet[Math.Max(subnet.IndexOf('/', StringComparison.Ordinal), 0)..];

    private static string MacAddress(string address) => IPAddress.TryParse(address, out var parsed)
        ? "02:42:" + string.Join(
            ':', parsed.GetAddressBytes().Select(part => part.ToString("x2", CultureInfo.InvariantCulture)))
        : "";
}
