namespace Orchestrator.Control.Store;

/// <summary>The events of plugins. They carry the name, and no settings.</summary>
internal static class PluginEvents
{
    public static EventRule Rule { get; } = new(["enable", "disable", "update"], (batch, change) =>
    {
        var wasEnabled = batch.Before.All(StoredKinds.Plugins).GetValueOrDefault(change.Key) is { Enabled: true };
        var isEnabled = change.Value is PluginRecord { Enabled: true };
        var toggle = isEnabled ? "enable" : "disable";
        var action = wasEnabled == isEnabled ? "update" : toggle;
        batch.Add(Table.Plugins, action, change.Key, StringMap.Empty.Add("name", change.Key));
    });
}
