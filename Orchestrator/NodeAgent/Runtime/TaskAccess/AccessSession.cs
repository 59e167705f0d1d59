using System.ComponentModel;
using System.Net.Sockets;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.NodeAgent.Runtime.TaskAccess;

/// <summary>The node's end of a task channel: runs one operation, and sends its result as the last frame.</summary>
internal static class AccessSession
{
    /// <summary>Completes when the client has closed the channel: closing first could discard unread output.</summary>
    /// <param name="operation">returns the exit code; cancelled when the client disconnects</param>
    public static async Task ServeAsync(
        Stream input, Stream output, Func<TaskChannel, CancellationToken, Task<int>> operation, CancellationToken ct)
    {
        await using var channel = new TaskChannel(input, output, ct);
        try
        {
            await channel.SendAsync(await ResultAsync(channel, operation), ct);
        }
        catch (OperationCanceledException) when (channel.Ended.IsCancellationRequested || ct.IsCancellationRequested)
        {
            // The client has disconnected, or the session was cancelled.
        }
        await channel.Completion;
        ct.ThrowIfCancellationRequested();
    }

    private static async Task<TaskFrame> ResultAsync(
        TaskChannel channel, Func<TaskChannel, CancellationToken, Task<int>> operation)
    {
        try
        {
            return TaskFrame.Of(TaskFrameKind.Exit, await operation(channel, channel.Ended));
        }
        catch (Exception e) when (e is RuntimeException or IOException or UnauthorizedAccessException
            or InvalidDataException or Win32Exception or SocketException)
        {
            var failure = e switch
            {
                TaskAccessException access => access.Failure,
                RuntimeException { Failure: RuntimeFailure.NotFound } => TaskFailure.NotFound,
                RuntimeException { Failure: RuntimeFailure.Unavailable } => TaskFailure.Unavailable,
                _ => TaskFailure.Failed,
            };
            return TaskFrame.Error(failure, e.Message);
        }
    }
}
