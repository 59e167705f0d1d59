namespace Orchestrator.Control.Store;

public static class PluginIndex
{
    /// <summary>The enabled plugins of an extension point, by name.</summary>
    public static ImmutableArray<PluginRecord> PluginsFor(this StateSnapshot state, ExtensionPoints point) =>
        state.All(StoredKinds.Plugins) is { IsEmpty: false } plugins
            ? [.. plugins.Values.Where(plugin => plugin.Serves(point))]
            : [];

    /// <summary>The enabled plugins that run on a node of this role, by name.</summary>
    public static ImmutableArray<PluginRecord> PluginsOn(this StateSnapshot state, NodeRole role) =>
        state.All(StoredKinds.Plugins) is { IsEmpty: false } plugins
            ? [.. plugins.Values.Where(plugin => plugin.RunsOn(role))]
            : [];
}
