using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Guesses from a mount's source and target what its files are. Pure.</summary>
internal static class MountContents
{
    public static MountContent Of(Mount mount)
    {
        var target = MountSources.Normalize(mount.Target);
        if (MountPaths.HostPathOf(mount) is { } source && !IsData(source))
            return MountContent.System;
        if (MountTargets.IsConfiguration(target))
            return MountContent.Configuration;
        if (DatabaseServers.IsUsualDataTarget(target))
            return MountContent.ServerData;
        if (target.Split('/') is ["", "var", "cache" or "log", ..] or [.., "log" or "logs"])
            return MountContent.LogsOrCache;
        return Path.HasExtension(target) ? MountContent.SingleFile : MountContent.Data;
    }

    /// <summary>A volume's name, or a normalized path that is no socket, and that not every host has.</summary>
    public static bool IsData(string source) => !source.EndsWith(".sock", StringComparison.Ordinal)
        && source.Split('/') is not (["", "dev" or "proc" or "sys" or "run", ..]
            or ["", "" or "etc" or "home" or "media" or "mnt" or "opt" or "srv" or "tmp" or "usr" or "var"]
            or ["", "etc", "localtime" or "timezone"] or ["", "var", "lib" or "log" or "run"]
            or ["", "var", "lib", "docker"]);
}
