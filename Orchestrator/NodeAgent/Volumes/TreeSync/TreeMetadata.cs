using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>Transfers a file's owner, mode, times and extended attributes, which include its ACLs.</summary>
internal static class TreeMetadata
{
    private const int MaxAttributes = 4096;

    /// <param name="buffer"><see cref="TreeWire.BlockBytes"/> long, which is the kernel's limit for attributes</param>
    public static void Send(BinaryWriter writer, SafeFileHandle file, TreeStatus status, byte[] buffer)
    {
        writer.Write(status.Mode);
        writer.Write(status.User);
        writer.Write(status.Group);
        writer.WriteTime(status.Accessed);
        writer.WriteTime(status.Stamp.Modified);
        // ACLs come last, because they may take away the write permission needed to set other attributes.
        foreach (var name in NamesOf(file, buffer).OrderBy(IsAcl))
            if (TreeSyscalls.GetAttribute(file, name, buffer) is { } value)
            {
                writer.WriteText(name);
                writer.WriteBlob(value);
            }
        writer.WriteText("");
    }

    public static void Apply(BinaryReader reader, SafeFileHandle file, byte[] buffer)
    {
        var (mode, user, group) = (reader.ReadUInt32(), reader.ReadUInt32(), reader.ReadUInt32());
        var (accessed, modified) = (reader.ReadTime(), reader.ReadTime());
        var status = TreeSyscalls.StatusOf(file);
        if (status.Type != (mode & TreeStatus.TypeMask))
            throw TreeWire.Invalid("the metadata is for another type of file");
        // Set the owner first, because chown clears the set-user-ID bit and file capabilities.
        if ((status.User, status.Group) != (user, group))
            TreeSyscalls.SetOwner(file, user, group);
        // Remove the existing attributes, including any ACL that a new file inherited from its directory.
        foreach (var name in NamesOf(file, buffer))
            TreeSyscalls.RemoveAttribute(file, name);
        for (var count = 0; reader.ReadText() is { Length: > 0 } name; count++)
            TreeSyscalls.SetAttribute(file, name, IsCopied(name) && count < MaxAttributes
                ? reader.ReadBlob()
                : throw TreeWire.Invalid("an extended attribute is not allowed"));
        if (status.Type != TreeStatus.SymbolicLink)
            TreeSyscalls.SetMode(file, mode);
        TreeSyscalls.SetTimes(file, accessed, modified);
    }

    private static IEnumerable<string> NamesOf(SafeFileHandle file, byte[] buffer) =>
        TreeSyscalls.ListAttributes(file, buffer).Where(IsCopied);

    private static bool IsAcl(string name) => name.StartsWith("system.posix_acl_", StringComparison.Ordinal);

    /// <summary>Other attributes, such as SELinux labels, belong to the host or its file system.</summary>
    private static bool IsCopied(string name) => IsAcl(name) || name is "security.capability" or "security.NTACL"
        || name.StartsWith("user.", StringComparison.Ordinal) || name.StartsWith("trusted.", StringComparison.Ordinal);
}
