using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>The DNS records of a node's networks, in one zone per network. The daemon writes the table to a JSON file,
/// which the DNS server reloads, so the JSON names must not change. The server identifies a client, which is a task or
/// a standalone container, by the source IP address of its queries.</summary>
public sealed record DnsTable
{
    /// <summary>The keys of the zones that each client may query, in search order.</summary>
    [JsonPropertyName("Askers")] public Dictionary<string, int[]> ZonesByIp { get; init; } = [];

    /// <summary>Only for the clients that do not use the host's upstream DNS servers.</summary>
    [JsonPropertyName("Clients")] public Dictionary<string, DnsForwarding> UpstreamsByIp { get; set; } = [];

    /// <summary>For split-horizon DNS: some records depend on which task is querying.</summary>
    [JsonPropertyName("Callers")] public Dictionary<string, DnsIdentity> TasksByIp { get; set; } = [];

    [JsonPropertyName("Networks")] public Dictionary<int, DnsZone> Zones { get; init; } = []; // by network number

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
/// <param name="UsesEngineDns">query Docker's embedded DNS server first, which knows the engine's own networks</param>
public sealed record DnsForwarding(
    string[] Servers, [property: JsonPropertyName("AsksEngine")] bool UsesEngineDns = false,
    [property: JsonPropertyName("IsGuest")] bool IsStandalone = false);

/// <summary>The querying task's own stack, name and service.</summary>
/// <param name="Stack">empty outside of stacks</param>
/// <param name="Self">null if the task has no subdomain</param>
public sealed record DnsIdentity(string Stack, DnsSelf? Self, DnsOwnService? Service = null)
{
    /// <summary>Null if the task's service is unknown.</summary>
    public DnsCheckNames? Checks { get; init; }
}

/// <summary>The names that lead a task's health checks and probes to the task itself.</summary>
/// <param name="Networks">by the network's name</param>
/// <param name="ListsStartingPeers">the service publishes tasks that are not ready, so that they can meet</param>
public sealed record DnsCheckNames(string TaskId, Dictionary<string, DnsOwnNames> Networks, bool ListsStartingPeers);

/// <param name="Names">the service's name and aliases, in lowercase</param>
/// <param name="Addresses">of the task</param>
public sealed record DnsOwnNames(string[] Names, AddressRecords Addresses);

/// <summary>When a task queries its own service's name, it gets these addresses instead of the ready tasks'.</summary>
/// <param name="Addresses">by the network's name</param>
public sealed record DnsOwnService(string Id, Dictionary<string, AddressRecords> Addresses);

/// <summary>A task's own fully qualified name, which the task can resolve even before it is ready.</summary>
/// <param name="Name"><c>HOST.SUBDOMAIN.NAMESPACE</c></param>
public sealed record DnsSelf(string Name, AddressRecords Addresses);

public sealed record DnsZone
{
    public string Id { get; init; } = "";

    /// <summary>The network's name: <c>NAME.NETWORK</c> is resolved on this network only.</summary>
    public string Name { get; init; } = "";

    /// <summary>If all networks of a client are internal, its queries are not forwarded from the host.</summary>
    public bool Internal { get; init; }

    /// <summary>The A and AAAA records, by the lowercase name of a service, alias, task or <c>tasks.NAME</c>.</summary>
    [JsonPropertyName("Names")] public Dictionary<string, AddressRecords> Records { get; init; } = [];

    /// <summary>The namespace of the unqualified names, as users write it; null if there are none.</summary>
    public string? Namespace { get; init; }

    /// <summary>Kubernetes Services by <c>DNSNAME.NAMESPACE</c>, in order of preference; null if none.</summary>
    [JsonPropertyName("ServiceNames")] public Dictionary<string, KubeServiceRecords[]>? KubeServices { get; init; }
}

/// <summary>The A and AAAA records of one name.</summary>
/// <param name="IsVirtual">a virtual IP, which is stable for the service's lifetime</param>
/// <param name="IsTask">the name of one task, which reverse lookups return</param>
/// <param name="IsService">the name or an alias of a service, which also resolves with its namespace</param>
public sealed record AddressRecords(
    string[] V4, string[] V6, bool IsVirtual = false, bool IsTask = false, bool IsService = false)
{
    /// <summary>The id of the only service with this name or alias; null for other names.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Owner { get; init; }

    /// <summary>For a task's name: its <c>--hostname</c>, which reverse lookups prefer.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Hostname { get; init; }

    /// <summary>If the service has ready tasks, but none on this network: the IDs of their networks.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? ReadyOn { get; init; }

    internal static AddressRecords Of(
        IEnumerable<NetworkAddress> addresses, RoutedNetwork network, bool isVirtual = false, bool isTask = false) =>
        new(
            [.. addresses.Select(address => address.Address).Where(text => text.Length > 0)],
            [.. addresses.Select(address => address.Address6).Where(text => text.Length > 0 && !network.HidesIpv6)],
            isVirtual, isTask);
}

/// <param name="Hosts">the Kubernetes Service's tasks, by host name</param>
/// <param name="ExternalName">the target of its CNAME record; empty if it has none</param>
public sealed record KubeServiceRecords(
    string Stack, AddressRecords Addresses, Dictionary<string, DnsHost> Hosts, DnsPort[] Ports, string ExternalName);

/// <param name="HasSubdomain">whether the Service is the task's subdomain, so reverse lookups prefer it</param>
public sealed record DnsHost(
    AddressRecords Addresses, [property: JsonPropertyName("IsListed")] bool HasSrvRecords, bool HasSubdomain);

/// <param name="Label">the prefix of the port's SRV record: <c>_NAME._PROTOCOL</c></param>
public sealed record DnsPort(string Label, int Number);

[JsonSerializable(typeof(DnsTable))]
internal sealed partial class NameTableJson : JsonSerializerContext;
