using System.Net.Sockets;
using System.Runtime.InteropServices;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Serialization;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.NodeAgent.Gateway.Proxy;
using Orchestrator.NodeAgent.Gateway.Proxy.Connections;
using Orchestrator.NodeAgent.Gateway.Proxy.Reporting;
using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.Executable.EntryPoints;

/// <summary>The entry point of a <see cref="ProxyServer"/>. It drops root before it accepts a connection.</summary>
internal static class ProxyProgram
{
    internal static async Task<int> RunAsync(string[] arguments)
    {
        try
        {
            var options = ProxyOptions.Parse(arguments);
            if (options.Detaches)
            {
                ShimProcess.Detach();
                _ = LibC.signal(LibC.SIGTERM, LibC.SIG_DFL);

                // Drop the daemon's inherited OOM protection: the proxy restarts faster than a task would.
                await File.WriteAllTextAsync("/proc/self/oom_score_adj", "0");
            }
            await ServeAsync(options, TimeProvider.System);
            return 0;
        }
        catch (Exception e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }
    }

    private static async Task ServeAsync(ProxyOptions options, TimeProvider time)
    {
        var terminated = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var signal = PosixSignals.Handle(PosixSignal.SIGTERM, () => terminated.TrySetResult());

        // The daemon writes the config file, then sends it to every control socket. Listening first misses no update.
        var pid = Environment.ProcessId;
        using var control = new ControlSocket(Path.Combine(options.RuntimeDirectory, ProxyFiles.Socket(pid)));
        var state = new ProxyState($"{pid}-{time.GetUtcNow().ToUnixTimeMilliseconds()}", time);
        state.Apply(RecordSerializer.Deserialize<ProxyConfig>(
            await File.ReadAllBytesAsync(Path.Combine(options.RuntimeDirectory, ProxyFiles.Config))));
        ImmutableArray<(ListenerKind Kind, Socket Socket)> listeners =
            [.. options.Listeners.Select(listener => (listener.Kind, ProxySockets.Bind(listener)))];
        await using var server = new ProxyServer(listeners, state, new ProxyLimits(), time);
        var log = OpenAccessLog(options, time);
        if (options.User is { } user)
            DropPrivileges(user);
        await server.StartAsync(log);
        if (options.Detaches)
            ShimProcess.CloseStandardStreams();

        await using var activations = control.Activations = new ActivationFeed(server.Held, time);
        using var ended = new CancellationTokenSource();
        List<Task> loops = [control.RunAsync(server.Respond, time, ended.Token)];
        if (log is not null)
            loops.Add(log.RunAsync());
        var idleMemory = IdleMemory.RunAsync(time, IdleMemory.LightTraffic, ended.Token);
        await Task.WhenAny([terminated.Task, .. loops]);
        await ListenerHandover.PrepareAsync(listeners.Select(listener => listener.Socket), time);
        await server.DrainAsync();
        await ended.CancelAsync();
        log?.Complete();
        await idleMemory.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(loops);
    }

    private static void DropPrivileges(uint user)
    {
        if (LibC.setgroups(0, []) != 0 || LibC.setgid(user) != 0 || LibC.setuid(user) != 0)
            throw new IOException($"cannot change to user {user}: {Errno.Message}");

        // .NET loads no certificate without a home directory, and this user has no account that would name one.
        Environment.SetEnvironmentVariable("HOME", "/nonexistent");
    }

    /// <returns>null if the log is disabled or cannot be created; the proxy then serves requests without it</returns>
    private static AccessLogWriter? OpenAccessLog(ProxyOptions options, TimeProvider time)
    {
        if (options.AccessLogDirectory is not { Length: > 0 } directory)
            return null;
        try
        {
            DataPaths.Create(directory);
            if (options.User is { } user && LibC.chown(directory, user, user) != 0)
                return null;

            // Only root may traverse the directories above it.
            Directory.SetCurrentDirectory(directory);
            return new AccessLogWriter("/proc/self/cwd", time);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
