using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation;

/// <summary>A naive model of address, port and node number claims, computed from the stored objects alone.</summary>
internal static class NetworkLedger
{
    /// <summary>Asserts that no claim is duplicated, missing or leaked.</summary>
    public static void AssertHolds(StateSnapshot state, int seed)
    {
        var claims = new List<string>();
        foreach (var node in state.Nodes.Values.Where(node => node.Number > 0))
            claims.Add($"node/{node.Number}");
        foreach (var service in state.Services.Values)
        {
            claims.AddRange(service.Spec.Template.Networks.Select(attachment => $"network/{attachment.Network}/{service.Id}"));
            claims.AddRange(service.IngressPorts.Select(port => $"port/{(int)port.Protocol}/{port.Published}"));
            claims.AddRange(service.IngressPorts.Concat(service.Spec.Endpoint?.Ports ?? [])
                .Where(port => port is { Protocol: PortProtocol.Tcp, Published: > 0 })
                .Select(port => $"tcp-publisher/{port.Published}/{service.Id}").Distinct());
            claims.AddRange(service.VirtualAddresses.SelectMany(ClaimsOf));
        }
        foreach (var container in state.Containers.Values)
            claims.AddRange(ClaimsOf(container.Address));
        foreach (var task in state.Tasks.Values.Where(task => task.NodeId is not null && task.Status.State.HoldsResources()))
        {
            Assert.That(task.Addresses.Select(address => address.Network), Is.EqualTo(state.NetworksOf(state.SpecOf(task)).Select(network => network.Id)),
                $"seed {seed}: a task has an address on each of its networks");
            claims.AddRange(task.Addresses.SelectMany(ClaimsOf));
        }
        claims.Sort(StringComparer.Ordinal);
        Assert.That(claims, Is.Unique, $"seed {seed}");
        Assert.That(state.IndexEntries.Keys.Where(claim => !claim.StartsWith("source/", StringComparison.Ordinal)
            && !claim.StartsWith(FeatureIndex.Prefix, StringComparison.Ordinal)), Is.EqualTo(claims), $"seed {seed}");
    }

    /// <summary>All IPv4 addresses in use.</summary>
    public static IEnumerable<string> Addresses(StateSnapshot state) => state.IndexEntries.Keys
        .Where(claim => claim.StartsWith("network/", StringComparison.Ordinal) && claim.Contains('.', StringComparison.Ordinal))
        .Select(claim => claim.Split('/')[2]);

    private static IEnumerable<string> ClaimsOf(NetworkAddress address)
    {
        yield return $"network/{address.Network}/{address.Address}";
        if (address.Address6.Length > 0)
            yield return $"network/{address.Network}/{address.Address6}";
    }
}
