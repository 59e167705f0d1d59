using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>
/// Applies the rsync-like instructions of a <see cref="TreeSender"/> to a directory tree that has no other writer. No
/// input can escape the tree, because paths are resolved one component at a time, without following links. Synchronous.
/// </summary>
/// <param name="progress">called for each instruction and each verified file with the bytes to be written; throws to
/// end the pass</param>
internal sealed class TreeReceiver(SafeFileHandle root, BinaryReader input, Action<int> progress)
{
    /// <summary>Write-back of a large file starts after each such amount, so that it overlaps the transfer.</summary>
    private const int WriteBackBytes = 8 << 20;

    private readonly byte[] _buffer = new byte[TreeWire.BlockBytes];
    private readonly List<string> _path = [];

    /// <summary>Applies one pass. The caller flushes the file system.</summary>
    /// <returns>whether it was the final pass, after which the tree was verified</returns>
    public bool Run()
    {
        try
        {
            ApplyDirectory(root);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            throw TreeWire.ErrorAt(_path, e); // .NET reports a file that is too large as an argument out of range
        }
        var (isFinal, digest) = (input.ReadBoolean(), input.ReadHash());
        if (isFinal)
        {
            using var summary = new TreeSummary();
            summary.AddTree(root, progress);
            if (summary.Digest != digest)
                throw new IOException("the names, sizes, owners or modes in the copy differ from the source");
        }
        return isFinal;
    }

    private TreeOperation ReadOperation() => (TreeOperation)input.ReadByte();

    private void ApplyDirectory(SafeFileHandle directory)
    {
        GrantOwnerAccess(directory);
        for (var operation = ReadOperation(); operation != TreeOperation.Close; operation = ReadOperation())
        {
            var name = input.ReadName();
            _path.Add(name);
            TreeWire.RequireDepth(_path.Count);
            progress(0);
            Apply(operation, directory, name);
            _path.RemoveAt(_path.Count - 1);
        }
        TreeMetadata.Apply(input, directory, _buffer);
    }

    private void Apply(TreeOperation operation, SafeFileHandle parent, string name)
    {
        switch (operation)
        {
            case TreeOperation.Enter:
                if (StatusOf(parent, name)?.Type != TreeStatus.Directory)
                {
                    Delete(parent, name, _path.Count);
                    TreeSyscalls.CreateDirectory(parent, name);
                }
                using (var directory = Open(parent, name, TreeStatus.Directory))
                    ApplyDirectory(directory);
                break;
            case TreeOperation.Delete:
                Delete(parent, name, _path.Count);
                break;
            case TreeOperation.Create:
                CreateFile(parent, name);
                break;
            case TreeOperation.Patch:
                PatchFile(parent, name);
                break;
            case TreeOperation.Special:
                ApplySpecial(parent, name);
                break;
            case TreeOperation.Link:
                ApplyLink(parent, name, root, input.ReadCount(TreeWire.MaxDepth));
                break;
            default:
                throw TreeWire.Invalid("an instruction is unknown");
        }
    }

    private void CreateFile(SafeFileHandle parent, string name)
    {
        using var content = TreeSyscalls.TryCreateFile(parent, name);
        if (content is null)
        {
            Delete(parent, name, _path.Count);
            TreeSyscalls.CreateNode(parent, name, TreeStatus.RegularFile, 0);
            PatchFile(parent, name);
            return;
        }
        GrantOwnerAccess(content); // a default ACL may have narrowed the mode
        ApplyContent(content);
    }

    private void PatchFile(SafeFileHandle parent, string name)
    {
        using var file = Open(parent, name, TreeStatus.RegularFile);
        GrantOwnerAccess(file);
        using var content = TreeSyscalls.OpenForWriting(file);
        ApplyContent(content);
    }

