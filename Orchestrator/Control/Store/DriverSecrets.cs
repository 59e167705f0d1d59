namespace Orchestrator.Control.Store;

/// <summary>Secrets whose values come from a plugin.</summary>
public static class DriverSecrets
{
    public static IEnumerable<Secret> Of(StateSnapshot state, TaskTemplate template) => !template.UsesFiles()
        ? []
        : template.AllSecrets().Select(file => state.Secrets.GetValueOrDefault(file.Id.Value)).OfType<Secret>()
            .Where(secret => secret.Driver is not null).DistinctBy(secret => secret.Id);

    /// <returns>null unless the secret's plugin is enabled and provides secrets</returns>
    public static PluginRecord? ProviderOf(StateSnapshot state, DriverConfig driver) =>
        state.PluginsFor(ExtensionPoints.Secrets).FirstOrDefault(plugin => plugin.Name == driver.Name);
}
