namespace Orchestrator.NodeAgent.Runtime.TaskAccess;

/// <summary>Gives a client access to a running task. The client's stream carries the frames of <c>TaskChannel</c>, and
/// a call completes when the client has closed it. A <see cref="RuntimeException"/> means that the stream was not used
/// yet.</summary>
internal interface ITaskAccess
{
    /// <summary>Ends the command if the client disconnects first.</summary>
    Task ExecAsync(string containerId, ExecStreamRequest request, Stream client, CancellationToken ct);

    Task CopyAsync(string containerId, CopyStreamRequest request, Stream client, CancellationToken ct);

    /// <returns>the id of a process that is in the task's network namespace</returns>
    Task<int> FindProcessAsync(string containerId, CancellationToken ct);
}
