using Orchestrator.Client.Commands.Clustering;
using Orchestrator.Client.Commands.Info;
using Orchestrator.Client.Transport;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>Waits for a daemon that has restarted, and unlocks it.</summary>
/// <param name="unlockKey">null without autolock</param>
internal sealed class NodeRecovery(Machine machine, TimeProvider clock, string? unlockKey)
{
    public static readonly TimeSpan HealthyTime = TimeSpan.FromSeconds(5);

    /// <summary>A stopped daemon's node is still reported as ready for 15 s. If the version is unchanged, only a longer
    /// wait proves that a worker has reconnected.</summary>
    public static readonly TimeSpan ReconnectTime = TimeSpan.FromSeconds(20);

    /// <summary>Call it before the restart.</summary>
    /// <param name="info">that of <paramref name="manager"/></param>
    public static async Task<string?> UnlockKeyAsync(ApiClient manager, InfoDto info, CancellationToken ct) =>
        info.Swarm.Cluster?.Spec.EncryptionConfig?.AutoLockManagers == true
            ? await manager.GetUnlockKeyAsync(ct)
            : null;

    /// <summary>Waits until the daemon stays healthy. A new systemd invocation ID reveals a restart.</summary>
    /// <param name="problemOf">returns null for a healthy daemon</param>
    public Task WaitAsync(
        TimeSpan timeout, TimeSpan minHealthy, Func<InfoDto, Task<string?>> problemOf, CancellationToken ct)
    {
        HealthyRun? healthy = null;
        return machine.WaitAsync("come back healthy", timeout + minHealthy, async () =>
        {
            var previous = healthy;
            healthy = null; // each early return reports a problem, and so resets the timer
            var invocation = (await machine.Shell.RunAsync("query systemd", ["invocation"], ct)).Trim();
            if (invocation.Length == 0)
                return "the service is not active";
            var info = await machine.Api.GetInfoAsync(ct);
            if ((await UnlockAsync(info, ct) ?? await problemOf(info)) is { } problem)
                return problem;
            healthy = previous?.Invocation == invocation ? previous : new HealthyRun(invocation, clock.GetTimestamp());
            return clock.GetElapsedTime(healthy.Since) >= minHealthy
                ? null
                : "the daemon keeps restarting or disconnecting";
        }, ct);
    }

    /// <returns>a problem if the manager had to be unlocked, which outdates <paramref name="info"/></returns>
    public async Task<string?> UnlockAsync(InfoDto info, CancellationToken ct)
    {
        if (info.Swarm.LocalNodeState != "locked" || unlockKey is null)
            return null;
        machine.Report("unlocking the manager");
        await machine.Api.UnlockSwarmAsync(unlockKey, ct);
        return "the manager was locked";
    }

    private sealed record HealthyRun(string Invocation, long Since);
}
