using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>Encodes the instructions of a <see cref="TreeSender"/> for the <see cref="TreeReceiver"/>.</summary>
/// <remarks>The receiver enters a directory only when an instruction applies in it, so an unchanged subtree costs
/// nothing. For example, a change of <c>a/b/file</c> sends Enter a, Enter b and Patch file.</remarks>
internal sealed class TreeOutput(BinaryWriter writer)
{
    /// <summary>How many directories of the path the receiver has entered.</summary>
    private int _enteredDepth;

    /// <summary>The names that lead from the root to the current file. The sender updates it as it walks.</summary>
    public List<string> Path { get; } = [];

    /// <summary>Begins an instruction for the current file.</summary>
    public void Begin(TreeOperation operation) => Begin(operation, Path[^1], Path.Count - 1);

    /// <summary>Deletes a child of the current directory.</summary>
    public void Delete(string name) => Begin(TreeOperation.Delete, name, Path.Count);

    public void EnterDirectory() => EnterUpTo(Path.Count);

    /// <summary>Does nothing if the receiver has not entered the current directory.</summary>
    public void LeaveDirectory(SafeFileHandle directory, TreeStatus status, byte[] buffer)
    {
        if (_enteredDepth < Path.Count)
            return;
        writer.Write((byte)TreeOperation.Close);
        TreeMetadata.Send(writer, directory, status, buffer);
        _enteredDepth = Math.Max(Path.Count - 1, 0);
    }

    public void WriteSpecial(SafeFileHandle file, TreeStatus status, byte[] buffer)
    {
        Begin(TreeOperation.Special);
        writer.Write(status.Type);
        writer.Write(status.Device);
        writer.WriteText(status.Type == TreeStatus.SymbolicLink ? TreeSyscalls.ReadLink(file, buffer) : "");
        TreeMetadata.Send(writer, file, status, buffer);
    }

    public void WriteLink(string target)
    {
        Begin(TreeOperation.Link);
        var names = target.Split('/');
        writer.Write(names.Length);
        foreach (var name in names)
            writer.WriteText(name);
    }

    public void WriteBlock(TreeBlock block, byte[] data)
    {
        writer.Write((byte)TreeOperation.Write);
        TreeIndex.Write(writer, block);
        writer.Write(data, 0, block.Length);
    }

    public void PunchHole(TreeBlock block)
    {
        writer.Write((byte)TreeOperation.Punch);
        writer.Write(block.Length);
        writer.Write(block.Offset);
    }

    public void CloseFile(SafeFileHandle file, TreeStatus status, byte[] buffer)
    {
        writer.Write((byte)TreeOperation.Close);
        writer.Write(status.Stamp.Size);
        TreeMetadata.Send(writer, file, status, buffer);
    }

    private void Begin(TreeOperation operation, string name, int parentDepth)
    {
        EnterUpTo(parentDepth);
        writer.Write((byte)operation);
        writer.WriteText(name);
    }

    private void EnterUpTo(int depth)
    {
        for (; _enteredDepth < depth; _enteredDepth++)
        {
            writer.Write((byte)TreeOperation.Enter);
            writer.WriteText(Path[_enteredDepth]);
        }
    }
}
