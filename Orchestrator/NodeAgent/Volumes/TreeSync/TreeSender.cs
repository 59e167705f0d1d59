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
    private readonly TreeOutput _output = new(output);

    /// <summary>By device and inode: a hard-linked file's first path, and the number of its unvisited links.</summary>
    private readonly Dictionary<(ulong, ulong), (string Path, uint Unseen)> _hardLinks = [];

    private bool _tracksMappedWrites;

    public TreeView View { get; init; } = TreeView.Whole;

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
            _output.LeaveDirectory(root, status, _buffer);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw TreeWire.ErrorAt(_output.Path, e);
        }
        TreeIndex.WriteEnd(newIndex); // ends the list of entries
        output.Write(pass.IsFinal);
        output.WriteHash(_summary.Digest);
    }

    public void Dispose() => _summary.Dispose();

    private void VisitChildren(SafeFileHandle directory)
    {
        var depth = _output.Path.Count + 1;
        foreach (var name in View.List(directory, _output.Path))
        {
            while (oldIndex.Entry.Depth == depth && string.CompareOrdinal(oldIndex.Entry.Name, name) < 0)
                SendDeletion();
            _output.Path.Add(name);
            TreeWire.RequireDepth(depth);
            pass.Progress(0);
            // If the file has just vanished, its old entry remains, and a later call of SendDeletion removes it.
            using (var file = View.Find(directory, _output.Path))
                if (file is not null)
                    Visit(file, name, depth);
            _output.Path.RemoveAt(depth - 1);
        }
        while (oldIndex.Entry.Depth == depth)
            SendDeletion();
    }

    private void SendDeletion()
    {
        _output.Delete(oldIndex.Entry.Name);
        oldIndex.SkipSubtree();
    }

    private void Visit(SafeFileHandle file, string name, int depth)
    {
        var cutoff = pass.Clock.GetUtcNow() - pass.MinStampAge;
        var status = TreeSyscalls.StatusOf(file);
        _summary.Add(depth, name, status);
        if (depth == 1 && View != TreeView.Whole) // the path may be a mount point
            _tracksMappedWrites = TreeSyscalls.TracksMappedWrites(file);
        var linkTarget = EarlierLinkOf(status);
        var kind = linkTarget is not null ? TreeEntryKind.Link : KindOf(status);
        if (OldIndexIsAt(name, depth) && oldIndex.Entry.Kind != kind)
            oldIndex.SkipSubtree(); // an entry that changed its kind is sent as a new one
        var isOnReceiver = OldIndexIsAt(name, depth);
        var isUnchanged = isOnReceiver && oldIndex.Entry.Stamp == status.Stamp;
        if (isUnchanged && kind is TreeEntryKind.File or TreeEntryKind.Special)
        {
            oldIndex.CopyEntry(newIndex); // nothing is sent
            return;
        }
        // An unreliable stamp is not recorded, so the next pass reads the file again.
        var isReliable = IsStampReliable(status, kind, cutoff);
        TreeIndex.Write(newIndex, new TreeEntry(depth, name, kind, isReliable ? status.Stamp : default));
        if (kind == TreeEntryKind.File)
        {
            SendFile(file, status, isOnReceiver, isReliable);
            EndIndexEntry(isOnReceiver);
            return;
        }
        EndIndexEntry(isOnReceiver); // the other kinds have no blocks, and a directory's children follow its entry
        if (kind == TreeEntryKind.Directory)
            SendDirectory(file, status, isUnchanged);
        else if (kind == TreeEntryKind.Special)
            _output.WriteSpecial(file, status, _buffer);
        else
            _output.WriteLink(linkTarget!); // sent in every pass, because its target may have been replaced
    }

    private bool OldIndexIsAt(string name, int depth) => oldIndex.Entry.Depth == depth && oldIndex.Entry.Name == name;

    /// <summary>Ends the entry's list of blocks in the new index, and moves the old index past the entry.</summary>
    private void EndIndexEntry(bool isInOldIndex)
    {
        TreeIndex.WriteEnd(newIndex);
        if (isInOldIndex)
            oldIndex.Next();
    }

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
    private string? EarlierLinkOf(TreeStatus status)
    {
        if (status.Type == TreeStatus.Directory || status.Links < 2)
            return null;
        if (!_hardLinks.Remove(status.Identity, out var first))
        {
            _hardLinks.Add(status.Identity, (string.Join('/', _output.Path), status.Links - 1));
            return null;
        }
        if (first.Unseen > 1)
            _hardLinks.Add(status.Identity, first with { Unseen = first.Unseen - 1 });
        return first.Path;
    }

    private void SendDirectory(SafeFileHandle directory, TreeStatus status, bool isUnchanged)
    {
        if (!isUnchanged)
            _output.EnterDirectory();
        VisitChildren(directory);
        _output.LeaveDirectory(directory, status, _buffer);
    }

    private void SendFile(SafeFileHandle file, TreeStatus status, bool isOnReceiver, bool isReliable)
    {
        using var content = TreeSyscalls.OpenForReading(file);
        // After the writeback, a write through mmap causes a page fault, which updates the file's timestamps.
        if (isReliable)
            TreeSyscalls.WriteBack(content);
        _output.Begin(isOnReceiver ? TreeOperation.Patch : TreeOperation.Create);
        foreach (var block in ReadBlocks(content, status.Stamp.Size))
        {
            TreeIndex.Write(newIndex, block);
            var receiverHasBlock = isOnReceiver && ConsumeOldBlocks(block);
            if (!receiverHasBlock)
                _output.WriteBlock(block, _buffer);
            pass.Progress(block.Length);
        }
        if (isOnReceiver)
            ConsumeOldBlocks(new TreeBlock(long.MaxValue, 0, 0)); // erases all remaining old blocks
        _output.CloseFile(file, status, _buffer);
    }

    /// <summary>Reads each block into the buffer. Blocks end at holes and at multiples of the block size.</summary>
    private IEnumerable<TreeBlock> ReadBlocks(SafeFileHandle content, long size)
    {
        var offset = 0L;
        while (offset < size && TreeSyscalls.NextExtent(content, offset) is { } extent) // a range between two holes
        {
            var end = Math.Min(extent.End, size);
            offset = extent.Start;
            while (offset < end)
            {
                var toRead = Math.Min(end - offset, _buffer.Length - (offset % _buffer.Length));
                var length = RandomAccess.Read(content, _buffer.AsSpan(0, (int)toRead), offset);
                if (length == 0)
                    yield break; // truncated meanwhile
                yield return new(offset, length, TreeWire.Hash(_buffer.AsSpan(0, length)));
                offset += length;
            }
        }
    }

    /// <summary>Advances the old index to the end of this block. Punches a hole for each old block on the way that this
    /// block does not fully overwrite.</summary>
    /// <returns>whether the receiver has this block already</returns>
    private bool ConsumeOldBlocks(TreeBlock block)
    {
        var (end, isPresent) = (block.Offset + block.Length, false);
        for (; oldIndex.Block is { } old && old.Offset < end; oldIndex.NextBlock())
        {
            isPresent |= old == block;
            var isOverwritten = old.Offset >= block.Offset && old.Offset + old.Length <= end;
            if (!isOverwritten)
                _output.PunchHole(old);
        }
        return isPresent;
    }
}
