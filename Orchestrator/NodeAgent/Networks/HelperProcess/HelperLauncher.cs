namespace Orchestrator.NodeAgent.Networks.HelperProcess;

/// <summary>Starts and stops the <see cref="Helper"/> process. It serves the Docker network plugin, and DNS in
/// the router: the network namespace that forwards the node's overlay traffic.</summary>
/// <param name="binary">path of this program</param>
public sealed class HelperLauncher(HelperOptions options, string binary, TimeProvider time)
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>A small heap, workstation GC, no diagnostics server and no tiered compilation.</summary>
    private static readonly (string Name, string Value)[] Settings =
    [
        ("DOTNET_gcServer", "0"), ("DOTNET_gcConcurrent", "0"), ("DOTNET_GCgen0size", "80000"),
        ("DOTNET_GCConserveMemory", "7"), ("DOTNET_TieredCompilation", "0"), ("DOTNET_TieredPGO", "0"),
        ("DOTNET_EnableDiagnostics", "0"), ("DOTNET_DbgEnableMiniDump", "0"), ("MALLOC_ARENA_MAX", "1"),
    ];

    /// <summary>Ensures that a helper from this binary serves the router's network namespace. Replaces an outdated one
    /// without dropping a request. Cheap when there is nothing to do.</summary>
    /// <exception cref="NetworkException">the helper fails to start</exception>
    public async Task EnsureAsync(CancellationToken ct)
    {
        // A recreated router has a new inode, and needs new sockets.
        var hash = $"{StableHash.Of($"{FileStamp.Of(binary)} {FileStamp.Of(options.Router)?.Inode} {options}"):x16}";
        if (HelperPidFile.Load(options.PidFile) is { IsRunning: true } record && record.ConfigHash == hash
            && (options.Plugin.Length == 0 || File.Exists(options.Plugin)))
            return;
        ct.ThrowIfCancellationRequested();
        Directory.CreateDirectory(options.Directory);
        var (_, error) = await new DetachedProgram(binary, options.Arguments(hash), Settings).StartAsync("", time);
        if (HelperPidFile.Load(options.PidFile) is not { IsRunning: true } started || started.ConfigHash != hash)
            throw new NetworkException($"the network helper failed to start: {error}");
    }

    /// <summary>Stops the helper, if there is one, when the node leaves its cluster.</summary>
    public async Task StopAsync()
    {
        await StopAsync(HelperPidFile.Load(options.PidFile), time);
        foreach (var left in new[] { options.PidFile, options.Plugin }.Where(File.Exists))
            File.Delete(left);
    }

    /// <summary>Lets the helper finish its pending requests, and kills it after a timeout.</summary>
    internal static async Task StopAsync(HelperPidFile? helper, TimeProvider time)
    {
        if (helper is not { IsRunning: true } || helper.Pid == Environment.ProcessId)
            return;
        DetachedProgram.Terminate(helper.Pid);
        var start = time.GetTimestamp();
        while (helper.IsRunning)
        {
            if (time.GetElapsedTime(start) > StopTimeout)
                DetachedProgram.Kill(helper.Pid);
            await Task.Delay(PollInterval, time, CancellationToken.None);
        }
    }
}
