using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Gateway;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Routing;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Programs the kernel whenever the desired state changes, and releases the tasks that wait for their
/// networks. Connections depend on this loop, so it leaves slow work to the maintenance loop.</summary>
/// <remarks>The view is this node's copy of the cluster's nodes, networks, services and tasks, which the managers send.
/// The router is the network namespace for overlay traffic. It outlives the daemon, but not a reboot.</remarks>
internal sealed class NetworkApplyLoop(
    NetworkContext context, NetworkProxyLoop proxy, NetworkMaintenanceLoop maintenance, TimeProvider time,
    ILogger logger) : IDisposable
{
    private readonly NodeNetworkSettings _settings = context.Settings;
    private readonly TaskCompletionSource _keyChecked = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Serializes the calls to the reconciler.</summary>
    public SemaphoreSlim Lock { get; } = new(1);

    /// <summary>Completes once the status has this host's WireGuard key, if there is one.</summary>
    public Task KeyChecked => _keyChecked.Task;

    public async Task RunAsync(CancellationToken ct)
    {
        var (failures, checkedAt) = (0, time.GetTimestamp());
        var (isInitialized, hostError) = (false, ""); // the error says why this host cannot run networks
        while (true)
        {
            try
            {
                if (!isInitialized)
                    hostError = await TryInitializeAsync(ct);
                isInitialized = hostError.Length == 0;
                _keyChecked.TrySetResult();
                var fullCheck = time.GetElapsedTime(checkedAt) >= _settings.CheckInterval;
                if (fullCheck)
                    checkedAt = time.GetTimestamp();
                if (fullCheck && isInitialized)
                    await UseSavedViewAsync(repairs: true, ct);
                await ApplyAsync(hostError, fullCheck, ct);
                failures = 0;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                failures++;
                context.Fail(e);
            }
            await context.WaitForApplyRequestAsync(PauseAfter(failures), ct);
        }
    }

    public void Dispose() => Lock.Dispose();

    private TimeSpan PauseAfter(int failures)
    {
        if (failures > 0)
            return NetworkContext.Retry.Delay(failures, 0);
        // TCP resets of connections to removed tasks are sent over several passes.
        return context.Reconciler is { HasPendingResets: true } ? ResetSchedule.Interval : _settings.CheckInterval;
    }

    /// <returns>why this host cannot run networks; empty on success</returns>
    private async Task<string> TryInitializeAsync(CancellationToken ct)
    {
        if (await NetworkSupport.CheckAsync(context.Tools, _settings.HasIpv6, ct) is { Length: > 0 } hostError)
            return hostError;
        if (await new Tunnel(context.Tools, _settings).PublicKeyAsync(ct) is { Length: > 0 } key)
            context.UpdateStatus(before => before with { PublicKey = key });
        await maintenance.ReadFirewallAsync(ct); // rules without the host's interfaces would close published ports
        await UseSavedViewAsync(repairs: false, ct);
        return "";
    }

    /// <summary>Until the managers send a view, rebuilds a missing router from the last view saved on disk.</summary>
    /// <param name="repairs">also rebuild if the router exists, but it or the host's rules are broken</param>
    private async Task UseSavedViewAsync(bool repairs, CancellationToken ct)
    {
        if (context.Inputs.Desired.HasView || new ViewFile(_settings).Load() is not { } saved)
            return;
        var netns = await RouterNamespace.FindAsync(context.Tools, _settings.HostNetns, ct);
        if (File.Exists(netns.Path) && (!repairs || await IsIntactAsync(netns, ct)))
            return; // an existing router is more current than the file
        // Version 0 is never acknowledged to the managers, who have not sent this view.
        context.Inputs.Update(state => state.HasView ? state : state with { View = saved with { Version = 0 } });
    }

    private async Task<bool> IsIntactAsync(RouterNamespace netns, CancellationToken ct) =>
        new Router(context.Tools, _settings, netns, logger).IsIntact()
        && (await context.Tools.RunAsync(_settings.HostNetns, ["nft", "list", "tables"], ct))
            .Split('\n').Contains($"table {HostRules.Table}");

    private async Task ApplyAsync(string hostError, bool fullCheck, CancellationToken ct)
    {
        using var permit = await Lock.AcquireAsync(ct);
        var (desired, waiting, version) = context.Inputs.Snapshot();
        // Until the managers send a view, the kernel's existing configuration is kept.
        if (context.IsRemoved || !desired.HasView)
        {
            foreach (var task in waiting.Where(task => task.NeedsOnlyPortRules))
                task.Done.TrySetException(new NetworkException("the networks of this host are not ready yet"));
            return;
        }
        var programsKernel = hostError.Length == 0 && (desired.NeedsRouter || MayHaveRouter());
        if (programsKernel)
            await ProgramKernelAsync(desired, fullCheck, ct);
        // With nothing to program, skip the proxy loop and acknowledge at once, so that the leader does not wait.
        // On a host with an error, however, the proxy of an earlier daemon may still run with its access rules.
        var hasNewAck = !programsKernel && ProxyProcesses.In(_settings.ProxyDirectory).IsEmpty
            && context.Inputs.Acknowledge(version);
        foreach (var task in waiting)
            CompleteIfPossible(task, desired, hostError);
        context.ReportError(hostError.Length > 0 ? hostError : maintenance.Error, hasNewAck);
        if (programsKernel)
            proxy.OnFullyApplied(desired, version);
    }

    /// <summary>An earlier daemon may have left a router too, whose addresses may have to change.</summary>
    private bool MayHaveRouter() => context.Reconciler is not null || File.Exists(_settings.DnsTableFile)
        || Directory.Exists(_settings.ProxyDirectory);

    private async Task ProgramKernelAsync(DesiredNetworkState desired, bool fullCheck, CancellationToken ct)
    {
        var reconciler = await context.EnsureReconcilerAsync(ct);
        // Not cancellable: a half-applied state would stay until the next daemon reaches the managers.
        await reconciler.ApplyAsync(desired, fullCheck, () => proxy.OnRoutesApplied(desired), CancellationToken.None);
        if (!reconciler.Maintenance.IsComplete) // the maintenance loop has work to do before tasks can join
            maintenance.Wake();
    }

    private void CompleteIfPossible(WaitingTask task, DesiredNetworkState desired, string hostError)
    {
        if (hostError.Length > 0)
            task.Done.TrySetException(new NetworkException(hostError));
        else if (task.NeedsOnlyPortRules)
            task.Done.TrySetResult(0);
        else if (context.Reconciler is { Maintenance.IsComplete: true } reconciler
            && ProxyConfigs.IsMeshReady(desired, reconciler.Mesh, task.Task))
            task.Done.TrySetResult(reconciler.Devices.TaskMtu);
    }
}
