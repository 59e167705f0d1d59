using System.Net;

namespace Orchestrator.Core.Images;

/// <summary>Registries that may use plain HTTP or an untrusted certificate.</summary>
/// <remarks>As in Docker: the configured hosts, and loopback addresses, which cannot be eavesdropped on.</remarks>
/// <param name="entries"><c>HOST</c>, <c>HOST:PORT</c> (the port is ignored) or <c>10.0.0.0/8</c></param>
public sealed class InsecureRegistries(params ImmutableArray<string> entries)
{
    private readonly ImmutableArray<IPNetwork> _networks = [.. entries.Where(IsNetwork).Select(IPNetwork.Parse)];

    private readonly ImmutableArray<string> _hosts =
        [.. entries.Where(name => !IsNetwork(name)).Select(name => new Uri($"https://{name}/").Host)];

    public static bool IsNetwork(string text) => text.Contains('/') && IPNetwork.TryParse(text, out _);

    /// <param name="host">without a port</param>
    public bool Contains(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || _hosts.Contains(host, StringComparer.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address)
            && (IPAddress.IsLoopback(address) || _networks.Any(network => network.Contains(address))));
}
