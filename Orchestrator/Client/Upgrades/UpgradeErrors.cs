using Orchestrator.Core.Upgrades;

namespace Orchestrator.Client.Upgrades;

/// <summary>The errors of commands that wait for an upgrade. They have the code and the exit code of a manager's own
/// refusal.</summary>
internal static class UpgradeErrors
{
    public const string WaysForward = "Choose one of two ways:\n"
        + $"(a) Upgrade host by host to {Previous} first, with the client and the release of {Previous}.\n"
        + "(b) Stop all managers, install this version on every host, and start them.";

    private const string Previous = UpgradeGate.PreviousRelease;
    private const string UpgradeFirst = "upgrade the managers first";

    public static CliException OutdatedDaemon(string version, string? where) =>
        Refusal($"the daemon runs swarmnet {version}, which is too old for this command: {UpgradeFirst}", where);

    public static CliException OutdatedCluster(string? where) => Refusal(
        $"a manager of the cluster is older than {Previous}: {UpgradeFirst}", where,
        $"{WaysForward}\nAn unreachable manager counts too. To list the versions: swarmnet machine ls");

    public static CliException Refusal(string message, string? where, string fix = WaysForward) =>
        new(ExitCode.Unreachable, message, where, fix) { Code = ErrorCodes.UpgradeRequired };
}
