using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>The predefined networks of every node, as an engine reports them.</summary>
/// <remarks>A service attaches to one by name, which a client gets by inspecting the network in swarm scope.</remarks>
internal static class PredefinedNetworks
{
    public const string SwarmScope = "swarm";
    public const string LocalScope = "local";

    /// <summary>The length of a short id, as shown in lists and accepted as a reference.</summary>
    public const int ShortId = 12;

    private static readonly string[] Names = [NodeNetworks.Bridge, NodeNetworks.Host, NodeNetworks.None];

    public static IEnumerable<NetworkDto> All => Names.Select(name => ToDto(name, LocalScope));

    /// <param name="text">a name, or a short or full id</param>
    /// <returns>null if it is not a predefined network</returns>
    public static string? NameOf(string text) => Names.FirstOrDefault(
        name => name == text || (text.Length >= ShortId && IdOf(name).StartsWith(text, StringComparison.Ordinal)));

    /// <param name="scope">swarm scope returns the form that services can attach to</param>
    public static NetworkDto? Find(string text, string scope) =>
        NameOf(text) is { } name ? ToDto(name, scope == SwarmScope ? SwarmScope : LocalScope) : null;

    private static NetworkDto ToDto(string name, string scope) => new()
    {
        Name = name,
        Id = scope == SwarmScope ? name : IdOf(name),
        Scope = scope,
        Driver = name == NodeNetworks.None ? "null" : name,
        EnableIpv4 = true,
        Ipam = new() { Driver = "default", Config = [] },
        Containers = ImmutableDictionary<string, NetworkContainerDto>.Empty,
        Options = StringMap.Empty,
        Labels = StringMap.Empty,
    };

    /// <summary>64 hex characters, identical on every node, so that an id from one manager works on all.</summary>
    private static string IdOf(string name) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"swarmnet/{name}")));
}
