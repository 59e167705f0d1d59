using Orchestrator.Control.Backups;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Control.StoredData;

/// <summary>Version 0.6 stored only the commands of a dump preset. Its policies get the name. Pure.</summary>
/// <remarks>The migration must fit in one log entry. Stack revisions, and the policies beyond the limit, therefore
/// stay as they are, and <see cref="PresetCommands.PresetName"/> recognizes them.</remarks>
internal static class UnnamedPresets
{
    private const int MaxBytes = 1024 * 1024;

    public static IEnumerable<Change> Name(StateSnapshot state)
    {
        var bytes = 0;
        foreach (var policy in state.All(StoredKinds.BackupPolicies).Values)
            if (policy.Settings.PresetName() is { } name
                && (bytes += RecordSerializer.Serialize(policy).Length) <= MaxBytes)
                yield return Change.Update(policy with { Settings = policy.Settings with { Preset = name } });
    }
}
