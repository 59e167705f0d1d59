using System.Text;
using Orchestrator.NodeAgent.Volumes.TreeSync;

namespace Orchestrator.NodeAgent.Volumes.Moves;

/// <summary>The sending side of a volume move. Each pass sends the differences from an index of the receiver's files.
/// The final pass runs after the tasks have stopped. The sender never writes to the volumes. Synchronous.</summary>
internal sealed class VolumeSender(
    TransferHost host, ImmutableArray<VolumeReference> volumes, TransferChannel channel, CancellationToken ct)
{
    private const int BufferBytes = 64 * 1024;
    private const int MaxNoteLength = 1000;

    /// <summary>Upper estimates of the disk space for the old and the next index together.</summary>
    private const int IndexBytesPerFile = 300;

    private const int DataBytesPerIndexByte = 1000;

    private long _bytesRead;

    public void Run()
    {
        channel.Send(MeasureVolumes());
        using var first = new BufferedStream(ScratchFile.Create(host.ScratchDirectory), BufferBytes);
        using var second = new BufferedStream(ScratchFile.Create(host.ScratchDirectory), BufferBytes);
        using (var index = TruncateForWriting(first)) // the receiver sends the initial index
            foreach (var _ in volumes)
                new TreeIndex(channel.Reader).CopyAll(index);
        channel.Send(new() { Kind = VolumeFrameKind.Done });
        // The leader requests each pass. A pass reads one index file and writes the other, and then they swap roles.
        for (var (old, next, isFinal) = (first, second, false); !isFinal; (old, next) = (next, old))
        {
            isFinal = channel.Receive().Kind == VolumeFrameKind.FinalPass;
            SendPass(old, next, isFinal);
            channel.Send(new() { Kind = VolumeFrameKind.Done, Bytes = _bytesRead });
        }
    }

    private static BinaryWriter TruncateForWriting(Stream file)
    {
        file.SetLength(0);
        file.Position = 0;
        return new(file, Encoding.UTF8, leaveOpen: true);
    }

    private VolumeTransferFrame MeasureVolumes()
    {
        using var summary = new TreeSummary();
        List<string> notes = [];
        foreach (var volume in volumes)
        {
            using var tree = channel.Wait(SentTree.OpenAsync(host, volume, isStopped: false, ct));
            var limit = volume.Place is { MaxBytes: > 0 and var max } ? summary.Bytes + max : long.MaxValue;
            summary.AddTree(tree.Root, bytes =>
            {
                RequireWithin(limit, volume);
                ReportBytesRead(bytes);
            }, tree.View);
            RequireWithin(limit, volume);
            notes.Add(tree.Note);
        }
        var note = string.Join("; ", notes.Except([""]));
        note = note[..Math.Min(note.Length, MaxNoteLength)];
        // The index files must fit on the daemon's disk, because a full disk would stop the daemon.
        var needed = (summary.Files * IndexBytesPerFile) + (summary.Bytes / DataBytesPerIndexByte);
        return DiskSpace.Of(host.ScratchDirectory)?.FreeBytes < needed
            ? throw new IOException($"{host.ScratchDirectory} needs {Amounts.OfBytes(needed)} of free space")
            : new() { Kind = VolumeFrameKind.Done, Bytes = summary.Bytes, Files = summary.Files, Note = note };

        void RequireWithin(long limit, VolumeReference volume)
        {
            if (summary.Bytes > limit)
                throw new IOException($"the read-only path {volume.Name} has more than "
                    + $"{Amounts.OfBytes(volume.Place!.MaxBytes)}, so it moves only by name: swarmnet volume move "
                    + $"{ShellWords.Quote(volume.Name)} NODE"
                    + Namespaces.Flag(EngineNames.NamespaceOf(volume.EngineName)));
        }
    }

    private void SendPass(Stream old, Stream next, bool isFinal)
    {
        (old.Position, _bytesRead) = (0, 0);
        using var reader = new BinaryReader(old, Encoding.UTF8, leaveOpen: true);
        using var index = TruncateForWriting(next);
        var pass = new TreePass(host.Clock, ReportBytesRead) { IsFinal = isFinal };
        foreach (var volume in volumes)
        {
            using var tree = channel.Wait(SentTree.OpenAsync(host, volume, isFinal, ct));
            using var sender = new TreeSender(new TreeIndex(reader), index, channel.Writer, pass) { View = tree.View };
            sender.Run(tree.Root);
        }
        channel.Flush();
        // Check that each volume still exists: one deleted during the walk would look as if its files were deleted.
        foreach (var volume in isFinal ? volumes : [])
            channel.Wait(SentTree.OpenAsync(host, volume, isStopped: true, ct)).Dispose();
    }

    private void ReportBytesRead(int bytes) => channel.ReportProgress(_bytesRead += bytes);
}
