using System.Buffers.Binary;
using Orchestrator.Core.Primitives;
using Orchestrator.Core.Security;

namespace Orchestrator.Raft.Log;

/// <summary>The encryption keys of a Raft log, in the file <c>keys</c>. Autolock encrypts that file.</summary>
/// <remarks>
/// The file is replaced as a whole: header, key count u32, keys of 32 bytes (the active one last), CRC-32C of the rest.
/// A key's id is derived from the key, so a wrong key file is detected. Any thread may read; only one may write.
/// </remarks>
public sealed class LogKeys
{
    private const int MaxKeys = 64;
    private const int KeysOffset = FileHeader.Size + sizeof(uint);

    private readonly string _path;
    private readonly ILogDisk _disk;
    private readonly DiskEncryption _encryption;
    private volatile LogKey[] _keys;

    private LogKeys(string path, ILogDisk disk, Action<Span<byte>> random, DiskEncryption encryption, LogKey[] keys)
    {
        _path = path;
        _encryption = encryption;
        _disk = disk;
        Random = random;
        _keys = keys;
    }

    /// <summary>The key for new files.</summary>
    internal LogKey Active => _keys[^1];

    /// <summary>Whether a rotated key is still kept to decrypt older files.</summary>
    public bool HasOld => _keys.Length > 1;

    /// <summary>When a key was last created or deleted.</summary>
    public DateTimeOffset ChangedAt => File.GetLastWriteTimeUtc(_path);

    /// <summary>A cryptographically secure source for keys, salts and nonces.</summary>
    public Action<Span<byte>> Random { get; }

    /// <param name="mayCreate">true if nothing in the directory is encrypted yet, so a new key file is safe</param>
    /// <exception cref="LogException">the key file is damaged, or is missing and must not be created</exception>
    public static LogKeys Open(
        string directory, ILogDisk disk, Action<Span<byte>> random, bool mayCreate, DiskEncryption? encryption = null)
    {
        encryption ??= DiskEncryption.None;
        var path = Path.Combine(directory, DataFiles.Keys);
        if (File.Exists(path))
            return new LogKeys(path, disk, random, encryption, Parse(Read(path, encryption), path));
        if (!mayCreate)
            throw new LogException(LogFailure.KeyMissing, $"the key file {path} is missing: the Raft log is encrypted "
                + "and cannot be read without it. Nothing was changed. Put the file back if it was moved. "
                + Corruption.Remedy);
        var keys = new LogKeys(path, disk, random, encryption, []);
        keys.Save([LogKey.Create(random)]);
        return keys;
    }

    internal LogKey Find(ulong id, string path) => Array.Find(_keys, key => key.Id == id)
        ?? throw new LogException(LogFailure.KeyMissing, $"{path} is encrypted with key {id:x}, which is not in "
            + $"{_path}. Nothing was changed. Files from different directories or different points in time were mixed. "
            + Corruption.Remedy);

    /// <param name="id">the ID of a file's key; 0 if it is unknown</param>
    public bool Lacks(ulong id) => id != 0 && !Array.Exists(_keys, key => key.Id == id);

    /// <summary>Returns when a new active key is durable.</summary>
    public void Rotate()
    {
        Invariant.Require(_keys.Length < MaxKeys, "old keys go with the files that need them");
        Save([.. _keys, LogKey.Create(Random)]);
    }

    public void Retain(IReadOnlySet<ulong> used)
    {
        var kept = _keys.Where(key => key == Active || used.Contains(key.Id)).ToArray();
        if (kept.Length == _keys.Length)
            return;
        // Deletions must be durable first: otherwise a power cut can bring a file back without its key.
        _disk.FlushDirectory(Path.GetDirectoryName(_path)!);
        Save(kept);
    }

    private void Save(LogKey[] keys)
    {
        _encryption.Write(Format(keys), stored => AtomicFile.Write(_disk, _path, stored));
        _keys = keys;
    }

    private static byte[] Read(string path, DiskEncryption encryption)
    {
        try
        {
            return encryption.Read(path, AtomicFile.Read);
        }
        catch (InvalidDataException e)
        {
            throw new LogException(LogFailure.KeyMissing, $"{e.Message}. {Corruption.Remedy}", e);
        }
    }

    private static byte[] Format(LogKey[] keys)
    {
        var bytes = new byte[KeysOffset + (keys.Length * AtRestCipher.KeySize) + sizeof(uint)];
        FileHeader.Write(bytes, FileHeader.Keys);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(FileHeader.Size), keys.Length);
        for (var i = 0; i < keys.Length; i++)
            keys[i].Bytes.CopyTo(bytes.AsSpan(KeysOffset + (i * AtRestCipher.KeySize)));
        Crc32C.WriteAfter(bytes, bytes.Length - sizeof(uint));
        return bytes;
    }

    private static LogKey[] Parse(byte[] bytes, string path)
    {
        var intact = FileHeader.IsValid(bytes, FileHeader.Keys, path)
            && bytes.Length > KeysOffset + sizeof(uint)
            && Crc32C.IsIntact(bytes, bytes.Length - sizeof(uint));
        var count = intact ? BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(FileHeader.Size)) : 0;
        if (count is < 1 or > MaxKeys || bytes.Length != KeysOffset + (count * AtRestCipher.KeySize) + sizeof(uint))
            throw Corruption.At(path, 0, "the key file is damaged, and the log cannot be read without it");
        return [.. bytes[KeysOffset..^4].Chunk(AtRestCipher.KeySize).Select(key => new LogKey(key))];
    }
}

/// <summary>One key. It has no text form, so that no message can show it.</summary>
internal sealed class LogKey(byte[] bytes)
{
    public ulong Id { get; } = AtRestCipher.Fingerprint(bytes);

    public ReadOnlySpan<byte> Bytes => bytes;

    public static LogKey Create(Action<Span<byte>> random)
    {
        var bytes = new byte[AtRestCipher.KeySize];
        random(bytes);
        return new LogKey(bytes);
    }
}
