using System.Text.RegularExpressions;

namespace Orchestrator.Control.Backups;

/// <summary>Chooses the stored command that loads one volume's dump in the task of another volume. Pure.</summary>
internal static partial class BorrowedCommands
{
    /// <summary>The target's command has the names and logins of the target's database, so it is preferred. But a
    /// preset and another command read different formats, and the source's command reads that of the dump.</summary>
    /// <returns>the policy whose restore command applies, if it has one</returns>
    public static BackupPolicy? Choose(BackupPolicy? ofTarget, BackupPolicy? ofSource)
    {
        if (ofSource is null)
            return ofTarget;
        if (ofSource.Settings.Command.IsEmpty || ofTarget is not { Settings.RestoreCommand.IsEmpty: false })
            return ofSource;
        return ofTarget.Settings.PresetName() == ofSource.Settings.PresetName() ? ofTarget : ofSource;
    }

    /// <summary>The target's task can reach the source's database. A command that names that database as its server
    /// would overwrite the source.</summary>
    public static void RequireNoAddressOfSource(StateSnapshot state, BackupRun run, ImmutableArray<string> command)
    {
        var ofTarget = NamesOf(state, run.Namespace, run.Volume);
        var ofSource = NamesOf(state, run.SourceNamespace, run.Source);
        var hosts = Hosts().Matches(string.Join(' ', command)).Select(match => match.Groups[1].Value);
        if (hosts.Any(IsSource))
            throw StorageException.Conflict($"the restore command of volume {run.QualifiedSource} names that volume's "
                + "own server, and would overwrite its data: give a command for the target with --command");

        // A name without a domain is resolved in the target's namespace.
        bool IsSource(string host) => host.Split('.').Any(ofSource.Contains) && !ofTarget.Contains(host)
            && (run.ForeignNamespace.Length == 0 || host.Contains('.', StringComparison.Ordinal));
    }

    /// <summary>The DNS names of the services that mount the volume, or the first replica's volume.</summary>
    private static HashSet<string> NamesOf(StateSnapshot state, string ns, string volume) =>
    [
        .. new VolumeSiblings(state.In(ns), ns)
            .ServicesOf(volume.Replace(BackupPolicy.SlotTemplate, "1", StringComparison.Ordinal))
            .SelectMany(service => service.Spec.Template.Networks.SelectMany(network => network.Aliases)
                .Append(service.Spec.Name)),
    ];

    /// <summary>The value of a host option or variable, or a host of a URL.</summary>
    [GeneratedRegex("""(?:(?:\s-h|host)[ =]?["']?|//|@|,)([a-z0-9_.-]+)""", RegexOptions.IgnoreCase)]
    private static partial Regex Hosts();
}
