using Orchestrator.NodeAgent.Runtime.Processes;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>The paths of the host's restic, and of <c>setpriv</c>, which kills it when the daemon exits.</summary>
internal sealed record ResticProgram(string Restic, string SetPriv)
{
    /// <summary>Called for each operation, so that restic can be installed without restarting the daemon.</summary>
    /// <param name="path">null: the daemon's <c>PATH</c>, then the standard directories</param>
    public static ResticProgram Find(string? path = null)
    {
        path ??= $"{Environment.GetEnvironmentVariable("PATH")}:{ProgramPath.Default}";
        return new(
            ProgramPath.Find("restic", path, "/") ?? throw new ResticException(
                "restic is not installed: install version 0.14 or newer with apt install restic, dnf install restic, "
                + "or from https://restic.net"),
            ProgramPath.Find("setpriv", $"{path}:{ProgramPath.Default}", "/") ?? throw new ResticException(
                "setpriv is not installed: install the package util-linux"));
    }
}
