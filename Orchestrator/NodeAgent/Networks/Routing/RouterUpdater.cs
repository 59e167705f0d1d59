using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Routing;

/// <summary>Writes a <see cref="RouterState"/> to the router, the network namespace for overlay traffic. It writes only
/// the difference from the previous state, if that is known.</summary>
internal sealed class RouterUpdater(NetworkTools tools, NodeNetworkSettings settings, Router router, ILogger logger)
{
    private static readonly ImmutableArray<string> ForcedIpBatch = ["ip", "-force", "-batch", "-"];

    private readonly ConntrackUpdater _conntrack = new(tools, settings, router.Netns, logger);

    /// <summary>Chains of removed networks, which interfaces may still use.</summary>
    private readonly HashSet<string> _obsoleteChains = [];

    private RouterState? _written;

    internal bool IsStateUnknown => _written is null;

    internal bool HasPendingResets => _conntrack.HasPendingResets;

    internal void Invalidate() => _written = null;

    /// <summary>Adds routes first, then the rules that use them, and removes unused routes last.</summary>
    internal async Task ApplyAsync(
        DesiredNetworkState desired, RouterState state, bool fullCheck, Action onRulesWritten, CancellationToken ct)
    {
        var (oldChains, oldRoutes) = _written is null
            ? await router.ListLeftoversAsync(ct) // reads what is in the kernel, such as from a previous daemon
            : new RouterLeftovers([], _written.Routes);
        // A route to a removed task is kept while connections that were redirected to another task still use it.
        var keptAddresses = state.KeepRoutesToRemovedTasks(oldRoutes);
        var change = _written is null
            ? RouterChange.FromScratch(oldChains, oldRoutes, state)
            : RouterChange.Between(_written, state);
        await tools.BatchAsync(router.Netns, "bridge", change.Forwarding, ct);
        await tools.BatchAsync(router.Netns, "ip", change.Routes, ct);
        await tools.NftAsync(router.Netns, change.Rules, ct);
        onRulesWritten();
        if (change.Cleanup.Length > 0)
            await router.TryCleanUpAsync(ForcedIpBatch, change.Cleanup, ct);
        _written = state;
        _obsoleteChains.ExceptWith(state.Chains.Keys);
        _obsoleteChains.UnionWith(change.RemovedChains);

        // New rules affect only new connections, so existing conntrack entries must be updated too.
        var unusedAddresses = await _conntrack.UpdateAsync(desired, keptAddresses, fullCheck, ct);
        if (unusedAddresses.Count > 0)
            await router.TryCleanUpAsync(ForcedIpBatch, state.RemoveRoutes(unusedAddresses), ct);
    }

    internal async Task DeleteObsoleteChainsAsync(CancellationToken ct)
    {
        foreach (var chain in _obsoleteChains.ToArray())
            if (await router.TryCleanUpAsync(NetworkTools.Nft, RouterChange.DeleteChain(chain), ct))
                _obsoleteChains.Remove(chain);
    }
}
