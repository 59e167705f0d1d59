using Docker.DotNet;
using Orchestrator.NodeAgent.Runtime.TaskAccess;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal sealed class ContainerCommands(EngineClient client, TimeProvider time)
{
    /// <inheritdoc cref="IContainerRuntime.ExecuteAsync"/>
    public async Task<ExecResult> RunAsync(
        string containerId, ImmutableArray<string> command, TimeSpan limit, CancellationToken ct)
    {
        var wanted = new Engine.ContainerExecCreateParameters
        {
            Cmd = [.. command], AttachStdout = true, AttachStderr = true,
        };
        var id = (await client.AskAsync(
            (docker, token) => docker.Exec.CreateContainerExecAsync(containerId, wanted, token), ct)).ID;
        var output = new OutputTail();
        using var stream = await client.AskAsync(
            (docker, token) => docker.Exec.StartContainerExecAsync(id, new(), token), ct);
        var hasEnded = await ReadAsync(stream, output, limit, ct);
        var exec = await client.AskAsync((docker, token) => docker.Exec.InspectContainerExecAsync(id, token), ct);
        if (hasEnded && !exec.Running)
            return new ExecResult((int?)exec.ExitCode, output.Text);
        // The engine cannot stop an exec, and hung commands would accumulate in the container.
        if (DockerTaskAccess.ProcessOf(containerId, (int)exec.Pid) is { } leader)
            await new CommandProcess(leader).KillChildrenFirstAsync(time);
        return new ExecResult(null, output.Text);
    }

    /// <summary>Docker.DotNet's stream ignores a read's cancellation token, so it is closed instead.</summary>
    /// <returns>false on timeout</returns>
    private async Task<bool> ReadAsync(
        MultiplexedStream stream, OutputTail output, TimeSpan limit, CancellationToken ct)
    {
        using var timer = new CancellationTokenSource(limit, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timer.Token);
        await using var closing = either.Token.Register(stream.Dispose);
        var buffer = new byte[4096];
        try
        {
            while (await stream.ReadOutputAsync(buffer, 0, buffer.Length, either.Token) is { EOF: false } read)
                output.Add(buffer.AsSpan(0, read.Count));
            return !either.IsCancellationRequested;
        }
        catch (Exception) when (either.IsCancellationRequested)
        {
            ct.ThrowIfCancellationRequested();
            return false;
        }
        catch (IOException e)
        {
            throw client.Lost(e);
        }
    }
}
