using System.Buffers.Binary;
using System.IO.Pipes;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Orchestrator.Core.Primitives.Archives;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.NodeAgent.Runtime.TaskAccess;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>
/// <c>swarmnet task-access DIRECTORY</c>: serves one command or copy on its standard input and output. It is a process
/// of its own because it enters the task's cgroups or becomes the task's user, and because it can end its command even
/// if the daemon is killed.
/// </summary>
public static class AccessHelper
{
    public const string Command = "task-access";

    public static async Task<int> RunAsync(string directory)
    {
        ShimProcess.Detach();
        // Disposing a pipe stream that does not own its handle never returns after asynchronous use.
        await using var input = new AnonymousPipeClientStream(PipeDirection.In, new SafePipeHandle(0, true));
        await using var output = new AnonymousPipeClientStream(PipeDirection.Out, new SafePipeHandle(1, true));
        var length = new byte[sizeof(int)];
        await input.ReadExactlyAsync(length);
        var request = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await input.ReadExactlyAsync(request);
        var fields = FieldFile.Parse(Encoding.UTF8.GetString(request));
        await AccessSession.ServeAsync(
            input, output, (channel, ct) => ServeAsync(TaskDirectory.At(directory), fields, channel, ct),
            CancellationToken.None);
        return 0;
    }

    internal static RunRecord RequireRunning(TaskDirectory directory) =>
        RunRecord.Load(directory.RunFile) is { IsTaskAlive: true } run ? run : throw NotRunning();

    /// <summary>Moves the calling thread, which must never be reused, to the task's network and mounts.</summary>
    internal static void EnterNamespaces(ProcessPlan plan, RunRecord run)
    {
        if (plan.Sandbox.IsHost)
            return;
        TaskNamespaces.EnterProcess(run.Pid);
        if (!run.IsTaskAlive)
            throw NotRunning(); // the PID may have been reused
    }

    private static RuntimeException NotRunning() => new(RuntimeFailure.NotFound, "the task is not running");

    private static Task<int> ServeAsync(
        TaskDirectory directory, FieldFile fields, TaskChannel channel, CancellationToken ct)
    {
        var plan = ProcessPlan.Load(directory.SpecFile) ?? throw NotRunning();
        var run = RequireRunning(directory);
        var request = AccessRequests.Read(fields, plan.TaskId);
        if (request is ExecStreamRequest exec)
            return new ProcessExec(plan, run, channel, TimeProvider.System).RunAsync(exec, ct);
        // Thread-pool workers can inherit the namespaces from this thread. Here they use only the two open pipes.
        return DedicatedThread.RunAsync(() =>
        {
            EnterNamespaces(plan, run);
            // As root, a copy would follow the task's links to host files that the task may not use.
            TaskAccount.SwitchUser(TaskAccount.Of(plan));
            using var stream = new ChannelStream(channel, _ => { }, ct);
            Copy((CopyStreamRequest)request, stream);
            return 0;
        });
    }

    private static void Copy(CopyStreamRequest request, ChannelStream stream)
    {
        if (request.IsUpload)
        {
            var (path, found) = ArchiveUnpacker.Resolve(request.Path);
            var plan = request.SourceName.Length == 0
                ? CopyPlan.ForArchive(path, found)
                : CopyPlan.For(request.SourceName, request.SourceIsDirectory, path, found);
            stream.Send(TaskFrame.Of(TaskFrameKind.Ready, plan.Name));
            new ArchiveUnpacker(request.KeepsOwners, Warn).ExtractInto(stream, plan.Directory);
            return;
        }
        var packer = new ArchivePacker(request.Path, request.FollowsLink) { KeepsOwners = true };
        stream.Send(TaskFrame.Of(TaskFrameKind.Ready));
        packer.Write(stream, CopyPlan.NameOf(request.Path), Warn);
        stream.Complete();

        void Warn(string line) => stream.Send(TaskFrame.Of(TaskFrameKind.Stderr, line[..Math.Min(line.Length, 8000)]));
    }
}
