using System.Security.Cryptography;
using System.Text;
using Orchestrator.Contracts;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>
/// The networks that every node has of its own, as an engine shows them. A service is attached to one by its name; a
/// client learns that name by asking for the network in the scope of the swarm.
/// </summary>
internal static class PredefinedNetworks
{
    public const string SwarmScope = "swarm";
    public const string LocalScope = "local";

    /// <summary>Characters of an id that lists show, and that are enough to name a network by.</summary>
    public const int ShortId = 12;

    private static readonly string[] Names = [NodeNetworks.Bridge, NodeNetworks.Host, NodeNetworks.None];

    public static IEnumerable<NetworkDto> All => Names.Select(name => Write(name, IdOf(name), LocalScope));

    /// <param name="text">a name, or an id as lists show it</param>
    /// <returns>null when it is none of these</returns>
    public static string? NameOf(string text) => Names.FirstOrDefault(
        name => name == text || (text.Length >= ShortId && IdOf(name).StartsWith(text, StringComparison.Ordinal)));

    /// <param name="scope">one that services can be attached to is of the swarm's</param>
    public static NetworkDto? Find(string text, string scope) => NameOf(text) is not { } name
        ? null
        : Write(name, scope == SwarmScope ? name : IdOf(name), scope == SwarmScope ? SwarmScope : LocalScope);

    private static NetworkDto Write(string name, string id, string scope) => new()
    {
        Name = name,
        Id = id,
        Scope = scope,
        Driver = name == NodeNetworks.None ? "null" : name,
        EnableIpv4 = true,
        Ipam = new() { Driver = "default", Config = [] },
        Containers = ImmutableDictionary<string, NetworkContainerDto>.Empty,
        Options = StringMap.Empty,
        Labels = StringMap.Empty,
    };

    /// <summary>64 hex characters, the same on every node: whoever reads it at one manager may name it at another.
    /// </summary>
    private static string IdOf(string name) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"swarmnet/{name}")));
}
