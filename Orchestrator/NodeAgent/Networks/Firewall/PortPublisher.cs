using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Firewall.InputRules;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks.Firewall;

/// <summary>Forwards published ports from the host to the router, the network namespace for overlay traffic. A program
/// on the host that already holds such a port keeps it. Not thread-safe.</summary>
internal sealed partial class PortPublisher(
    NetworkTools tools, NodeNetworkSettings settings, Uplink uplink, ILogger logger) : IDisposable
{
    private static readonly string LimitReached =
        $"(limit reached: ports can be published on at most {OverlayAddresses.MaxDnatTargets} addresses of a host)";

    private readonly PortReserver _reserver = new(settings.HostNetns);
    private readonly HostUdpFlows _udpFlows = new(tools, settings);
    private readonly ChosenPortFlows _chosenPortFlows = new(tools, settings);
    private readonly Reinjection _reinjection = new(tools, settings.HostNetns);

    private string _writtenRules = "";

    /// <summary>How nft listed the rules after they were written; empty if the host's rules are unknown.</summary>
    private string _expectedListing = "";

    /// <summary>Published ports that this node cannot forward, each with a human-readable reason.</summary>
    internal ImmutableArray<string> Conflicts { get; private set; } = [];

    /// <summary>The published ports to which the host's input rules apply.</summary>
    internal PortSet Filtered { get; private set; } = PortSet.Empty;

    internal void Invalidate() => _expectedListing = "";

    /// <param name="fullCheck">look up again which programs hold ports</param>
    /// <param name="repairsDrift">restore the rules if another program has changed them</param>
    internal async Task ApplyAsync(
        DesiredNetworkState desired, LocalPortPlan hostPorts, bool fullCheck, bool repairsDrift, CancellationToken ct)
    {
        var view = desired.View;
        var published = PublishedPorts(view, hostPorts);
        var taken = _reserver.Reserve(published, refresh: fullCheck);
        var resolverPorts = published.SelectMany(PortReserver.ResolverPortsOf).ToHashSet(); // left to the host's DNS
        var takenReasons = taken.ExceptBy(resolverPorts, port => port.Key).Select(port => $"{port.Key} {port.Value}");
        var limitReasons = hostPorts.Unmapped.Select(port => $"{port} {LimitReached}");
        Conflicts = [.. takenReasons.Concat(limitReasons).Order(StringComparer.Ordinal)];

        // A port that is taken only on some addresses is still forwarded on the others.
        LocalPortKey[] exemptions = [.. taken.Keys.Where(port => port.Address is not null), .. resolverPorts];
        var forwarded = published.Except(taken.Keys).ToHashSet();
        // One transaction, so that no port is ever forwarded without its gate.
        var rules = HostRules.Render(view, forwarded, hostPorts.Ports, exemptions, uplink) + InputGate.Render(
            [.. forwarded, .. EnginePorts(desired)], exemptions, OpenPorts(view), PeerAddresses(view), desired.Filter,
            settings.HasIpv6) + PlainFrameRules.Render(view, settings.TunnelDevice);
        await _reinjection.ApplyAsync(desired.Filter.Devices, repairsDrift, ct);
        Filtered = PortSet.UnionOf(
                from port in forwarded.Concat(EnginePorts(desired))
                where port.Address is null || !IPAddress.IsLoopback(port.Address)
                select PortSet.Of(port.Protocol, port.Number, port.Number))
            .Except(OpenPorts(view));
        await WriteAsync(rules, forwarded, exemptions, fullCheck, repairsDrift, ct);
        await _chosenPortFlows.EndEarlyAsync(desired.Published, Filtered, ct);
    }

    internal async Task<bool> AreRulesIntactAsync(CancellationToken ct) => await ListRulesAsync(ct) == _expectedListing;

    internal void ReleasePorts() => _reserver.Reserve([], refresh: false);

    internal async Task RemoveForwardingAsync(CancellationToken ct)
    {
        await new HostForwarding(tools, settings).RestoreAsync(ct);
        await tools.NftAsync(settings.HostNetns, string.Concat(Tables().Select(Nftables.DeleteTable)), ct);
        await _reinjection.RemoveAsync(ct);
    }

    public void Dispose() => _reserver.Dispose();

    /// <summary>The ports of the routing mesh, of the gateway, and of local tasks in host mode.</summary>
    private static HashSet<LocalPortKey> PublishedPorts(NetworkView view, LocalPortPlan hostPorts) =>
    [
        .. view.Services.Values.SelectMany(service => service.Ports).Where(port => port.Published > 0)
            .Select(port => new LocalPortKey(port.Protocol, null, port.Published)),
        .. ProxyRules.GatewayPorts(view).Select(port => new LocalPortKey(PortProtocol.Tcp, null, port)),
        .. hostPorts.Ports.Select(port => port.Key),
    ];

    /// <summary>The host-mode ports of tasks that are on no overlay network, which the engine translates.</summary>
    private static IEnumerable<LocalPortKey> EnginePorts(DesiredNetworkState desired) =>
        desired.Published.Where(task => task.Addresses.IsEmpty).SelectMany(task => task.Ports)
            .Select(LocalPortPlan.KeyOf);

    /// <summary>A rule cannot hold the zone of a link-local address.</summary>
    private static IPAddress[] PeerAddresses(NetworkView view) =>
    [
        .. view.Nodes.Values.Where(node => node.Number != view.Self && IPAddress.IsValid(node.Address))
            .Select(node => IPAddress.Parse(node.Address)).Where(address => !address.IsIPv6LinkLocal),
    ];

    private static PortSet OpenPorts(NetworkView view) =>
        view.OpenPorts is { } text ? PortSet.Parse(text) ?? PortSet.Empty : PortSet.All;

    private IEnumerable<string> Tables() => InputGate.Tables(settings.HasIpv6).Prepend(HostRules.Table);

    private async Task WriteAsync(
        string rules, HashSet<LocalPortKey> forwarded, LocalPortKey[] exemptions, bool fullCheck, bool repairsDrift,
        CancellationToken ct)
    {
        var areWritten = rules == _writtenRules && _expectedListing.Length > 0;
        if (areWritten && (!repairsDrift || await AreRulesIntactAsync(ct)))
            return;

        await tools.NftAsync(settings.HostNetns, rules, ct);
        if (areWritten)
            LogRulesRestored(logger);
        await ResetUdpFlowsAsync(forwarded, exemptions, rulesWereLost: fullCheck || _expectedListing.Length == 0, ct);
        _writtenRules = rules;
        _expectedListing = await ListRulesAsync(ct);
    }

    private async Task ResetUdpFlowsAsync(
        HashSet<LocalPortKey> forwarded, LocalPortKey[] exemptions, bool rulesWereLost, CancellationToken ct)
    {
        try
        {
            await _udpFlows.ResetAsync(forwarded, exemptions, rulesWereLost, ct);
        }
        catch (NetworkException e)
        {
            LogUdpResetFailed(logger, e.Message);
        }
    }

    /// <returns>empty if a table does not exist</returns>
    private async Task<string> ListRulesAsync(CancellationToken ct)
    {
        var listings = await Task.WhenAll(Tables().Select(
            table => tools.TryRunAsync(settings.HostNetns, ["nft", "list", "table", .. table.Split(' ')], "", ct)));
        return listings.Contains(null) ? "" : string.Concat(listings);
    }

    [LoggerMessage(LogLevel.Warning, "Restored the rules for published ports, which were removed externally")]
    private static partial void LogRulesRestored(ILogger logger);

    [LoggerMessage(LogLevel.Warning, "Active UDP senders may not reach a newly published port: {Reason}")]
    private static partial void LogUdpResetFailed(ILogger logger, string reason);
}
