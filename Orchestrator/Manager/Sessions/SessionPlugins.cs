namespace Orchestrator.Manager.Sessions;

internal sealed class SessionPlugins
{
    private ImmutableArray<PluginRecord>? _sent;

    /// <summary>The first set is sent even if it is empty, to replace that of an earlier session.</summary>
    /// <returns>null if the agent has the current set</returns>
    public PluginSet? Next(StateSnapshot state)
    {
        // A manager takes its other plugins from its own state.
        var plugins = state.PluginsOn(NodeRole.Worker);
        if (_sent is { } sent && sent.SequenceEqual(plugins))
            return null;
        _sent = plugins;
        return new PluginSet { Plugins = plugins };
    }
}
