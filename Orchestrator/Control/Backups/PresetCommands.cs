using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Backups;

/// <summary>Resolves the dump preset of stored settings to this release's commands. Pure.</summary>
public static class PresetCommands
{
    /// <summary>Also recognizes settings that were stored without the name, as in an older stack revision.</summary>
    /// <returns>null for a user's own commands, and for a backup of files</returns>
    public static string? PresetName(this BackupSettings settings) => settings.Preset.Length > 0
        ? settings.Preset
        : ReleasedPresets.NameOf(settings.Command, settings.RestoreCommand);

    /// <summary>The settings for a run. A preset that only a later release has keeps its stored commands.</summary>
    public static BackupSettings WithCurrentCommands(this BackupSettings settings) =>
        settings.PresetName() is { } name && DumpPreset.Find(name) is { } preset
            ? settings with { Command = preset.Command, RestoreCommand = preset.RestoreCommand }
            : settings;

    /// <summary>For comparisons: one preset is the same setting, whichever release has stored it.</summary>
    public static RecordedBackupPolicy Comparable(this RecordedBackupPolicy policy) =>
        policy.Settings.PresetName() is { } name
            ? policy with { Settings = policy.Settings with { Preset = name, Command = [], RestoreCommand = [] } }
            : policy;
}
