using Orchestrator.Core.Primitives.Linux;

namespace Orchestrator.NodeAgent.Backups.Restic;

/// <summary>Locates the host's restic.</summary>
internal static class ResticProgram
{
    /// <summary>Called for each operation, so that restic can be installed without restarting the daemon.</summary>
    /// <param name="path">null: the daemon's <c>PATH</c>, then the standard directories</param>
    public static string Find(string? path) =>
        ProgramPath.Find("restic", path ?? $"{Environment.GetEnvironmentVariable("PATH")}:{ProgramPath.Default}", "/")
        ?? throw new ResticException(
            "restic is not installed: install version 0.14 or newer with apt install restic, dnf install restic, "
            + "or from https://restic.net");
}
