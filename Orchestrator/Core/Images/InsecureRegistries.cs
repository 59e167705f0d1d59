using System.Net;

namespace Orchestrator.Core.Images;

/// <summary>
/// Hosts whose registries may speak plain HTTP, or show a certificate that nobody vouches for, as docker takes them:
/// this very host, which nobody can listen to, and those that its administrator names.
/// </summary>
/// <param name="named"><c>HOST</c>, <c>HOST:PORT</c> (of which the host counts) or <c>10.0.0.0/8</c></param>
public sealed class InsecureRegistries(params ImmutableArray<string> named)
{
    private readonly ImmutableArray<IPNetwork> _networks =
        [.. named.Where(IsNetwork).Select(IPNetwork.Parse)];

    private readonly ImmutableArray<string> _hosts =
        [.. named.Where(name => !IsNetwork(name)).Select(name => new Uri($"https://{name}/").Host)];

    public static bool IsNetwork(string text) => text.Contains('/') && IPNetwork.TryParse(text, out _);

    /// <param name="host">without a port</param>
    public bool Has(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || _hosts.Contains(host, StringComparer.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host.Trim('[', ']'), out var address)
            && (IPAddress.IsLoopback(address) || _networks.Any(network => network.Contains(address))));
}
