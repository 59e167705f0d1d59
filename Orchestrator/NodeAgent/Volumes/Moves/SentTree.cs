using Microsoft.Win32.SafeHandles;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.Volumes.TreeSync;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>The files of a volume or a host path, opened for one pass of a move.</summary>
/// <param name="Note">names the mounts that are left out; empty if there are none</param>
internal sealed record SentTree(SafeFileHandle Root, TreeView View, string Note = "") : IDisposable
{
    /// <param name="isStopped">the tasks have stopped, so no container may still write there</param>
    public static async Task<SentTree> OpenAsync(
        TransferHost host, VolumeReference volume, bool isStopped, CancellationToken ct)
    {
        using var files = await PathFiles.OpenAsync(host.Runtime, volume, ct);
        if (files is null)
        {
            var directory = await (isStopped ? host.LocateUnusedAsync(volume, ct) : host.LocateAsync(volume, ct));
            return new(TreeSyscalls.OpenRoot(directory), TreeView.Whole);
        }
        await files.RequireUnusedAsync(isStopped ? PathUsers.Tasks : PathUsers.None, ct);
        files.RequireReadable();
        return new(TreeSyscalls.OpenRoot(files.Parent.HandlePath), new(files.Name, files.LeftOut), files.Note);
    }

    public void Dispose() => Root.Dispose();
}
