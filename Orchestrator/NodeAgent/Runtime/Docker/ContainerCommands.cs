using Docker.DotNet;
using Orchestrator.NodeAgent.Runtime.TaskAccess;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

internal sealed class ContainerCommands(EngineClient client, TimeProvider time)
{
    /// <inheritdoc cref="IContainerRuntime.ExecuteAsync"/>
    /// <param name="checks">lists the command while it runs; null unless it is a probe</param>
    public async Task<ExecResult> RunAsync(
        string containerId, ImmutableArray<string> command, TimeSpan timeout, ContainerChecks? checks,
        CancellationToken ct)
    {
        var parameters = new Engine.ContainerExecCreateParameters
        {
            Cmd = [.. command], AttachStdout = true, AttachStderr = true,
        };
        var id = (await client.RequestAsync(
            (docker, token) => docker.Exec.CreateContainerExecAsync(containerId, parameters, token), ct)).ID;
        checks?.AddProbe(id);
        try
        {
            return await RunExecAsync(containerId, id, timeout, ct);
        }
        finally
        {
            checks?.RemoveProbe(id);
        }
    }

    private async Task<ExecResult> RunExecAsync(string containerId, string id, TimeSpan timeout, CancellationToken ct)
    {
        var output = new OutputTail();
        using var stream = await client.RequestAsync(
            (docker, token) => docker.Exec.StartContainerExecAsync(id, new(), token), ct);
        var hasEnded = await ReadAsync(stream, output, timeout, ct);
        var exec = await client.RequestAsync((docker, token) => docker.Exec.InspectContainerExecAsync(id, token), ct);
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
        MultiplexedStream stream, OutputTail output, TimeSpan timeout, CancellationToken ct)
    {
        using var timer = new CancellationTokenSource(timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timer.Token);
        await using var closing = linked.Token.Register(stream.Dispose);
        var buffer = new byte[4096];
        try
        {
            while (await stream.ReadOutputAsync(buffer, 0, buffer.Length, linked.Token) is { EOF: false } read)
                output.Add(buffer.AsSpan(0, read.Count));
            return !linked.IsCancellationRequested;
        }
        catch (Exception) when (linked.IsCancellationRequested)
        {
            ct.ThrowIfCancellationRequested();
            return false;
        }
        catch (IOException e)
        {
            throw client.ConnectionLost(e);
        }
    }
}
