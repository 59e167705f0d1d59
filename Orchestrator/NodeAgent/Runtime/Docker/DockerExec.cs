using System.Net;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Tunnels;
using Engine = Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Runs a client's exec command in a container.</summary>
/// <remarks>Docker cannot signal an exec command or stop it on a disconnect, so this class does both by PID.</remarks>
internal sealed class DockerExec(EngineClient engine, string containerId, TaskChannel channel, TimeProvider time)
{
    /// <summary>Docker's detach keys cannot be disabled, so this sequence is one that nobody types. Its first key must
    /// be rare too, because the engine buffers that key until the next one arrives.</summary>
    private const string DetachKeys = "ctrl-^,ctrl-@,ctrl-_,ctrl-],q,ctrl-@,z,ctrl-_";

    /// <summary>Short commands finish within this time, and so need no lookup of their PID.</summary>
    private static readonly TimeSpan LookupDelay = TimeSpan.FromMilliseconds(200);

    private string _id = "";

    public async Task<int> RunAsync(ExecStreamRequest request, CancellationToken ct)
    {
        if (request.EntrypointImage.Length > 0)
            request = request with { Command = await WithEntrypointAsync(request.Command, ct) };
        var parameters = new Engine.ContainerExecCreateParameters
        {
            Cmd = [.. request.Command], Env = [.. request.Env], WorkingDir = request.WorkingDir, User = request.User,
            TTY = request.Tty, AttachStdin = request.Stdin, AttachStdout = true, AttachStderr = true,
            DetachKeys = DetachKeys,
        };
        var warning = await OrphanWarning.FindAsync(engine, containerId, request, ct);
        _id = (await engine.RequestAsync(
            (docker, token) => docker.Exec.CreateContainerExecAsync(containerId, parameters, token), ct)).ID;
        var exec = new ExecStatus(engine, containerId, _id, time);
        var body = request.Tty ? $$"""{"Tty":true,"ConsoleSize":[{{request.Rows}},{{request.Columns}}]}""" : "{}";
        using var exchange = await EngineExchange.SendAsync(
            engine, HttpMethod.Post, $"exec/{_id}/start",
            ["Connection: Upgrade", "Upgrade: tcp", "Content-Type: application/json", $"Content-Length: {body.Length}"],
            body, ct);
        try
        {
            var status = await exchange.ReadStatusInTimeAsync(time, ct);
            if (status != HttpStatusCode.SwitchingProtocols)
                throw await exchange.ReadErrorResponseAsync(status, ct);
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
            if (warning is not null)
                await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Data, warning), ct);
            return await RelayAsync(exchange.Stream, exec, request, ct);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            if (await exec.FindProcessAsync(CancellationToken.None) is { } process)
                await (request.KillsChildrenFirst ? process.KillChildrenFirstAsync(time) : process.StopAsync(time));
            throw;
        }
    }

    /// <summary>Reads the image by its ID, because its tag may have moved since the container was created.</summary>
    private async Task<ImmutableArray<string>> WithEntrypointAsync(ImmutableArray<string> words, CancellationToken ct)
    {
        if (await engine.FindContainerAsync(containerId, ct) is not { } container
            || await engine.FindImageAsync(container.Image, ct) is not { } image)
            throw new RuntimeException(RuntimeFailure.NotFound, "the task's container or its image is gone");
        var entrypoint = image.Config?.Entrypoint is null or [""] ? [] : image.Config.Entrypoint;
        ImmutableArray<string> command = [.. entrypoint, .. words.IsEmpty ? image.Config?.Cmd ?? [] : words];
        return command.IsEmpty
            ? throw RuntimeException.Rejected("the image has neither an entrypoint nor a command: specify a command")
            : command;
    }

    private async Task<int> RelayAsync(
        NetworkStream stream, ExecStatus exec, ExecStreamRequest request, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var inputs = Task.WhenAll(
            SendInputAsync(stream, request, stop.Token), ForwardSignalsAndResizesAsync(exec, request, stop.Token));
        try
        {
            await new ExecOutputRelay(new ExecOutput(stream, request.Tty), exec, channel, time).RunAsync(ct);
            return await exec.WaitForExitCodeAsync(request.Tty, ct);
        }
        finally
        {
            await stop.CancelAndWaitAsync(inputs);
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

    private async Task ForwardSignalsAndResizesAsync(ExecStatus exec, ExecStreamRequest request, CancellationToken ct)
    {
        // The oldest supported engine ignores the size in the start request.
        if (request.Tty && await engine.NegotiateAsync(ct) == EngineClient.OldestApi)
            await ResizeAsync(request.Columns, request.Rows, ct);
        // Signals need the PID. The output relay also uses it, to detect the exit without a call to the engine.
        await Task.WhenAny(channel.Controls.WaitToReadAsync(ct).AsTask(), Task.Delay(LookupDelay, time, ct));
        await exec.FindProcessAsync(ct);
        await foreach (var frame in channel.Controls.ReadAllAsync(ct))
        {
            if (frame.Kind == TaskFrameKind.Signal)
                (await exec.FindProcessAsync(ct))?.Signal(frame.Number);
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
}
