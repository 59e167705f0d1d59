namespace Orchestrator.NodeAgent.Discovery;

/// <summary>Lists candidate addresses of managers. None of them is trusted.</summary>
internal interface IDiscoverySource
{
    /// <summary>Safe for concurrent calls. Each call has a timeout.</summary>
    Task<DiscoveredAddresses> ListAsync(CancellationToken ct);
}

/// <summary>A source in which managers register themselves. One loop makes these calls.</summary>
internal interface IManagerRegistry
{
    /// <summary>Creates the entry, or renews its lease. Restores an entry or a lease that the store has lost.</summary>
    /// <returns>false if the source does not support registration</returns>
    /// <exception cref="DiscoveryException">the entry may be missing</exception>
    Task<bool> RegisterAsync(ManagerRegistration entry, CancellationToken ct);

    /// <exception cref="DiscoveryException">the entry stays until its lease expires</exception>
    Task DeregisterAsync(ManagerRegistration entry, CancellationToken ct);
}

/// <param name="Address">the advertised <c>ip:port</c></param>
internal sealed record ManagerRegistration(string NodeId, string Address);

/// <param name="Addresses"><c>host:port</c></param>
/// <param name="Ignored">describes the entries that were skipped; empty if there are none</param>
internal sealed record DiscoveredAddresses(ImmutableArray<string> Addresses, string Ignored = "")
{
    /// <summary>An invalid entry must not hide the valid ones.</summary>
    public static DiscoveredAddresses From(IEnumerable<string?> entries)
    {
        var all = entries.Select(entry => AddressList.Normalize(entry?.Trim() ?? "", Defaults.ClusterPort)).ToArray();
        var invalid = all.Count(address => address is null);
        return new DiscoveredAddresses(
            [.. all.OfType<string>().Distinct(StringComparer.Ordinal)],
            invalid == 0 ? "" : $"{invalid} of {all.Length} entries are not HOST:PORT");
    }
}

/// <summary>The message is for the user, and holds no credentials.</summary>
internal sealed class DiscoveryException(string message) : Exception(message);
