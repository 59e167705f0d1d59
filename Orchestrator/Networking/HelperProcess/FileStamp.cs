using System.Runtime.InteropServices;

namespace Orchestrator.Networking.HelperProcess;

/// <summary>
/// Tells two contents of one name apart, also when one took the other's place within a tick of the clock. Of the file
/// that links lead to.
/// </summary>
internal readonly partial record struct FileStamp(ulong Inode, ulong Size, long Seconds, uint Nanoseconds)
{
    private const int CurrentDirectory = -100;

    /// <summary>Change time, inode and size.</summary>
    private const uint Wanted = 0x80 | 0x100 | 0x200;

    /// <returns>null when there is no such file</returns>
    internal static FileStamp? Of(string path)
    {
        // The layout of struct statx is the same on every processor.
        Span<byte> facts = stackalloc byte[256];
        if (StatX(CurrentDirectory, path, 0, Wanted, ref MemoryMarshal.GetReference(facts)) != 0)
            return null;
        return new FileStamp(
            MemoryMarshal.Read<ulong>(facts[32..]), MemoryMarshal.Read<ulong>(facts[40..]),
            MemoryMarshal.Read<long>(facts[96..]), MemoryMarshal.Read<uint>(facts[104..]));
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX(int directory, string path, int flags, uint mask, ref byte facts);
}
