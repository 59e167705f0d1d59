using Orchestrator.NodeAgent.Runtime.TaskAccess;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Polls the Docker engine for the process and the exit code of one exec command.</summary>
internal sealed class ExecStatus(EngineClient engine, string containerId, string execId, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a command with a TTY may keep running after its output has ended.</summary>
    private static readonly TimeSpan TerminalGrace = TimeSpan.FromSeconds(3);

    private bool _isLookupDone;

    /// <summary>Null until <see cref="FindProcessAsync"/>, which may run concurrently, has found the process.</summary>
    public CommandProcess? FoundProcess { get; private set; }

    /// <summary>The engine accepts the stream before it starts the command, so this may have to wait.</summary>
    /// <returns>null when the command is not running, or its process is not visible</returns>
    public async Task<CommandProcess?> FindProcessAsync(CancellationToken ct)
    {
        try
        {
            var start = time.GetTimestamp();
            while (!_isLookupDone && time.GetElapsedTime(start) < engine.ResponseTimeout)
            {
                var exec = await InspectAsync(ct);
                if (DockerTaskAccess.ProcessOf(containerId, (int)exec.Pid) is { } leader)
                    FoundProcess = new CommandProcess(leader);
                if (HasAttemptedStart(exec))
                    _isLookupDone = true;
                else
                    await Task.Delay(PollInterval, time, ct);
            }
        }
        catch (RuntimeException)
        {
            // The container or the engine is gone.
        }
        return FoundProcess;
    }

    public async Task<bool> HasExitedAsync(CancellationToken ct)
    {
        var exec = await InspectAsync(ct);
        return !exec.Running && HasAttemptedStart(exec);
    }

    /// <summary>Call this after the command's output has ended.</summary>
    public async Task<int> WaitForExitCodeAsync(bool isTerminal, CancellationToken ct)
    {
        var exec = await WaitForExitAsync(isTerminal, ct);
        // Some engines report a detach as an exit with code 126, and leave the command running.
        if (isTerminal && HasAttemptedStart(exec))
            await StopIfRunningAsync(ct);
        return HasAttemptedStart(exec) && (int?)exec.ExitCode is { } code
            ? code
            : throw RuntimeException.Rejected("the Docker engine did not start the command");
    }

    /// <summary>A command may keep running after its output has ended. With a TTY, that means that the terminal was
    /// detached. The user can then no longer interrupt the command, so it is stopped.</summary>
    private async Task<Engine.ContainerExecInspectResponse> WaitForExitAsync(bool isTerminal, CancellationToken ct)
    {
        var start = time.GetTimestamp();
        while (true)
        {
            var exec = await InspectAsync(ct);
            if (!exec.Running)
                return exec;
            if (isTerminal && time.GetElapsedTime(start) > TerminalGrace)
            {
                await StopIfRunningAsync(ct);
                if (time.GetElapsedTime(start) > TerminalGrace + engine.ResponseTimeout)
                    throw RuntimeException.Rejected(
                        "the Docker engine closed the terminal, but the command still runs");
            }
            await Task.Delay(PollInterval, time, ct);
        }
    }

    private async Task StopIfRunningAsync(CancellationToken ct)
    {
        if (await FindProcessAsync(ct) is { IsRunning: true } process)
            await process.StopAsync(time);
    }

    /// <summary>A successful start leaves a PID. A failed start leaves only an exit code.</summary>
    private static bool HasAttemptedStart(Engine.ContainerExecInspectResponse exec) =>
        exec.Pid > 0 || exec.ExitCode > 0;

    private Task<Engine.ContainerExecInspectResponse> InspectAsync(CancellationToken ct) =>
        engine.RequestAsync((docker, token) => docker.Exec.InspectContainerExecAsync(execId, token), ct);
}
