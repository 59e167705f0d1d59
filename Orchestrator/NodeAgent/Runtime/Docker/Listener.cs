namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Hears each message before the next one is read; the framework's own does so some time later.</summary>
internal sealed class Listener<T>(Action<T> hear) : IProgress<T>
{
    public void Report(T value) => hear(value);
}