    private void ApplyContent(SafeFileHandle content)
    {
        var dirtyBytes = 0;
        for (var operation = ReadOperation(); operation != TreeOperation.Close; operation = ReadOperation())
        {
            dirtyBytes += ApplyBlock(operation, content);
            if (dirtyBytes < WriteBackBytes)
                continue;
            TreeSyscalls.BeginWriteBack(content);
            dirtyBytes = 0;
        }
        var size = input.ReadInt64();
        if (size != TreeSyscalls.StatusOf(content).Stamp.Size)
            RandomAccess.SetLength(content, size);
        TreeMetadata.Apply(input, content, _buffer);
        // Small files are left to the flush, which merges their writes.
        if (dirtyBytes > TreeWire.BlockBytes)
            TreeSyscalls.BeginWriteBack(content);
    }

    /// <returns>the bytes written; 0 for a punched hole</returns>
    private int ApplyBlock(TreeOperation operation, SafeFileHandle content)
    {
        var block = _buffer.AsSpan(0, input.ReadCount(_buffer.Length));
        var offset = input.ReadInt64();
        if (operation == TreeOperation.Write)
        {
            var hash = input.ReadHash();
            input.BaseStream.ReadExactly(block);
            if (TreeWire.Hash(block) != hash)
                throw TreeWire.Invalid("a block does not match its hash");
        }
        else if (operation != TreeOperation.Punch)
            throw TreeWire.Invalid("an instruction is unknown");
        else if (TreeSyscalls.PunchHole(content, offset, block.Length))
            return 0;
        else
            block.Clear(); // no hole could be punched, so zeros are written
        progress(block.Length);
        RandomAccess.Write(content, block, offset);
        return block.Length;
    }

    private void ApplySpecial(SafeFileHandle parent, string name)
    {
        var (type, device, target) = (input.ReadUInt32() & TreeStatus.TypeMask, input.ReadUInt64(), input.ReadText());
        Delete(parent, name, _path.Count);
        if (type == TreeStatus.SymbolicLink)
            TreeSyscalls.CreateSymbolicLink(parent, name, target);
        else
            TreeSyscalls.CreateNode(parent, name, type, device);
        using var file = Open(parent, name, type);
        TreeMetadata.Apply(input, file, _buffer);
    }

    /// <param name="remaining">how many path components of the hard link's target are still to be read</param>
    private void ApplyLink(SafeFileHandle parent, string name, SafeFileHandle directory, int remaining)
    {
        var next = input.ReadName();
        if (remaining > 1)
        {
            using var child = Open(directory, next, TreeStatus.Directory);
            ApplyLink(parent, name, child, remaining - 1);
        }
        else if (StatusOf(parent, name) is not { } link || link.Identity != StatusOf(directory, next)?.Identity)
        {
            Delete(parent, name, _path.Count);
            TreeSyscalls.CreateHardLink(parent, name, directory, next);
        }
    }

    private void Delete(SafeFileHandle parent, string name, int depth)
    {
        using var file = TreeSyscalls.Find(parent, name);
        if (file is null)
            return;
        TreeWire.RequireDepth(depth);
        progress(0);
        var isDirectory = TreeSyscalls.StatusOf(file).Type == TreeStatus.Directory;
        if (isDirectory)
        {
            GrantOwnerAccess(file);
            foreach (var child in TreeSyscalls.List(file))
                Delete(file, child, depth + 1);
        }
        TreeSyscalls.Unlink(parent, name, isDirectory);
    }

    /// <summary>Lets a non-root daemon write to a read-only file. The sender's mode is applied afterwards.</summary>
    private static void GrantOwnerAccess(SafeFileHandle file)
    {
        var mode = TreeSyscalls.StatusOf(file).Mode;
        if ((mode & TreeStatus.OwnerAccess) != TreeStatus.OwnerAccess)
            TreeSyscalls.SetMode(file, mode | TreeStatus.OwnerAccess);
    }

    private static TreeStatus? StatusOf(SafeFileHandle parent, string name)
    {
        using var file = TreeSyscalls.Find(parent, name);
        return file is null ? null : TreeSyscalls.StatusOf(file);
    }

    private static SafeFileHandle Open(SafeFileHandle parent, string name, uint type)
    {
        var file = TreeSyscalls.Find(parent, name);
        if (file is not null && TreeSyscalls.StatusOf(file).Type == type)
            return file;
        file?.Dispose();
        throw new IOException("the file is missing from the copy, or has another type");
    }
}
