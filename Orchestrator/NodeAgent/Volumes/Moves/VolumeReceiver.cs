using Microsoft.Win32.SafeHandles;
using Orchestrator.NodeAgent.Volumes.TreeSync;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>The receiving side of a volume move. Like rsync, it sends an index of its files and then applies the
/// sender's changes, in one or more passes. All calls block.</summary>
internal sealed class VolumeReceiver(
    TransferHost host, VolumeTransferStreamRequest request, TransferChannel channel, CancellationToken ct)
{
    private const int SpaceCheckBytes = 4 << 20;

    private const int AverageOverheadBytesPerFile = 2048;

    private static readonly VolumeTransferFrame Done = new() { Kind = VolumeFrameKind.Done };

    private string[] _directories = [];
    private long _bytesSinceCheck;

    public void Run()
    {
        channel.Send(Done); // each step is acknowledged with Done
        if (channel.Receive() is not { Kind: VolumeFrameKind.Start } start)
            throw new InvalidDataException("the transfer did not begin with its start command");
        List<FolderReplacement> replacements = [];
        // The directories are opened only once, so that this attempt cannot write to a later volume of the same name.
        var (roots, syncHandles) = (new List<SafeFileHandle>(), new List<SafeFileHandle>());
        try
        {
            _directories = channel.Wait(host.PrepareAsync(request, replacements, ct));
            roots.AddRange(_directories.Select(TreeSyscalls.OpenRoot));
            syncHandles.AddRange(roots.Select(TreeSyscalls.OpenForReading)); // syncfs needs a readable handle
            CheckSpaceAndSendIndex(roots, start);
            for (var isFinal = false; !isFinal;)
            {
                foreach (var root in roots)
                    isFinal = new TreeReceiver(root, channel.Reader, OnProgress).Run();
                channel.KeepAliveDuring(() => syncHandles.ForEach(TreeSyscalls.FlushFileSystem));
                if (isFinal)
                    channel.Wait(FinishAsync(replacements));
                channel.Send(Done);
            }
        }
        finally
        {
            foreach (var handle in roots.Concat(syncHandles))
                handle.Dispose();
            replacements.ForEach(replacement => replacement.Dispose());
        }
    }

    /// <summary>A folder gets its files before the cutover. If the move then fails, no task has used them.</summary>
    /// <returns>the number of folders</returns>
    private async Task<int> FinishAsync(List<FolderReplacement> replacements)
    {
        foreach (var volume in request.Volumes.Where(volume => volume.Place is not { Suffix.Length: > 0 }))
            await host.LocateUnusedAsync(volume, ct); // fails if a container uses the volume
        foreach (var replacement in replacements)
            await replacement.SwitchAsync(ct);
        return replacements.Count;
    }

    private void CheckSpaceAndSendIndex(List<SafeFileHandle> roots, VolumeTransferFrame start)
    {
        using var present = new TreeSummary();
        roots.ForEach(root => present.AddTree(root, _ => channel.ReportProgress(0)));
        var files = start.Files - present.Files;
        RequireSpace(start.Bytes - present.Bytes + (files * AverageOverheadBytesPerFile), files);
        foreach (var root in roots)
            TreeSender.WriteIndex(root, channel.Writer, host.Clock, _ => channel.ReportProgress(0));
        channel.Flush();
        channel.Send(Done);
    }

    private void OnProgress(int bytes)
    {
        channel.ReportProgress(0); // shows the manager that the transfer has not stalled
        _bytesSinceCheck += Math.Max(bytes, AverageOverheadBytesPerFile);
        if (_bytesSinceCheck < SpaceCheckBytes)
            return;
        _bytesSinceCheck = 0;
        RequireSpace(bytes: 0, files: 0);
    }

    /// <summary>Keeps a reserve free, so that a move cannot fill the disk that the node's other tasks use.</summary>
    private void RequireSpace(long bytes, long files)
    {
        if (DiskSpace.Of(_directories[0]) is not { } disk)
            return;
        var reserve = host.Reserve(disk.TotalBytes);
        if (disk.FreeBytes - reserve < bytes)
            throw new IOException($"not enough disk space: {Amounts.OfBytes(disk.FreeBytes)} is free, "
                + (bytes > 0 ? $"the data needs {Amounts.OfBytes(bytes)}, " : "")
                + $"and {Amounts.OfBytes(reserve)} must stay free");
        if (disk.TotalInodes > 0 && disk.FreeInodes < files)
            throw new IOException($"not enough inodes: {disk.FreeInodes} are free, and the data needs {files}");
    }
}
