namespace Orchestrator.NodeAgent.Volumes.TreeSync;

internal enum TreeEntryKind : byte
{
    Directory = 0,

    /// <summary>A regular file. Its further hard links are <see cref="Link"/> entries, so no two files of this kind
    /// share an inode on the receiver.</summary>
    File = 1,

    Special = 2,

    /// <summary>A hard link to a file that came earlier in the index.</summary>
    Link = 3,
}

/// <param name="Depth">1 for the root's children; 0 ends the index</param>
/// <param name="Stamp">the file's inode, size and times when it was sent. Default, which matches no file, if it could
/// change unnoticed, for example because it was modified within one tick of its timestamps</param>
internal readonly record struct TreeEntry(int Depth, string Name, TreeEntryKind Kind, TreeStamp Stamp);

internal readonly record struct TreeBlock(long Offset, int Length, UInt128 Hash);

/// <summary>
/// Reads an index, like rsync's file list with block checksums: the receiver's files, in the order of a sorted
/// depth-first walk. Each entry is followed by the hashes of its blocks; the holes of sparse files have none.
/// </summary>
internal sealed class TreeIndex
{
    private readonly BinaryReader? _reader;

    /// <param name="reader">null for an empty tree</param>
    public TreeIndex(BinaryReader? reader)
    {
        _reader = reader;
        if (reader is not null)
            ReadEntry();
    }

    public TreeEntry Entry { get; private set; }

    /// <summary>The entry's next block; null after its last one.</summary>
    public TreeBlock? Block { get; private set; }

    public static void Write(BinaryWriter writer, TreeEntry entry)
    {
        writer.Write(entry.Depth);
        writer.WriteText(entry.Name);
        writer.Write((byte)entry.Kind);
        writer.Write(entry.Stamp.Inode);
        writer.Write(entry.Stamp.Size);
        writer.WriteTime(entry.Stamp.Modified);
        writer.WriteTime(entry.Stamp.Changed);
    }

    public static void Write(BinaryWriter writer, TreeBlock block)
    {
        writer.Write(block.Length);
        writer.Write(block.Offset);
        writer.WriteHash(block.Hash);
    }

    /// <summary>Ends the blocks of an entry, or the index.</summary>
    public static void WriteEnd(BinaryWriter writer) => writer.Write(0);

    public void NextBlock()
    {
        var length = _reader!.ReadCount(max: TreeWire.BlockBytes);
        Block = length > 0 ? new TreeBlock(_reader!.ReadInt64(), length, _reader.ReadHash()) : null;
    }

    /// <summary>Advances to the next entry, which is a directory's first child if it has one.</summary>
    public void Next()
    {
        while (Block is not null)
            NextBlock();
        ReadEntry();
    }

    public void SkipSubtree()
    {
        var depth = Entry.Depth;
        do
            Next();
        while (Entry.Depth > depth);
    }

    public void CopyEntry(BinaryWriter writer)
    {
        Write(writer, Entry);
        for (; Block is { } block; NextBlock())
            Write(writer, block);
        WriteEnd(writer);
        Next();
    }

    public void CopyAll(BinaryWriter writer)
    {
        while (Entry.Depth > 0)
            CopyEntry(writer);
        WriteEnd(writer);
    }

    private void ReadEntry()
    {
        var reader = _reader!;
        var depth = reader.ReadCount(max: Entry.Depth + 1); // at most a child of the previous entry
        Entry = depth > 0
            ? new(depth, reader.ReadName(), (TreeEntryKind)reader.ReadByte(),
                new TreeStamp(reader.ReadUInt64(), reader.ReadInt64(), reader.ReadTime(), reader.ReadTime()))
            : default;
        if (depth > 0)
            NextBlock();
    }
}
