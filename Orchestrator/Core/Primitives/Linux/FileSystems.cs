namespace Orchestrator.Core.Primitives.Linux;

public static class FileSystems
{
    /// <summary>A path that does not exist yet has the file system of its nearest parent.</summary>
    public static bool IsShared(string path)
    {
        while (!Path.Exists(path) && Path.GetDirectoryName(path) is { } parent)
            path = parent;
        var format = FileErrors.OrElse(() => new DriveInfo(path).DriveFormat, fallback: "");
        return format.Split('.')[^1] is "nfs" or "nfs4" or "cifs" or "smb2" or "smb3"
            or "ceph" or "ceph-fuse" or "glusterfs" or "lustre" or "gfs2" or "ocfs2" or "gpfs" or "beegfs"
            or "juicefs" or "sshfs";
    }
}
