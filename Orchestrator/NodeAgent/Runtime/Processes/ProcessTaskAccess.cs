using System.Buffers.Binary;
using System.ComponentModel;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.NodeAgent.Runtime.TaskAccess;

namespace Orchestrator.NodeAgent.Runtime.Processes;

/// <summary>Implements <c>exec</c> and <c>cp</c> for tasks that run as host processes. Each request starts a helper
/// process, and connects the client to its standard input and output.</summary>
internal sealed class ProcessTaskAccess(ProcessRuntimeOptions options, ProcessInspector inspector) : ITaskAccess
{
    public Task ExecAsync(string containerId, ExecStreamRequest request, Stream client, CancellationToken ct)
    {
        if (request.EntrypointImage is { Length: > 0 } image)
            request = request with { Command = [ProcessPlanner.ProgramOf(image, options), .. request.Command] };
        return RunHelperAsync(containerId, AccessRequests.Write(request), client, ct);
    }

    public Task CopyAsync(string containerId, CopyStreamRequest request, Stream client, CancellationToken ct) =>
        RunHelperAsync(containerId, AccessRequests.Write(request), client, ct);

    public Task<int> FindProcessAsync(string containerId, CancellationToken ct) =>
        Task.FromResult(AccessHelper.RequireRunning(inspector.DirectoryOf(containerId)).Pid);

    private async Task RunHelperAsync(string containerId, byte[] request, Stream client, CancellationToken ct)
    {
        inspector.RequirePlan(containerId);
        using var helper = Start(inspector.DirectoryOf(containerId));
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var stderr = helper.Errors.ReadToEndAsync(lifetime.Token);
        var input = SendAsync(request, client, helper.Input, lifetime.Token);
        try
        {
            await helper.Output.BaseStream.CopyToAsync(client, ct);
            await helper.WaitForExitAsync(ct);
            if (helper.ExitCode != 0)
                throw new InvalidOperationException(
                    $"the helper for task {containerId} exited with code {helper.ExitCode}: {await stderr}");
            await input;
        }
        finally
        {
            // Cancelling closes the helper's input. The helper then ends its command by itself, so it is not killed.
            await lifetime.CancelAndWaitAsync(input, stderr);
        }
    }

    /// <summary>The request travels through the pipe, because arguments are visible to every user.</summary>
    private static async Task SendAsync(byte[] request, Stream client, Stream helper, CancellationToken ct)
    {
        await using (helper)
        {
            var length = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32BigEndian(length, request.Length);
            await helper.WriteAsync((byte[])[.. length, .. request], ct);
            await client.CopyToAsync(helper, ct);
        }
    }

    private ChildProcess Start(TaskDirectory directory)
    {
        var start = ShimLauncher.StartInfo(options.SelfPath, AccessHelper.Command, directory);
        // The helper starts with the task shim's settings, but copying a large directory tree needs a larger heap.
        start.Environment.Remove("DOTNET_GCHeapHardLimit");
        try
        {
            return ChildProcess.Start(start);
        }
        catch (Win32Exception e)
        {
            throw RuntimeException.Unavailable($"cannot start {options.SelfPath}: {e.Message}", e);
        }
    }
}
