using Orchestrator.NodeAgent.Networks.Dns;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>The slow work that only new tasks wait for. It keeps the helper process running, which serves DNS and the
/// Docker network driver, the host's firewall open, and the nftables sets of the tasks' interfaces current.</summary>
/// <param name="applied">returns the last state that was fully applied to the kernel; null if it is unknown</param>
internal sealed class NetworkMaintenance(
    NetworkTools tools, NodeNetworkSettings settings, Router router, Connector connector,
    Func<DesiredNetworkState?> applied)
{
    private readonly ExtraRoutes _extraRoutes = new(tools, router.Netns);

    private readonly HelperLauncher _helper = new(
        new HelperOptions(settings.Directory, settings.DnsTableFile, router.Netns, settings.Plugin, settings.Resolvers)
        {
            ProxyDirectory = settings.ProxyDirectory,
        },
        settings.Binary, TimeProvider.System);

    // Counters instead of a flag, because another thread may call Invalidate during a run.
    private volatile int _requiredGeneration = 1;
    private volatile int _completedGeneration;

    private (DesiredNetworkState? Desired, string Links, string Resolvers) _lastSetInputs;

    internal HostFirewall Firewall { get; } = new(tools, settings);

    internal bool IsComplete => _completedGeneration == _requiredGeneration;

    /// <summary>Requires another full run, after a new router, VXLAN device, subnet or policy.</summary>
    internal void Invalidate() => _requiredGeneration++;

    /// <param name="fullCheck">check everything even if <see cref="IsComplete"/></param>
    /// <param name="rulesMayHaveChanged">those of the host's firewall, since the last full check</param>
    /// <returns>the applied view; null if it is unknown, in which case nothing was done</returns>
    internal async Task<NetworkView?> RunAsync(bool fullCheck, bool rulesMayHaveChanged, CancellationToken ct)
    {
        var generation = _requiredGeneration;
        if (applied() is not { View: var view } desired)
            return null;
        await _extraRoutes.AddAsync(view.Networks.Values, ct);
        if (!fullCheck && IsComplete)
        {
            await _helper.EnsureAsync(ct);
            return view;
        }
        var isOpen = IsComplete && !rulesMayHaveChanged && Firewall.WasOpenedFor(view);
        await Task.WhenAll(_helper.EnsureAsync(ct), isOpen ? Task.CompletedTask : Firewall.OpenAsync(view, ct));
        var resolvers = DnsServers.NftSetScript(settings.Resolvers);
        var setInputs = (desired, string.Join(' ', router.ReadDeviceNames()), resolvers);
        if (!IsComplete || setInputs != _lastSetInputs)
        {
            await connector.RepairAsync(ct); // updates the sets after container interfaces have disappeared
            await tools.NftAsync(router.Netns, resolvers, ct);
            _lastSetInputs = setInputs;
        }
        _completedGeneration = generation;
        return view;
    }

    internal Task StopHelperAsync() => Directory.Exists(settings.Directory) ? _helper.StopAsync() : Task.CompletedTask;
}
