using Orchestrator.Core.Model;

namespace Orchestrator.Core.Plugins;

/// <summary>Checks a plugin's configured settings against those that its manifest declares. Pure.</summary>
public static class PluginSettings
{
    /// <summary>Adds the defaults. Undeclared values stay, so they can be set ahead of a plugin upgrade.</summary>
    public static ImmutableSortedDictionary<string, string> Effective(
        PluginManifest manifest, IReadOnlyDictionary<string, string> values) => StringMap.Empty
        .SetItems(manifest.Settings.Where(setting => setting.Default is not null)
            .Select(setting => KeyValuePair.Create(setting.Name, setting.Default!)))
        .SetItems(values);

    /// <returns>null if the manifest declares every name</returns>
    public static string? Undeclared(PluginManifest manifest, IEnumerable<string> names)
    {
        if (names.FirstOrDefault(name => manifest.Settings.All(setting => setting.Name != name)) is not { } unknown)
            return null;
        var hint = manifest.Settings.IsEmpty
            ? "the plugin has no settings"
            : $"use {string.Join(", ", manifest.Settings.Select(setting => setting.Name))}";
        return $"unknown setting \"{unknown}\": {hint}";
    }

    /// <returns>why a plugin with this manifest cannot run as the record specifies; null if it can</returns>
    public static string? Conflict(PluginManifest manifest, PluginRecord record)
    {
        var lacking = record.Points & ~manifest.Points;
        if (lacking != ExtensionPoints.None)
            return $"version {manifest.Version} lacks the extension point {string.Join(", ", PluginTerms.Of(lacking))}";
        var unset = manifest.Settings.FirstOrDefault(
            setting => setting.Required && record.Settings.GetValueOrDefault(setting.Name, "").Length == 0);
        return unset is null ? null : $"the required setting \"{unset.Name}\" is not set";
    }

    public static bool IsSecret(PluginManifest? manifest, PluginRecord record, string name) =>
        record.SecretSettings.Contains(name)
        || (manifest is not null && manifest.Settings.Any(setting => setting.Secret && setting.Name == name));
}
