namespace Orchestrator.Core.Recovery;

/// <summary>The backup file format: a header (<see cref="BackupKey"/>) followed by encrypted chunks.</summary>
public static class BackupFile
{
    public static async Task WriteAsync(
        Stream target, ReadOnlyMemory<byte> content, BackupKey key, CancellationToken ct)
    {
        await target.WriteAsync(key.Header, ct);
        var offset = 0;
        for (var number = 0UL; ; number++)
        {
            var length = Math.Min(BackupFrame.Size, content.Length - offset);
            var isLast = offset + length == content.Length;
            await target.WriteAsync(BackupFrame.Seal(key, number, isLast, content.Span.Slice(offset, length)), ct);
            if (isLast)
                return;
            offset += length;
        }
    }

    /// <summary>Returns the content, of at most <paramref name="limit"/> bytes, after verifying the file.</summary>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        Stream source, string passphrase, int limit, CancellationToken ct)
    {
        using var key = BackupKey.Open(await ReadUpToAsync(source, BackupKey.HeaderSize, ct), passphrase);
        using var content = new MemoryStream();
        var isLast = false;
        for (var number = 0UL; !isLast; number++)
        {
            var prefix = await ReadExactlyAsync(source, BackupFrame.PrefixSize, ct);
            isLast = BackupFrame.IsLast(prefix);
            var length = BackupFrame.LengthOf(prefix) ?? throw BadChunk(number);
            var sealedBytes = await ReadExactlyAsync(source, length, ct);
            var plaintext = BackupFrame.Open(key, number, isLast, sealedBytes) ?? throw BadChunk(number);
            if (content.Length + plaintext.Length > limit)
                throw new BackupException(BackupFault.TooLarge, $"the backup contains more than {limit >> 20} MiB");
            content.Write(plaintext);
        }
        if ((await ReadUpToAsync(source, 1, ct)).Length > 0)
            throw BackupKey.Corrupted("there is extra data after its end");
        return content.GetBuffer().AsMemory(0, (int)content.Length);
    }

    private static BackupException BadChunk(ulong number) =>
        BackupKey.Corrupted($"chunk {number + 1} failed the integrity check");

    private static async Task<byte[]> ReadExactlyAsync(Stream source, int count, CancellationToken ct)
    {
        var bytes = await ReadUpToAsync(source, count, ct);
        return bytes.Length == count ? bytes : throw BackupKey.Truncated();
    }

    private static async Task<byte[]> ReadUpToAsync(Stream source, int count, CancellationToken ct)
    {
        var bytes = new byte[count];
        var read = await source.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, ct);
        return bytes[..read];
    }
}
