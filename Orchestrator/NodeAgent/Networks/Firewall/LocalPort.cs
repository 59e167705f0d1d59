using System.Net;
using System.Net.Sockets;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>A port of the host.</summary>
/// <param name="Address">null: of all its addresses</param>
internal readonly record struct LocalPortKey(PortProtocol Protocol, IPAddress? Address, uint Number)
{
    public override string ToString() => Address is null
        ? $"{ProtocolName.Of(Protocol)}/{Number}"
        : $"{ProtocolName.Of(Protocol)}/{new IPEndPoint(Address, (int)Number)}";
}

/// <summary>A port of the host that leads to one of its own tasks.</summary>
/// <param name="Entry4">the router's address that stands for the host's; null: not by IPv4</param>
/// <param name="Entry6">null: not by IPv6</param>
/// <param name="Target">port of the task</param>
internal sealed record LocalPort(LocalPortKey Key, IPAddress? Entry4, IPAddress? Entry6, uint Target)
{
    /// <summary>The first of each kind that the task has.</summary>
    internal required ImmutableArray<IPAddress> Addresses { get; init; }

    /// <summary>Each address of the router's with the task's address that it leads to.</summary>
    internal IEnumerable<(IPAddress Entry, IPAddress Target)> Ways()
    {
        foreach (var entry in new[] { Entry4, Entry6 }.OfType<IPAddress>())
            if (Addresses.FirstOrDefault(address => address.AddressFamily == entry.AddressFamily) is { } target)
                yield return (entry, target);
    }
}

/// <summary>All ports of the host that lead to its own tasks.</summary>
/// <param name="Entries">
/// the router's address for each of the host's that is asked for by name: a packet's own is lost on its way there
/// </param>
/// <param name="Unfit">those for which no such address was left</param>
internal sealed record LocalPortPlan(
    ImmutableArray<LocalPort> Ports,
    ImmutableDictionary<IPAddress, IPAddress> Entries,
    ImmutableArray<LocalPortKey> Unfit)
{
    internal static LocalPortPlan Empty { get; } = new([], ImmutableDictionary<IPAddress, IPAddress>.Empty, []);

    /// <param name="tasks">the first one that asks for a port has it</param>
    internal LocalPortPlan Next(ImmutableArray<PublishedTask> tasks)
    {
        var wanted = tasks.SelectMany(task => task.Ports, (task, port) => (Task: task, Port: port))
            .Where(wish => wish.Port is { Mode: PublishMode.Host, Published: > 0 })
            .DistinctBy(wish => KeyOf(wish.Port))
            .ToArray();
        var entries = EntriesOf([.. wanted.Select(wish => AddressOf(wish.Port)).OfType<IPAddress>()]);
        var fits = wanted.ToLookup(wish => AddressOf(wish.Port) is not { } address || entries.ContainsKey(address));
        return new LocalPortPlan(
            [.. fits[true].Select(wish => Make(wish.Task, wish.Port, entries))], entries,
            [.. fits[false].Select(wish => KeyOf(wish.Port))]);
    }

    private static LocalPort Make(
        PublishedTask task, PortConfig port, ImmutableDictionary<IPAddress, IPAddress> entries)
    {
        var key = KeyOf(port);
        IPAddress[] own = key.Address is { } address
            ? [entries[address]]
            : [IPAddress.Parse(OverlayAddresses.Router4), IPAddress.Parse(OverlayAddresses.Router6)];
        return new LocalPort(key, Of(AddressFamily.InterNetwork), Of(AddressFamily.InterNetworkV6), port.Target)
        {
            Addresses = [.. task.Addresses.SelectMany(at => new[] { at.Address, at.Address6 })
                .Select(text => IPAddress.TryParse(text, out var own) ? own : null).OfType<IPAddress>()],
        };

        IPAddress? Of(AddressFamily family) => own.FirstOrDefault(entry => entry.AddressFamily == family);
    }

    /// <summary>
    /// Who has one keeps it, since connections are made meanwhile; the others get the same ones after a restart, as far
    /// as that goes.
    /// </summary>
    private ImmutableDictionary<IPAddress, IPAddress> EntriesOf(HashSet<IPAddress> addresses)
    {
        var entries = Entries.RemoveRange(Entries.Keys.Where(address => !addresses.Contains(address)));
        var taken = entries.Values.ToHashSet();
        foreach (var address in addresses.Where(address => !entries.ContainsKey(address))
            .OrderBy(address => $"{address}", StringComparer.Ordinal))
        {
            var first = (int)(StableHash.Of($"{address}") % OverlayAddresses.MostEntries);
            var free = Enumerable.Range(first, OverlayAddresses.MostEntries)
                .Select(place => OverlayAddresses.Entry(place % OverlayAddresses.MostEntries, address.AddressFamily))
                .FirstOrDefault(taken.Add);
            if (free is not null)
                entries = entries.Add(address, free);
        }
        return entries;
    }

    private static LocalPortKey KeyOf(PortConfig port) => new(port.Protocol, AddressOf(port), port.Published);

    /// <returns>null: all addresses</returns>
    private static IPAddress? AddressOf(PortConfig port) =>
        IPAddress.TryParse(port.HostIp, out var address) && !address.Equals(IPAddress.Any)
            && !address.Equals(IPAddress.IPv6Any) ? address : null;
}
