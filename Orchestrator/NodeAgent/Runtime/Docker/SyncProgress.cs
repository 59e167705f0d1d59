namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Handles each progress message synchronously; .NET's Progress class does so asynchronously.</summary>
internal sealed class SyncProgress<T>(Action<T> handler) : IProgress<T>
{
    public void Report(T value) => handler(value);
}
