namespace Orchestrator.Control.Store;

/// <summary>The events of plugins. They carry no values of settings.</summary>
internal static class PluginEvents
{
    public static EventRule Rule { get; } = new(["enable", "disable", "update"], (batch, change) =>
    {
        var old = batch.Before.All(StoredKinds.Plugins).GetValueOrDefault(change.Key);
        var wasEnabled = old is { Enabled: true };
        var isEnabled = change.Value is PluginRecord { Enabled: true };
        var toggle = isEnabled ? "enable" : "disable";
        var action = wasEnabled == isEnabled ? "update" : toggle;
        var details = batch.HasDetails && old is not null && change.Value is PluginRecord next
            ? UpdateDetails.Of(old, next)
            : StringMap.Empty;
        batch.Add(Table.Plugins, action, change.Key, details.Add("name", change.Key));
    });
}
