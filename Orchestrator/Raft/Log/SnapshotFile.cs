namespace Orchestrator.Raft.Log;

/// <summary>One snapshot file: an encrypted <see cref="SnapshotContent"/>, named by its index.</summary>
internal static class SnapshotFile
{
    /// <summary>Null if the file is damaged or has another index.</summary>
    /// <exception cref="LogException">the file is unreadable, lacks its key, or has another version</exception>
    public static StoredSnapshot? Load(LogEnv env, ulong index)
    {
        var path = DataFiles.Snapshot(env.Directory, index);
        var snapshot = Content(env, path) is { } content ? SnapshotContent.Parse(content, path) : null;
        return snapshot?.Position.Index == index ? snapshot : null;
    }

    /// <summary>Returns when it is durable.</summary>
    public static void Write(LogEnv env, ulong index, StreamedContent content) =>
        AtomicFile.Write(env.Disk, DataFiles.Snapshot(env.Directory, index),
            file => EncryptedFile.Encrypt(FileHeader.Snapshot, content, env.Keys, file));

    /// <summary>Opens the snapshot for reading in chunks; null if it is damaged.</summary>
    public static DecryptingReader? OpenContent(LogEnv env, string path)
    {
        var window = new FileWindow(path);
        DecryptingReader? reader = null;
        try
        {
            return reader = DecryptingReader.Open(window, FileHeader.Snapshot, env.Keys);
        }
        finally
        {
            if (reader is null)
                window.Dispose();
        }
    }

    /// <summary>The ID of the file's encryption key; 0 if the file is damaged.</summary>
    public static ulong KeyId(string path)
    {
        using var window = new FileWindow(path);
        return EncryptedHeader.Read(window.Peek(0, EncryptedHeader.Size), FileHeader.Snapshot, path)?.KeyId ?? 0;
    }

    private static byte[]? Content(LogEnv env, string path)
    {
        using var reader = OpenContent(env, path);
        if (reader is null || reader.Length > Array.MaxLength)
            return null;
        var content = new byte[reader.Length];
        return reader.TryRead(0, content) ? content : null;
    }
}
