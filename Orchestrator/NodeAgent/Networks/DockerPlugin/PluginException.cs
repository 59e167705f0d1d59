namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>A non-retryable rejection of the engine's call. The message is for the engine's user.</summary>
internal sealed class PluginException(string message, Exception? inner = null) : Exception(message, inner);
