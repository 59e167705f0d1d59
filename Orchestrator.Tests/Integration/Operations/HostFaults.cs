namespace Orchestrator.Tests.Integration.Operations;

/// <summary>Injects the fault of a round, and repairs it after its duration.</summary>
internal sealed class HostFaults(Site site, EngineWatch watch)
{
    /// <summary>Runs before the round's operations, so that these meet a budget that is already used up.</summary>
    public async Task PrepareAsync(HostFault fault)
    {
        if (fault.Kind != FaultKind.NodeDown)
            return;
        site.Transcript.Add($"fault: host{fault.Host} is disconnected");
        await site.Lab.Cut(fault.Host);
        await site.WaitUntilDownAsync(fault.Host);
        watch.Record(fault.Host, Happening.HostDown);
    }

    public async Task InjectAsync(HostFault fault)
    {
        if (fault.Kind == FaultKind.None)
            return;
        int[] hosts = fault.Kind switch
        {
            FaultKind.KillLeader => [await site.LeaderAsync()],
            FaultKind.KillManagers => Site.Managers,
            _ => [fault.Host],
        };
        await Task.Delay(fault.Delay, TimeProvider.System);
        await Task.WhenAll(hosts.Select(async host =>
        {
            site.Transcript.Add($"fault: {fault.Kind} on host{host}");
            var repair = await BreakAsync(fault.Kind, host);
            await Task.Delay(fault.Duration, TimeProvider.System);
            watch.Record(host, Happening.HostBack);
            await repair();
            site.Transcript.Add($"fault: host{host} is repaired");
        }));
    }

    /// <returns>the repair</returns>
    private async Task<Func<Task>> BreakAsync(FaultKind kind, int host)
    {
        switch (kind)
        {
            case FaultKind.Partition or FaultKind.NodeDown:
                await site.Lab.Cut(host);
                return () => site.Lab.Heal(host);
            case FaultKind.RestartEngine or FaultKind.CrashEngine:
                watch.Record(host, Happening.HostLost);
                await (kind == FaultKind.CrashEngine ? site.Lab.CrashEngine(host) : site.Lab.StopEngine(host));
                return () => site.Lab.StartEngine(host);
            case FaultKind.Reboot:
                watch.Record(host, Happening.HostLost);
                await site.Lab.Reboot(host);
                return site.Daemon(host).StartAgainAsync;
            default:
                await site.Daemon(host).Kill9Async();
                return site.Daemon(host).StartAgainAsync;
        }
    }
}
