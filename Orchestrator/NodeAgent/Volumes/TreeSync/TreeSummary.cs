using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Microsoft.Win32.SafeHandles;

namespace Orchestrator.NodeAgent.Volumes.TreeSync;

/// <summary>The size of a tree, and a digest of its names, types, modes, owners and file sizes.</summary>
internal sealed class TreeSummary : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    /// <summary>The size of the files' data, excluding the holes of sparse files.</summary>
    public long Bytes { get; private set; }

    public long Files { get; private set; }

    public UInt128 Digest => BinaryPrimitives.ReadUInt128LittleEndian(_hash.GetCurrentHash());

    /// <param name="progress">called for each file with 0 bytes; throws to end the walk</param>
    public void AddTree(SafeFileHandle root, Action<int> progress, TreeView? view = null) =>
        AddTree(root, [], view ?? TreeView.Whole, progress);

    public void Add(int depth, string name, TreeStatus status)
    {
        var size = status.Type == TreeStatus.RegularFile ? status.Stamp.Size : 0;
        Bytes += Math.Min(size, status.AllocatedBytes) / Math.Max(status.Links, 1);
        Files++;
        ReadOnlySpan<long> fields = [depth, name.Length, status.Mode, status.User, status.Group, size];
        _hash.AppendData(MemoryMarshal.AsBytes(fields));
        _hash.AppendData(MemoryMarshal.AsBytes(name.AsSpan()));
    }

    public void Dispose() => _hash.Dispose();

    private void AddTree(SafeFileHandle file, List<string> path, TreeView view, Action<int> progress)
    {
        progress(0);
        TreeWire.RequireDepth(path.Count);
        var status = TreeSyscalls.StatusOf(file);
        Add(path.Count, path.LastOrDefault(""), status);
        foreach (var name in status.Type == TreeStatus.Directory ? view.List(file, path) : [])
        {
            path.Add(name);
            using var child = view.Find(file, path);
            if (child is not null)
                AddTree(child, path, view, progress);
            path.RemoveAt(path.Count - 1);
        }
    }
}
