using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.TaskAccess;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Runs a client's exec command in a container.</summary>
/// <remarks>Docker cannot signal an exec command or stop it on a disconnect, so this class does both by PID.</remarks>
internal sealed class DockerExec(EngineClient engine, string containerId, TaskChannel channel, TimeProvider time)
{
    /// <summary>Docker's detach keys cannot be disabled, so this sequence is one that nobody types. Its first key must
    /// be rare too, because the engine buffers that key until the next one arrives.</summary>
    private const string DetachKeys = "ctrl-^,ctrl-@,ctrl-_,ctrl-],q,ctrl-@,z,ctrl-_";

    /// <summary>The read-ahead buffer's limit. The engine and the pipes before it hold about 1.5 MB.</summary>
    private const int MaxReadAheadBytes = 8 << 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a command with a TTY may keep running after its output has ended.</summary>
    private static readonly TimeSpan TerminalGrace = TimeSpan.FromSeconds(3);

    private string _id = "";
    private CommandProcess? _process;
    private bool _hasStarted;
    private bool _hasExited;

    /// <returns>the command's exit code</returns>
    public async Task<int> RunAsync(ExecStreamRequest request, CancellationToken ct)
    {
        var parameters = new Engine.ContainerExecCreateParameters
        {
            Cmd = [.. request.Command], Env = [.. request.Env], WorkingDir = request.WorkingDir, User = request.User,
            TTY = request.Tty, AttachStdin = request.Stdin, AttachStdout = true, AttachStderr = true,
            DetachKeys = DetachKeys,
        };
        var warning = await OrphanWarning.FindAsync(engine, containerId, request, ct);
        _id = (await engine.RequestAsync(
            (docker, token) => docker.Exec.CreateContainerExecAsync(containerId, parameters, token), ct)).ID;
        var body = request.Tty ? $$"""{"Tty":true,"ConsoleSize":[{{request.Rows}},{{request.Columns}}]}""" : "{}";
        using var exchange = await EngineExchange.SendAsync(
            engine, HttpMethod.Post, $"exec/{_id}/start",
            ["Connection: Upgrade", "Upgrade: tcp", "Content-Type: application/json", $"Content-Length: {body.Length}"],
            body, ct);
        try
        {
            if (await exchange.ReadStatusInTimeAsync(time, ct) is var status and not HttpStatusCode.SwitchingProtocols)
                throw await exchange.ReadErrorResponseAsync(status, ct);
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
            if (warning is not null)
                await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Data, warning), ct);
            return await RelayAsync(exchange.Stream, request, ct);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            if (await FindProcessAsync(CancellationToken.None) is { } process)
                await (request.KillsChildrenFirst ? process.KillChildrenFirstAsync(time) : process.StopAsync(time));
            throw;
        }
    }

    private async Task<int> RelayAsync(NetworkStream stream, ExecStreamRequest request, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var inputs = Task.WhenAll(
            SendInputAsync(stream, request, stop.Token), ForwardSignalsAndResizesAsync(request, stop.Token));
        try
        {
            await SendOutputAsync(new ExecOutput(stream, request.Tty), ct);
            return await ExitCodeAsync(request.Tty, ct);
        }
        finally
        {
            await stop.CancelAsync();
            await inputs.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Relays the output. The engine discards output that is still unread 2 s after the command has exited.
    /// So while a slow client blocks a send, this polls for the exit, and then buffers the remaining output.</summary>
    private async Task SendOutputAsync(ExecOutput output, CancellationToken ct)
    {
        var checkedAt = time.GetTimestamp();
        while (await output.ReadAsync(ct) is { } frame)
        {
            var sending = channel.SendAsync(frame, ct).AsTask();
            while (!sending.IsCompleted)
            {
                await sending.WaitAsync(PollInterval, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (time.GetElapsedTime(checkedAt) < PollInterval * 2)
                    continue;
                if (!_hasExited)
                    _hasExited = _process is null ? await QueryHasExitedAsync(output, ct) : !_process.IsRunning;
                if (_hasExited)
                    await output.ReadAheadAsync(MaxReadAheadBytes, ct);
                checkedAt = time.GetTimestamp();
            }
            await sending;
        }
    }

    /// <summary>If the engine responds slowly, it may be blocked on the unread output, so this buffers output too. It
    /// fills only half of the buffer, in case the engine was merely slow and the command is still running.</summary>
    private async Task<bool> QueryHasExitedAsync(ExecOutput output, CancellationToken ct)
    {
        using var query = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var reading = ReadAheadLaterAsync(query.Token);
        try
        {
            return await InspectAsync(ct) is { Running: false } exec && HasStarted(exec);
        }
        catch (RuntimeException)
        {
            return false; // if the engine is gone, the output ends too
        }
        finally
        {
            await query.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ReadAheadLaterAsync(CancellationToken token)
        {
            await Task.Delay(PollInterval * 4, time, token);
            await output.ReadAheadAsync(MaxReadAheadBytes / 2, token);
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

    private async Task ForwardSignalsAndResizesAsync(ExecStreamRequest request, CancellationToken ct)
    {
        // The oldest supported engine ignores the size in the start request.
        if (request.Tty && await engine.NegotiateAsync(ct) == EngineClient.OldestApi)
            await ResizeAsync(request.Columns, request.Rows, ct);
        // Signals and SendOutputAsync need the PID. The lookup is delayed, so that short commands finish without it.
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
            await engine.RequestAsync((docker, token) => docker.Exec.ResizeExecTtyAsync(_id, size, token), ct);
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
            while (!_hasStarted && time.GetElapsedTime(start) < engine.ResponseTimeout)
            {
                var exec = await InspectAsync(ct);
                if (DockerTaskAccess.ProcessOf(containerId, (int)exec.Pid) is { } leader)
                    _process = new CommandProcess(leader);
                if (HasStarted(exec))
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

    private async Task<int> ExitCodeAsync(bool isTerminal, CancellationToken ct)
    {
        var exec = await WaitForExitAsync(isTerminal, ct);
        // Some engines report a detach as an exit with code 126, and leave the command running.
        if (isTerminal && HasStarted(exec) && await FindProcessAsync(ct) is { IsRunning: true } detached)
            await detached.StopAsync(time);
        return HasStarted(exec) && (int?)exec.ExitCode is { } code
            ? code
            : throw new RuntimeException(RuntimeFailure.Rejected, "the Docker engine did not start the command");
    }

    /// <summary>A command may keep running after its output has ended. With a TTY, that means that the terminal was
    /// detached. The user can then no longer interrupt the command, so it is stopped.</summary>
    private async Task<Engine.ContainerExecInspectResponse> WaitForExitAsync(bool isTerminal, CancellationToken ct)
    {
        Engine.ContainerExecInspectResponse exec;
        for (var start = time.GetTimestamp(); (exec = await InspectAsync(ct)).Running;)
        {
            var isDetached = isTerminal && time.GetElapsedTime(start) > TerminalGrace;
            if (isDetached && await FindProcessAsync(ct) is { IsRunning: true } process)
                await process.StopAsync(time);
            if (isDetached && time.GetElapsedTime(start) > TerminalGrace + engine.ResponseTimeout)
                throw new RuntimeException(
                    RuntimeFailure.Rejected, "the Docker engine closed the terminal, but the command still runs");
            await Task.Delay(PollInterval, time, ct);
        }
        return exec;
    }

    /// <summary>A command that could not be started has an exit code but no process.</summary>
    private static bool HasStarted(Engine.ContainerExecInspectResponse exec) => exec.Pid > 0 || exec.ExitCode > 0;

    private Task<Engine.ContainerExecInspectResponse> InspectAsync(CancellationToken ct) =>
        engine.RequestAsync((docker, token) => docker.Exec.InspectContainerExecAsync(_id, token), ct);
}
