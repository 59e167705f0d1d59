using Orchestrator.Contracts;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.EntryPoints;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.Manager.Problems;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Doctor;

/// <summary>Diagnoses why the daemon may not be running. Used when the daemon does not respond.</summary>
internal static class OfflineDoctor
{
    /// <summary>Uses the settings of a daemon that is started on this host without flags.</summary>
    public static async Task<IReadOnlyList<FindingDto>> RunAsync()
    {
        try
        {
            var directory = DaemonCommand.Read([], configuration: null).DataDirectory;
            return [.. (await FindAsync(directory, Environment.IsPrivilegedProcess)).Select(FindingMapper.ToDto)];
        }
        catch (OptionException exception)
        {
            return
            [
                FindingMapper.ToDto(new Finding(Severity.Error, "settings", exception.Message,
                    "the daemon cannot start with this setting", "correct the setting, then start the daemon")),
            ];
        }
    }

    /// <param name="mayWrite">false unless the user is root; the result of the flush test is then omitted</param>
    internal static async Task<ImmutableArray<Finding>> FindAsync(string directory, bool mayWrite)
    {
        if (!Directory.Exists(directory))
            return []; // no daemon has run here yet, or it has other settings
        var disk = await new DiskProbe(static () => new PosixDisk(), TimeProvider.System)
            .ReadAsync(directory, CancellationToken.None);
        return [.. Diagnosis.Of(disk).Where(finding => mayWrite || finding.Check != "flush")];
    }
}
