namespace Orchestrator.Core.Transport;

/// <summary>Rejects a request on the cluster port with this status and message.</summary>
public sealed class RejectedException(int status, string message) : Exception(message)
{
    public int Status { get; } = status;

    /// <summary>The leader's <c>ip:port</c>, if the leader would accept the request; otherwise empty.</summary>
    public string Leader { get; init; } = "";
}
