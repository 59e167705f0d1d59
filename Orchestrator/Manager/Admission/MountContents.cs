using Orchestrator.Core.Names;

namespace Orchestrator.Manager.Admission;

/// <summary>Guesses from a mount's source and target what its files are. Pure.</summary>
internal static class MountContents
{
    public static MountContent Of(Mount mount)
    {
        var target = MountSources.Normalize(mount.Target);
        if (MountPaths.HostPathOf(mount) is { } source && !MountSources.IsData(source))
            return MountContent.System;
        if (MountTargets.IsConfiguration(target))
            return MountContent.Configuration;
        if (DatabaseServers.IsUsualDataTarget(target))
            return MountContent.ServerData;
        if (target.Split('/') is ["", "var", "cache" or "log", ..] or [.., "log" or "logs"])
            return MountContent.LogsOrCache;
        return Path.HasExtension(target) ? MountContent.SingleFile : MountContent.Data;
    }
}
