using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Networks.Firewall;
using Orchestrator.NodeAgent.Networks.Firewall.InputRules;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Runs <see cref="NetworkMaintenance"/>, the slow work that starting tasks wait for. It also reports the
/// host's routes and firewall, and saves the view of the cluster for use after a reboot.</summary>
internal sealed partial class NetworkMaintenanceLoop(NetworkContext context, TimeProvider time, ILogger logger)
    : IDisposable
{
    /// <summary>Short, because DNS fails without its helper process, and a check costs three file lookups.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly Signal _wake = new(time);
    private readonly ViewFile _viewFile = new(context.Settings);
    private readonly FirewallWatch _firewall = new(context, time);
    private volatile string _error = "";
    private volatile string _firewallError = "";
    private volatile bool _watchesFirewall;

    /// <summary>Held during each pass.</summary>
    public SemaphoreSlim Lock { get; } = new(1);

    /// <summary>Why tasks cannot join networks although routing works; empty if they can.</summary>
    public string Error => _error is { Length: > 0 } error ? error : _firewallError;

    public void Wake() => _wake.Set();

    /// <summary>Reads the host's firewall now, and from then on whenever it changes.</summary>
    public async Task ReadFirewallAsync(CancellationToken ct)
    {
        await _firewall.RefreshAsync(ct);
        _watchesFirewall = true;
    }

    public async Task RunAsync(CancellationToken ct)
    {
        var (failures, checkedAt) = (0, time.GetTimestamp());
        using var routingChanges = NetlinkMonitor.ForRouting(context.Settings.HostNetns);
        using var ruleChanges = NetlinkMonitor.ForNftables(context.Settings.HostNetns);
        ReportHostRoutes();
        while (true)
        {
            await _wake.WaitAsync(DelayAfter(failures), ct);
            var fullCheck = failures > 0 || time.GetElapsedTime(checkedAt) >= context.Settings.CheckInterval;
            if (fullCheck)
                checkedAt = time.GetTimestamp();
            try
            {
                if (routingChanges.Drain() != 0 || fullCheck)
                    ReportHostRoutes();
                var rulesMayHaveChanged = fullCheck && (ruleChanges.Drain() != 0 || failures > 0
                    || HostFirewall.HasLegacyTables(context.Settings.HostNetns));
                await MaintainAsync(fullCheck, rulesMayHaveChanged, ct);
                failures = 0;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                failures++;
                _error = e.Message;
                context.Fail(e);
            }
        }
    }

    /// <summary>A loop of its own: a new interface has no published ports until it is seen, so neither a failing
    /// nor a slow maintenance may delay that.</summary>
    public async Task WatchFirewallAsync(CancellationToken ct)
    {
        var failures = 0;
        while (true)
        {
            await Task.Delay(DelayAfter(failures), time, ct);
            try
            {
                if (_watchesFirewall)
                    await _firewall.RefreshAsync(ct);
                _firewallError = "";
                if (failures > 0)
                    context.RequestApply(); // withdraws the error from the status
                failures = 0;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                failures++;
                _firewallError = e.Message;
                context.Fail(e);
            }
        }
    }

    public void Dispose()
    {
        _firewall.Dispose();
        Lock.Dispose();
    }

    private TimeSpan DelayAfter(int failures) =>
        failures == 0 ? time.UntilNext(PollInterval) : NetworkContext.Retry.Delay(failures, 0);

    private void ReportHostRoutes()
    {
        var routes = HostRoutes.Read(context.Settings.HostNetns);
        context.UpdateStatus(before => before.Routes.SequenceEqual(routes) ? before : before with { Routes = routes });
    }

    private async Task MaintainAsync(bool fullCheck, bool rulesMayHaveChanged, CancellationToken ct)
    {
        using var permit = await Lock.AcquireAsync(ct);
        if (context.IsRemoved || context.Reconciler?.Maintenance is not { } maintenance)
            return;
        var hadPendingWork = !maintenance.IsComplete || _error.Length > 0;
        if (await maintenance.RunAsync(fullCheck, rulesMayHaveChanged, ct) is not { } view)
            return;
        _error = "";
        if (hadPendingWork)
            context.RequestApply(); // tasks may be waiting for the maintenance
        if (hadPendingWork || fullCheck || _viewFile.IsUrgent(view))
            Save(view);
    }

    /// <summary>A failed save, as on a full disk, only affects the view that is used after a reboot.</summary>
    private void Save(NetworkView view) =>
        FileErrors.Try(() => _viewFile.Save(view), e => LogNotSaved(logger, e.Message));

    [LoggerMessage(LogLevel.Warning,
        "Cannot save the network state, so after a reboot this host's networks will wait for a manager: {Reason}")]
    private static partial void LogNotSaved(ILogger logger, string reason);
}
