namespace Orchestrator.Raft.Log;

internal sealed record SegmentFile(FileWindow Window, EncryptedHeader Header, RecordCipher Cipher) : IDisposable
{
    public Segment Segment => new(Header.Number, Header.KeyId);

    public int RecordsOffset => Header.Bytes.Length;

    /// <exception cref="LogException">the header is damaged, or the key is missing</exception>
    public static SegmentFile Open(LogEnv env, ulong firstIndex)
    {
        var window = new FileWindow(DataFiles.Segment(env.Directory, firstIndex));
        try
        {
            var header = SegmentHeader.Read(window, firstIndex)
                ?? throw Corruption.At(window.Path, 0, "the segment header is damaged");
            window.IgnoreZeros(header.Bytes.Length); // preallocated space; no record ends with a zero
            return new SegmentFile(window, header, new RecordCipher(header.Cipher(env.Keys, window.Path)));
        }
        catch
        {
            window.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        Cipher.Dispose();
        Window.Dispose();
    }
}

/// <param name="First">index of its first entry</param>
/// <param name="KeyId">the ID of its encryption key</param>
internal readonly record struct Segment(ulong First, ulong KeyId);
