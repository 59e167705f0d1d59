using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <param name="Progress">called for each file and block with the bytes read; throws to end the pass</param>
internal sealed record TreePass(TimeProvider Clock, Action<int> Progress)
{
    /// <summary>In the final pass, nothing writes to the tree, and the receiver verifies its copy afterwards.</summary>
    public bool IsFinal { get; init; }

    /// <summary>Timestamps are coarse, so a file changed within this time may change again unnoticed.</summary>
    public TimeSpan MinStampAge { get; init; } = TimeSpan.FromSeconds(2);
}

/// <summary>One rsync-like pass over a directory tree that may be changing. It walks the tree in sorted order and
/// compares it with <c>oldIndex</c>, the list of the receiver's files and their block hashes. The differences go to
/// <c>output</c>, and the updated list goes to <c>newIndex</c>. A file is skipped if its stamp is unchanged: its inode,
/// size, mtime and ctime (<see cref="TreeStamp"/>). Synchronous.</summary>
internal sealed class TreeSender(TreeIndex oldIndex, BinaryWriter newIndex, BinaryWriter output, TreePass pass)
    : IDisposable
{
    private readonly byte[] _buffer = new byte[TreeWire.BlockBytes];
    private readonly TreeSummary _summary = new();
    private readonly List<string> _path = [];

    /// <summary>By device and inode: a hard-linked file's first path, and the number of its unvisited links.</summary>
    private readonly Dictionary<(ulong, ulong), (string Path, uint Unseen)> _hardLinks = [];

    /// <summary>How many directories of the current path the receiver has entered. It skips unchanged ones.</summary>
    private int _receiverDepth;

    private bool _tracksMappedWrites;

    /// <summary>Indexes a receiver's tree, so that an interrupted transfer sends no block twice. It runs as a final
    /// pass, which records only block hashes: the receiver's stamps mean nothing to the sender.</summary>
    public static void WriteIndex(SafeFileHandle root, BinaryWriter index, TimeProvider clock, Action<int> progress)
    {
        using var sender = new TreeSender(
            new TreeIndex(null), index, BinaryWriter.Null, new(clock, progress) { IsFinal = true });
        sender.Run(root);
    }

    public void Run(SafeFileHandle root)
    {
        try
        {
            var status = TreeSyscalls.StatusOf(root);
            _tracksMappedWrites = TreeSyscalls.TracksMappedWrites(root);
            _summary.Add(0, "", status);
            VisitChildren(root);
            CloseDirectory(root, status);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw TreeWire.ErrorAt(_path, e);
        }
        TreeIndex.WriteEnd(newIndex); // ends the list of entries
        output.Write(pass.IsFinal);
        output.WriteHash(_summary.Digest);
    }

    public void Dispose() => _summary.Dispose();

    private void VisitChildren(SafeFileHandle directory)
    {
        var depth = _path.Count + 1;
        foreach (var name in TreeSyscalls.List(directory))
        {
            while (oldIndex.Entry.Depth == depth && string.CompareOrdinal(oldIndex.Entry.Name, name) < 0)
                SendDeletion();
            _path.Add(name);
            TreeWire.RequireDepth(depth);
            pass.Progress(0);
            // If the file has just vanished, its old entry remains, and a later call of SendDeletion removes it.
            using (var file = TreeSyscalls.Find(directory, name))
                if (file is not null)
                    Visit(file, name, depth);
            _path.RemoveAt(depth - 1);
        }
        while (oldIndex.Entry.Depth == depth)
            SendDeletion();
    }

    private void SendDeletion()
    {
        WriteOperation(TreeOperation.Delete, oldIndex.Entry.Name, oldIndex.Entry.Depth);
        oldIndex.SkipSubtree();
    }

    private void Visit(SafeFileHandle file, string name, int depth)
    {
        var cutoff = pass.Clock.GetUtcNow() - pass.MinStampAge;
        var status = TreeSyscalls.StatusOf(file);
        _summary.Add(depth, name, status);
        var linkTarget = status.Type == TreeStatus.Directory ? null : FirstLinkOf(status);
        var kind = linkTarget is not null ? TreeEntryKind.Link : KindOf(status);
        if (OldIndexIsAt(name, depth) && oldIndex.Entry.Kind != kind)
            oldIndex.SkipSubtree(); // an entry that changed its kind is sent as a new one
        var wasSent = OldIndexIsAt(name, depth);
        var isUnchanged = wasSent && oldIndex.Entry.Stamp == status.Stamp;
        if (isUnchanged && kind is TreeEntryKind.File or TreeEntryKind.Special)
        {
            oldIndex.CopyEntry(newIndex); // nothing is sent
            return;
        }
        var isReliable = IsStampReliable(status, kind, cutoff);
        // An unreliable stamp is not recorded, so the next pass reads the file again.
        TreeIndex.Write(newIndex, new TreeEntry(depth, name, kind, isReliable ? status.Stamp : default));
        if (kind == TreeEntryKind.File)
            SendFile(file, status, wasSent, isReliable);
        TreeIndex.WriteEnd(newIndex); // ends this entry's list of blocks, which only SendFile fills
        if (wasSent)
            oldIndex.Next();
        if (kind == TreeEntryKind.Directory)
            SendDirectory(file, status, isUnchanged);
        else if (kind == TreeEntryKind.Special)
            SendSpecial(file, status);
        else if (linkTarget is not null)
            SendLink(linkTarget);
    }

    private bool OldIndexIsAt(string name, int depth) => oldIndex.Entry.Depth == depth && oldIndex.Entry.Name == name;

    private static TreeEntryKind KindOf(TreeStatus status) => status.Type switch
    {
        TreeStatus.Directory => TreeEntryKind.Directory,
        TreeStatus.RegularFile => TreeEntryKind.File,
        _ => TreeEntryKind.Special,
    };

    /// <summary>Whether any later change of the file would change its stamp, which the next pass relies on.</summary>
    private bool IsStampReliable(TreeStatus status, TreeEntryKind kind, DateTimeOffset cutoff)
    {
        if (pass.IsFinal || (!_tracksMappedWrites && kind == TreeEntryKind.File))
            return false; // no pass follows the final one, and some file systems miss writes through mmap
        var changedAt = status.Stamp.Changed.Seconds + (status.Stamp.Changed.Nanos / 1e9);
        return changedAt < (cutoff - DateTimeOffset.UnixEpoch).TotalSeconds;
    }

    /// <returns>the path under which a hard-linked file was first seen; null for its first name</returns>
    private string? FirstLinkOf(TreeStatus status)
    {
        if (status.Links < 2)
            return null;
        if (!_hardLinks.Remove(status.Identity, out var first))
            _hardLinks.Add(status.Identity, (string.Join('/', _path), status.Links - 1));
        else if (first.Unseen > 1)
            _hardLinks.Add(status.Identity, first with { Unseen = first.Unseen - 1 });
        return first.Path;
    }

    private void SendDirectory(SafeFileHandle directory, TreeStatus status, bool isUnchanged)
    {
        if (!isUnchanged)
            EnterDirectories(_path.Count);
        VisitChildren(directory);
        if (_receiverDepth < _path.Count)
            return;
        CloseDirectory(directory, status);
        _receiverDepth--;
    }

    private void SendSpecial(SafeFileHandle file, TreeStatus status)
    {
        WriteOperation(TreeOperation.Special, _path[^1], _path.Count);
        output.Write(status.Type);
        output.Write(status.Device);
        output.WriteText(status.Type == TreeStatus.SymbolicLink ? TreeSyscalls.ReadLink(file, _buffer) : "");
        TreeMetadata.Send(output, file, status, _buffer);
    }

    /// <summary>A hard link is sent in every pass, because its target may have been replaced.</summary>
    private void SendLink(string target)
    {
        WriteOperation(TreeOperation.Link, _path[^1], _path.Count);
        var names = target.Split('/');
        output.Write(names.Length);
        foreach (var name in names)
            output.WriteText(name);
    }

    private void SendFile(SafeFileHandle file, TreeStatus status, bool wasSent, bool isReliable)
    {
        using var content = TreeSyscalls.OpenForReading(file);
        // After the writeback, a write through mmap causes a page fault, which updates the file's timestamps.
        if (isReliable)
            TreeSyscalls.WriteBack(content);
        WriteOperation(wasSent ? TreeOperation.Patch : TreeOperation.Create, _path[^1], _path.Count);
        foreach (var block in ReadBlocks(content, status.Stamp.Size))
        {
            TreeIndex.Write(newIndex, block);
            if (!wasSent || !ConsumeOldBlocks(block))
            {
                output.Write((byte)TreeOperation.Write);
                TreeIndex.Write(output, block);
                output.Write(_buffer, 0, block.Length);
            }
            pass.Progress(block.Length);
        }
        if (wasSent)
            ConsumeOldBlocks(new TreeBlock(long.MaxValue, 0, 0)); // erases all remaining old blocks
        output.Write((byte)TreeOperation.Close);
        output.Write(status.Stamp.Size);
        TreeMetadata.Send(output, file, status, _buffer);
    }

    /// <summary>Reads each block into the buffer. Blocks end at holes and at multiples of the block size.</summary>
    private IEnumerable<TreeBlock> ReadBlocks(SafeFileHandle content, long size)
    {
        for (long offset = 0; offset < size && TreeSyscalls.NextExtent(content, offset) is var (start, end);)
            for (offset = start; offset < Math.Min(end, size);)
            {
                var toRead = Math.Min(Math.Min(end, size) - offset, _buffer.Length - (offset % _buffer.Length));
                var length = RandomAccess.Read(content, _buffer.AsSpan(0, (int)toRead), offset);
                if (length == 0)
                    yield break; // truncated meanwhile
                yield return new(offset, length, TreeWire.Hash(_buffer.AsSpan(0, length)));
                offset += length;
            }
    }

    /// <summary>Advances the old index to the end of this block. Punches a hole for each old block on the way that this
    /// block does not fully overwrite.</summary>
    /// <returns>whether the receiver has this block already</returns>
    private bool ConsumeOldBlocks(TreeBlock block)
    {
        var (end, isPresent) = (block.Offset + block.Length, false);
        for (; oldIndex.Block is { } previous && previous.Offset < end; oldIndex.NextBlock())
        {
            isPresent |= previous == block;
            if (previous.Offset >= block.Offset && previous.Offset + previous.Length <= end)
                continue;
            output.Write((byte)TreeOperation.Punch);
            output.Write(previous.Length);
            output.Write(previous.Offset);
        }
        return isPresent;
    }

    private void WriteOperation(TreeOperation operation, string name, int depth)
    {
        EnterDirectories(depth - 1);
        output.Write((byte)operation);
        output.WriteText(name);
    }

    private void EnterDirectories(int depth)
    {
        for (; _receiverDepth < depth; _receiverDepth++)
        {
            output.Write((byte)TreeOperation.Enter);
            output.WriteText(_path[_receiverDepth]);
        }
    }

    private void CloseDirectory(SafeFileHandle directory, TreeStatus status)
    {
        output.Write((byte)TreeOperation.Close);
        TreeMetadata.Send(output, directory, status, _buffer);
    }
}
