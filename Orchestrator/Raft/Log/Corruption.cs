namespace Orchestrator.Raft.Log;

internal static class Corruption
{
    /// <summary>An older copy lacks votes and acknowledgements, so restoring it can lose committed entries.</summary>
    public const string Remedy = "If the cluster has other managers: check the disk, move the raft directory away and "
        + "start the daemon; this host rejoins automatically as a new member. If this was the only manager: move the "
        + "whole data directory away and restore a backup with swarmnet restore. Do not put back an older copy "
        + "of the directory.";

    private const string Advice =
        " Nothing was truncated or changed. Acknowledged changes may be affected, so the manager "
        + "does not start. " + Remedy;

    public static LogException At(string path, long offset, string problem) =>
        new(LogFailure.Corrupt, $"the Raft log is corrupt: {path}, offset {offset}: {problem}.{Advice}");

    public static LogException In(string directory, string problem) =>
        new(LogFailure.Corrupt, $"the Raft log in {directory} is corrupt: {problem}.{Advice}");
}
