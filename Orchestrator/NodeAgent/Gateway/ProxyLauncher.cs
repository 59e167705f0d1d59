using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Networks.HelperProcess;

namespace Orchestrator.NodeAgent.Gateway;

/// <summary>Starts, replaces and stops the node's reverse proxy process. Both the daemon and its network helper process
/// do so; a file lock keeps them from starting two proxies.</summary>
internal sealed class ProxyLauncher(string directory, TimeProvider time)
{
    /// <summary>Longer than a start may take.</summary>
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(40);

    /// <summary>Holds the settings to start a proxy with. Exists while a proxy is wanted.</summary>
    private readonly string _launchFile = Path.Combine(directory, "launch");

    /// <summary>Like a PID file: the proxy's PID (0 if none), a fingerprint of its settings, and failures.</summary>
    private readonly string _pidFile = Path.Combine(directory, "current");

    private readonly ReplacedLibraries _replacedLibraries = new(time);

    internal bool IsWanted => File.Exists(_launchFile);

    private TimeSpan Now => time.GetElapsedTime(0);

    /// <summary>Starts a proxy unless one runs with this binary and network namespace, or backoff delays it.</summary>
    /// <exception cref="NetworkException">the helper does not release the lock</exception>
    internal async Task<ProxyRecord> EnsureAsync(ProxyLaunch launch, CancellationToken ct)
    {
        await using var fileLock = await LockAsync(ct);
        launch.Save(_launchFile);
        return await StartIfNeededAsync(launch);
    }

    /// <summary>Restarts a proxy that has exited. Only the daemon replaces one that runs.</summary>
    /// <exception cref="NetworkException">the daemon does not release the lock</exception>
    internal async Task RestartAsync(CancellationToken ct)
    {
        if (ProxyProcesses.IsRunning(ProxyRecord.Load(_pidFile).Pid, directory))
            return;
        await using var fileLock = await LockAsync(ct);
        if (ProxyLaunch.Load(_launchFile) is { } launch)
            await StartIfNeededAsync(launch);
    }

    /// <summary>Signals all proxies to drain, and removes the directory once they have exited.</summary>
    /// <param name="kills">kill them instead, which ends their connections at once</param>
    internal async Task StopAsync(bool kills, CancellationToken ct)
    {
        if (!Directory.Exists(directory))
            return;
        await using var fileLock = await LockAsync(ct);
        File.Delete(_launchFile);
        File.Delete(_pidFile);
        var running = ProxyProcesses.In(directory);
        foreach (var pid in running)
            if (kills)
                DetachedProgram.Kill(pid);
            else
                DetachedProgram.Terminate(pid);
        if (kills || running.IsEmpty)
            Directory.Delete(directory, recursive: true);
    }

    private async Task<ProxyRecord> StartIfNeededAsync(ProxyLaunch launch)
    {
        var (onDisk, fingerprint) = (ProxyRecord.Load(_pidFile), launch.Fingerprint());
        var hasExited = onDisk.HasProcess && !ProxyProcesses.IsRunning(onDisk.Pid, directory);
        var record = hasExited ? onDisk.Exited(Now) : onDisk;
        if (record.HasProcess && _replacedLibraries.AreUsedBy(record.Pid))
            record = record with { Fingerprint = "" }; // matches no launch, so the library update forces a replacement
        if (record.HasProcess && record.Fingerprint == fingerprint)
            record = record.WithoutFailuresIfStable(Now);
        else if (record.MayStart(Now))
        {
            // A proxy that cannot be recorded must not start, because every later check would start another one.
            record.Save(_pidFile);
            onDisk = record;
            record = await StartAsync(launch, fingerprint, record);
        }

        // Drain all other proxies, even one that was never recorded, but only once the current one listens.
        if (record.HasProcess)
            foreach (var pid in ProxyProcesses.In(directory).Remove(record.Pid))
                DetachedProgram.Terminate(pid);
        if (record != onDisk)
            record.Save(_pidFile);
        return record;
    }

    private async Task<ProxyRecord> StartAsync(ProxyLaunch launch, string fingerprint, ProxyRecord record)
    {
        try
        {
            var (pid, error) = await launch.Program.StartAsync(launch.Router, time);
            return error.Length == 0 && ProxyProcesses.IsRunning(pid, directory)
                ? record.Started(pid, fingerprint, Now)
                : record.NotStarted(error.Length > 0 ? error.Split('\n')[0] : "it exited without a message", Now);
        }
        catch (NetworkException e)
        {
            return record.NotStarted(e.Message, Now);
        }
    }

    private async Task<FileStream> LockAsync(CancellationToken ct)
    {
        var start = time.GetTimestamp();
        while (true)
            try
            {
                return new FileStream(
                    Path.Combine(directory, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            }
            catch (IOException e) when (e is not DirectoryNotFoundException)
            {
                if (time.GetElapsedTime(start) > LockTimeout)
                    throw new NetworkException($"cannot lock the proxy's directory: {e.Message}", e);
                await Task.Delay(TimeSpan.FromMilliseconds(20), time, ct);
            }
    }
}
