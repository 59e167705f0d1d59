using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The DNS records of a node's networks. The daemon writes the table to a JSON file, which the DNS server
/// reloads, so the property names are part of that format. The server identifies a client, a container that sends
/// queries, by its source IP address. That address is the key of the first three maps.</summary>
public sealed record DnsTable
{
    /// <summary>Search lists: the numbers of the networks whose zones the client may query, in search order.</summary>
    public Dictionary<string, int[]> Askers { get; init; } = [];

    /// <summary>Forwarding settings, only for the clients that do not use the host's upstream DNS servers.</summary>
    public Dictionary<string, DnsClient> Clients { get; set; } = [];

    /// <summary>Split-horizon data: the records that depend on which task is querying.</summary>
    public Dictionary<string, DnsCaller> Callers { get; set; } = [];

    /// <summary>Zones: the records of each network, by network number.</summary>
    public Dictionary<int, NamedNetwork> Networks { get; init; } = [];

    internal static DnsTable Read(Stream file)
    {
        try
        {
            return JsonSerializer.Deserialize(file, NameTableJson.Default.DnsTable) ?? new DnsTable();
        }
        catch (JsonException e)
        {
            throw new FormatException(e.Message, e);
        }
    }
}

/// <summary>Where a client's queries for names outside the cluster are sent.</summary>
/// <param name="Servers">the service's <c>--dns</c> addresses</param>
/// <param name="AsksEngine">query Docker's embedded DNS server first, which knows the engine's own networks</param>
/// <param name="IsGuest">the client is a standalone container, not a task</param>
public sealed record DnsClient(string[] Servers, bool AsksEngine = false, bool IsGuest = false);

/// <summary>The querying task's own stack, name and service.</summary>
/// <param name="Stack">empty outside of stacks</param>
/// <param name="Self">null if the task has no subdomain</param>
public sealed record DnsCaller(string Stack, DnsSelf? Self, DnsOwnService? Service = null);

/// <summary>When a task queries its own service's name, it gets these addresses instead of the ready tasks'.</summary>
/// <param name="Addresses">by the network's name</param>
public sealed record DnsOwnService(string Id, Dictionary<string, NamedAddresses> Addresses);

/// <summary>A task's own fully qualified name, which the task can resolve even before it is ready.</summary>
/// <param name="Name"><c>HOST.SUBDOMAIN.NAMESPACE</c></param>
public sealed record DnsSelf(string Name, NamedAddresses Addresses);

/// <summary>The DNS zone of one network.</summary>
public sealed record NamedNetwork
{
    /// <summary>The network's name: <c>NAME.NETWORK</c> is resolved on this network only.</summary>
    public string Name { get; init; } = "";

    /// <summary>If all networks of a client are internal, its queries are not forwarded from the host.</summary>
    public bool Internal { get; init; }

    /// <summary>The A and AAAA records, by the lowercase name of a service, alias, task or <c>tasks.NAME</c>.</summary>
    public Dictionary<string, NamedAddresses> Names { get; init; } = [];

    /// <summary>The namespace of the unqualified names, as users write it; null if there are none.</summary>
    public string? Namespace { get; init; }

    /// <summary>Kubernetes Services by <c>DNSNAME.NAMESPACE</c>, in order of preference; null if none.</summary>
    public Dictionary<string, DnsServiceName[]>? ServiceNames { get; init; }
}

/// <summary>The A and AAAA records of one name.</summary>
/// <param name="IsVirtual">a virtual IP, which is stable for the service's lifetime</param>
/// <param name="IsTask">the name of one task, which reverse lookups return</param>
/// <param name="IsService">the name or an alias of a service, which also resolves with its namespace</param>
public sealed record NamedAddresses(
    string[] V4, string[] V6, bool IsVirtual = false, bool IsTask = false, bool IsService = false)
{
    /// <summary>The id of the only service with this name or alias; null for other names.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Owner { get; init; }

    /// <summary>For a task's name: its <c>--hostname</c>, which reverse lookups prefer.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Hostname { get; init; }

    internal static NamedAddresses Of(
        IEnumerable<NetworkAddress> addresses, RoutedNetwork network, bool isVirtual = false, bool isTask = false) =>
        new(
            [.. addresses.Select(address => address.Address).Where(text => text.Length > 0)],
            [.. addresses.Select(address => address.Address6).Where(text => text.Length > 0 && !network.HidesIpv6)],
            isVirtual, isTask);
}

/// <summary>The DNS records of a Kubernetes Service.</summary>
/// <param name="Hosts">its tasks, by host name</param>
/// <param name="ExternalName">the target of its CNAME record; empty if it has none</param>
public sealed record DnsServiceName(
    string Stack, NamedAddresses Addresses, Dictionary<string, DnsHost> Hosts, DnsPort[] Ports, string ExternalName);

/// <param name="IsListed">whether the task has SRV records</param>
/// <param name="HasSubdomain">whether the Service is the task's subdomain, so reverse lookups prefer it</param>
public sealed record DnsHost(NamedAddresses Addresses, bool IsListed, bool HasSubdomain);

/// <param name="Label">the prefix of the port's SRV record: <c>_NAME._PROTOCOL</c></param>
public sealed record DnsPort(string Label, int Number);

[JsonSerializable(typeof(DnsTable))]
internal sealed partial class NameTableJson : JsonSerializerContext;
