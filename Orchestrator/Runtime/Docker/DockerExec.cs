using System.Net;
using System.Net.Sockets;
using Orchestrator.Model;
using Orchestrator.Primitives.Tunnels;
using Orchestrator.Runtime.Access;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.Runtime.Docker;

/// <summary>
/// One command of a client in a container. The engine can neither signal a command nor end it when its client leaves,
/// so the daemon does both by process id.
/// </summary>
internal sealed class DockerExec(EngineClient engine, string containerId, TaskChannel channel, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    private string _id = "";
    private CommandProcess? _process;
    private bool _hasStarted;

    /// <returns>the command's exit code</returns>
    public async Task<int> RunAsync(ExecStreamRequest request, CancellationToken ct)
    {
        var parameters = new Engine.ContainerExecCreateParameters
        {
            Cmd = [.. request.Command], Env = [.. request.Env], WorkingDir = request.WorkingDir, User = request.User,
            TTY = request.Tty, AttachStdin = request.Stdin, AttachStdout = true, AttachStderr = true,
        };
        _id = (await engine.AskAsync(
            (docker, token) => docker.Exec.CreateContainerExecAsync(containerId, parameters, token), ct)).ID;
        var body = request.Tty ? $$"""{"Tty":true,"ConsoleSize":[{{request.Rows}},{{request.Columns}}]}""" : "{}";
        using var exchange = await EngineExchange.SendAsync(
            engine, HttpMethod.Post, $"exec/{_id}/start",
            ["Connection: Upgrade", "Upgrade: tcp", "Content-Type: application/json", $"Content-Length: {body.Length}"],
            body, ct);
        try
        {
            if (await exchange.ReadStatusSoonAsync(time, ct) is var status and not HttpStatusCode.SwitchingProtocols)
                throw await exchange.ReadRefusalAsync(status, ct);
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
            return await RelayAsync(exchange.Stream, request, ct);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            if (await FindProcessAsync(CancellationToken.None) is { } process)
                await process.EndAsync(time);
            throw;
        }
    }

    private async Task<int> RelayAsync(NetworkStream stream, ExecStreamRequest request, CancellationToken ct)
    {
        using var life = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var others = Task.WhenAll(SendInputAsync(stream, request, life.Token), ControlAsync(request, life.Token));
        try
        {
            await SendOutputAsync(new ExecOutput(stream, request.Tty), ct);
            return await ExitCodeAsync(ct);
        }
        finally
        {
            await life.CancelAsync();
            await others.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task SendOutputAsync(ExecOutput output, CancellationToken ct)
    {
        while (await output.ReadAsync(ct) is { } frame)
        {
            var sending = channel.SendAsync(frame, ct).AsTask();
            while (!sending.IsCompleted)
            {
                await sending.WaitAsync(PollInterval, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                // The engine discards the output that is still unread 2 s after the command has exited.
                if (!sending.IsCompleted && _process?.IsRunning != true)
                    await output.ReadAheadAsync(ct);
            }
            await sending;
        }
    }

    private async Task SendInputAsync(NetworkStream stream, ExecStreamRequest request, CancellationToken ct)
    {
        if (!request.Stdin)
            return;
        while (await channel.ReceiveAsync(ct) is { Kind: TaskFrameKind.Data } frame)
            await stream.WriteAsync(frame.Payload, ct);
        // With a terminal, the engine would take the end of input for a detach and close the output too.
        if (!request.Tty)
            stream.Socket.Shutdown(SocketShutdown.Send);
    }

    private async Task ControlAsync(ExecStreamRequest request, CancellationToken ct)
    {
        // The oldest supported engine ignores the size in the start request.
        if (request.Tty && await engine.NegotiateAsync(ct) == EngineClient.OldestApi)
            await ResizeAsync(request.Columns, request.Rows, ct);
        // Sending the output needs the process too. The delay spares short commands this request.
        await Task.WhenAny(channel.Controls.WaitToReadAsync(ct).AsTask(), Task.Delay(PollInterval * 4, time, ct));
        await FindProcessAsync(ct);
        await foreach (var frame in channel.Controls.ReadAllAsync(ct))
        {
            if (frame.Kind == TaskFrameKind.Signal)
                (await FindProcessAsync(ct))?.Signal(frame.Number);
            else if (request.Tty)
                await ResizeAsync(frame.Size.Columns, frame.Size.Rows, ct);
        }
    }

    private async Task ResizeAsync(int columns, int rows, CancellationToken ct)
    {
        var size = new Engine.ContainerResizeParameters { Width = columns, Height = rows };
        try
        {
            await engine.AskAsync((docker, token) => docker.Exec.ResizeExecTtyAsync(_id, size, token), ct);
        }
        catch (RuntimeException)
        {
            // The command has just exited.
        }
    }

    /// <summary>The engine accepts the stream before it starts the command, so this may have to wait.</summary>
    /// <returns>null when the command is not running, or its process is not visible</returns>
    private async Task<CommandProcess?> FindProcessAsync(CancellationToken ct)
    {
        try
        {
            var start = time.GetTimestamp();
            while (!_hasStarted && time.GetElapsedTime(start) < engine.AnswerTimeout)
            {
                var seen = await InspectAsync(ct);
                if (DockerTaskAccess.ProcessOf(containerId, (int)seen.Pid) is { } leader)
                    _process = new CommandProcess(leader);
                if (HasStarted(seen))
                    _hasStarted = true;
                else
                    await Task.Delay(PollInterval, time, ct);
            }
        }
        catch (RuntimeException)
        {
            // The container or the engine is gone.
        }
        return _process;
    }

    /// <summary>The end of the output does not prove that the command has exited.</summary>
    private async Task<int> ExitCodeAsync(CancellationToken ct)
    {
        Engine.ContainerExecInspectResponse seen;
        while ((seen = await InspectAsync(ct)).Running)
            await Task.Delay(PollInterval, time, ct);
        return HasStarted(seen) && (int?)seen.ExitCode is { } code
            ? code
            : throw new RuntimeException(RuntimeFailure.Rejected, "the Docker engine did not start the command");
    }

    /// <summary>A command that could not be started has an exit code but no process.</summary>
    private static bool HasStarted(Engine.ContainerExecInspectResponse seen) => seen.Pid > 0 || seen.ExitCode > 0;

    private Task<Engine.ContainerExecInspectResponse> InspectAsync(CancellationToken ct) =>
        engine.AskAsync((docker, token) => docker.Exec.InspectContainerExecAsync(_id, token), ct);
}
