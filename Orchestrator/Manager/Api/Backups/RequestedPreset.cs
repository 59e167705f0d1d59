using Orchestrator.Control.Backups;
using Orchestrator.Core.Options;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Manager.Api.Backups;

/// <summary>Finds the dump preset that a policy request means, by its name or by its commands. Pure.</summary>
internal static class RequestedPreset
{
    /// <returns>a request with both the name and the commands of a preset, or else without a name</returns>
    public static BackupPolicyDto Resolve(BackupPolicyDto dto, BackupSettings? stored)
    {
        var recognized = ReleasedPresets.NameOf(dto.Command, dto.RestoreCommand);
        if (dto.Dump is not { Length: > 0 } name || name == recognized)
            return dto with { Dump = recognized };
        var preset = DumpPreset.Find(name)
            ?? throw ApiException.Bad($"invalid dump: expected one of {string.Join(", ", DumpPreset.Names)}");
        var hasOwnCommands = recognized is null && (dto.Command is [_, ..] || dto.RestoreCommand is [_, ..]);
        // A program that reads a policy, edits it and sends it back repeats the fields that it does not know.
        var repeatsName = stored?.PresetName() == name;
        if (repeatsName && (hasOwnCommands ? !RepeatsCommands(dto, stored!) : dto.Consistency is "stop" or "live"))
            return dto with { Dump = null };
        if (hasOwnCommands && (stored is null || !RepeatsCommands(dto, stored)))
            throw ApiException.Bad("Dump replaces Command and RestoreCommand: remove either it or them");
        return dto with { Command = preset.Command, RestoreCommand = preset.RestoreCommand };
    }

    private static bool RepeatsCommands(BackupPolicyDto dto, BackupSettings stored) =>
        stored.Command.SequenceEqual(dto.Command ?? stored.Command)
        && stored.RestoreCommand.SequenceEqual(dto.RestoreCommand ?? stored.RestoreCommand);
}
