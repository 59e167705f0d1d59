namespace Orchestrator.NodeAgent.Networks.DockerPlugin;

/// <summary>The engine's call is refused for good; the message is for the engine's user.</summary>
internal sealed class PluginException(string message, Exception? inner = null) : Exception(message, inner);
