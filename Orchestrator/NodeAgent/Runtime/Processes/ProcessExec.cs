using System.ComponentModel;
using System.Globalization;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.TaskAccess;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// Runs a client's exec command with the user, environment, directory, limits, namespaces and cgroups of a task. It
/// runs in an <see cref="AccessHelper"/>, whose exit ends the threads that still block.
/// </summary>
internal sealed class ProcessExec(ProcessPlan task, RunRecord run, TaskChannel channel, TimeProvider time)
{
    private const int PollMilliseconds = 100;

    /// <summary>More than the pipes can hold of the output of a command that has exited.</summary>
    private const int MaxBytesAfterExit = 4 << 20;

    /// <summary>How long background processes that inherited the output can delay the exit code.</summary>
    private static readonly TimeSpan OutputGrace = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TaskCheckInterval = TimeSpan.FromSeconds(1);

    internal async Task<int> RunAsync(ExecStreamRequest request, CancellationToken ct)
    {
        var account = request.User.Length == 0 ? null : FindAccount(request.User);
        var streams = new CommandStreams(request.Tty, (account ?? TaskAccount.Of(task))?.User);
        streams.Resize(request.Columns, request.Rows);
        await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Ready), ct);
        int pid;
        try
        {
            pid = await DedicatedThread.RunIsolatedAsync(() => Start(request, account, streams));
        }
        catch (StartException e)
        {
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.Stderr, $"{e.Message}\n"), ct);
            return e.ExitCode;
        }

        return await RelayAsync(pid, streams, request.Stdin, ct);
    }

    /// <summary>Relays input, output, signals and resizes until the command exits. Stops the command if the client
    /// disconnects or the task ends.</summary>
    private async Task<int> RelayAsync(int pid, CommandStreams streams, bool hasInput, CancellationToken ct)
    {
        // If /proc has no entry, the stand-in still identifies the command's session, whose ID is the PID.
        var process = new CommandProcess(ProcFiles.Read(pid) ?? new ProcEntry(pid, Parent: 0, Session: pid, 'R'));
        var exit = DedicatedThread.RunAsync(() => ShimProcess.AwaitExit(pid));
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var token = lifetime.Token;
        _ = DedicatedThread.RunAsync(() => CopyInputToCommand(streams, hasInput, token));
        var watchers = Task.WhenAll(
            ApplySignalsAndResizesAsync(streams, process, token), StopWithTaskAsync(process, token));
        try
        {
            await DedicatedThread.RunAsync(() => CopyOutputToClient(streams, exit, ct));
            return await exit.WaitAsync(ct);
        }
        catch (OperationCanceledException)
        {
            await process.StopAsync(time);
            throw;
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(watchers);
        }
    }

    private static HostAccount FindAccount(string user) => LibC.geteuid() == 0
        ? HostAccounts.Find(user, [])
        : throw RuntimeException.Rejected($"cannot switch to user {user}: swarmnet does not run as root on this node");

    private int Start(ExecStreamRequest request, HostAccount? account, CommandStreams streams)
    {
        AccessHelper.EnterNamespaces(task, run);
        var directory = request.WorkingDir.Length > 0 ? request.WorkingDir : task.Directory;
        if (!Directory.Exists(directory))
            throw new StartException(Shim.NotExecutable, $"no such directory: {directory}");
        Directory.SetCurrentDirectory(directory);
        ImmutableArray<string> env = [.. Variables(request, account)];
        var name = request.Command[0];
        var program = ProgramPath.Find(name, ProcessPlanner.SearchPathOf(env), directory) ?? throw (
            name.Contains('/', StringComparison.Ordinal) && Path.Exists(name)
                ? new StartException(Shim.NotExecutable, $"{name} is not executable")
                : new StartException(Shim.NotFound, $"no such program: {name}"));
        // The task's argv begins with wrapper programs, which the command needs too.
        var prefix = account is null ? task.Argv[..task.PrefixLength] : TaskAccount.PrefixFor(task, account);
        var command = task with { Argv = [.. prefix, program, .. request.Command[1..]], Env = env };
        TaskCgroup.TryWrite("/proc/self/oom_score_adj", task.OomScoreAdj.ToString(CultureInfo.InvariantCulture));
        try
        {
            return new TaskCgroup(task.Cgroups).SpawnInside(task.Limits, () => streams.Start(command));
        }
        catch (Win32Exception e)
        {
            throw new StartException(Shim.NotExecutable, $"cannot start {name}: {e.Message}");
        }
    }

    /// <summary>Of two variables with one name, the later one applies.</summary>
    private IEnumerable<string> Variables(ExecStreamRequest request, HostAccount? account)
    {
        string[] terminal = request.Tty ? ["TERM=xterm"] : [];
        string[] home = account is null ? [] : [$"HOME={account.Home}"];
        return terminal.Concat(task.Env).Concat(home).Concat(request.Env)
            .GroupBy(variable => variable.Split('=')[0], StringComparer.Ordinal).Select(same => same.Last());
    }

    private void CopyInputToCommand(CommandStreams streams, bool hasInput, CancellationToken ct)
    {
        using var source = new ChannelStream(channel, _ => { }, ct);
        using var target = new DescriptorStream(streams.Input);
        try
        {
            if (hasInput)
                source.CopyTo(target);
            // Not after a lost connection: the command would take truncated input for complete.
            streams.CloseInput();
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or InvalidDataException)
        {
            // The command has closed its input, or the client has disconnected.
        }
    }

    /// <summary>Copies until all outputs have ended. Background processes may keep them open, so after the command's
    /// exit and <see cref="OutputGrace"/>, it copies only what is already in the pipes.</summary>
    private void CopyOutputToClient(CommandStreams streams, Task exit, CancellationToken ct)
    {
        using var client = new ChannelStream(channel, _ => { }, ct);
        PollFd[] outputs = [.. streams.Outputs.Select(fd => new PollFd { Fd = fd, Events = Posix.POLLIN })];
        var buffer = new byte[TaskFrame.MaxPayloadBytes];
        long? exitedAt = null;
        long bytesAfterExit = 0;
        while (Array.Exists(outputs, output => output.Fd >= 0))
        {
            ct.ThrowIfCancellationRequested();
            exitedAt ??= exit.IsCompleted ? time.GetTimestamp() : null;
            var isGraceOver = exitedAt is { } at && time.GetElapsedTime(at) > OutputGrace;
            var ready = Posix.poll(outputs, (nuint)outputs.Length, isGraceOver ? 0 : PollMilliseconds);
            if (isGraceOver && (ready == 0 || bytesAfterExit > MaxBytesAfterExit))
                return;
            for (var i = 0; ready > 0 && i < outputs.Length; i++)
            {
                var count = CopyIfReady(ref outputs[i], i == 0 ? TaskFrameKind.Data : TaskFrameKind.Stderr);
                if (exitedAt is not null)
                    bytesAfterExit += count;
            }
        }

        int CopyIfReady(ref PollFd output, TaskFrameKind kind)
        {
            if (output.Returned == 0)
                return 0;
            var count = (int)Posix.read(output.Fd, buffer, buffer.Length);
            if (count > 0)
                client.Send(new(kind, buffer.AsMemory(0, count)));
            else if (count == 0 || Errno.Last != Errno.EINTR)
                output.Fd = -1; // it has ended; a terminal reports its end as an error
            return count;
        }
    }

    private async Task ApplySignalsAndResizesAsync(CommandStreams streams, CommandProcess process, CancellationToken ct)
    {
        await foreach (var frame in channel.Controls.ReadAllAsync(ct))
        {
            if (frame.Kind == TaskFrameKind.Signal)
                process.Signal(frame.Number);
            else
                streams.Resize(frame.Size.Columns, frame.Size.Rows);
        }
    }

    /// <summary>Without writable cgroups, nothing else ends the command with its task.</summary>
    private async Task StopWithTaskAsync(CommandProcess process, CancellationToken ct)
    {
        while (run.IsTaskAlive)
            await Task.Delay(TaskCheckInterval, time, ct);
        await process.StopAsync(time);
    }

    /// <summary>Reported as a shell would: by a message on standard error and an exit code.</summary>
    private sealed class StartException(int exitCode, string message) : Exception(message)
    {
        public int ExitCode => exitCode;
    }
}
