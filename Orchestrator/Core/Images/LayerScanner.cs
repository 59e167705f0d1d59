using System.IO.Compression;
using System.IO.Pipelines;
using System.Security.Cryptography;

namespace Orchestrator.Core.Images;

/// <param name="Digest">empty if it was not requested, or if the layer cannot be decompressed</param>
internal sealed record UnpackedLayer(long Bytes, string Digest);

/// <summary>Measures a layer's uncompressed content from its chunks, which are plain, gzip or zstd.</summary>
internal sealed class LayerScanner(bool computesDigest) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Pipe _pipe = new();
    private Task<UnpackedLayer>? _scan;

    public async Task AppendAsync(ReadOnlyMemory<byte> chunk, CancellationToken ct)
    {
        _scan ??= ScanAsync(Decompressed(chunk.Span));
        await _pipe.Writer.WriteAsync(chunk, ct);
    }

    public async Task<UnpackedLayer> FinishAsync()
    {
        await _pipe.Writer.CompleteAsync();
        return await (_scan ?? ScanAsync(Stream.Null));
    }

    public void Dispose() => _pipe.Writer.Complete();

    /// <param name="start">the first bytes of the layer</param>
    private Stream Decompressed(ReadOnlySpan<byte> start) => start switch
    {
        [0x1f, 0x8b, ..] => new GZipStream(_pipe.Reader.AsStream(), CompressionMode.Decompress),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => new ZstandardStream(_pipe.Reader.AsStream(), CompressionMode.Decompress),
        _ => _pipe.Reader.AsStream(),
    };

    private async Task<UnpackedLayer> ScanAsync(Stream layer)
    {
        await using var content = layer;
        using var hash = computesDigest ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
        var buffer = new byte[BufferBytes];
        var bytes = 0L;
        try
        {
            int count;
            while ((count = await content.ReadAsync(buffer)) > 0)
            {
                hash?.AppendData(buffer, 0, count);
                bytes += count;
            }
        }
        catch (Exception e) when (e is InvalidDataException or IOException) // such as a zstd window above 128 MiB
        {
            return new(bytes, "");
        }
        return new(bytes, hash is null ? "" : $"sha256:{Convert.ToHexStringLower(hash.GetHashAndReset())}");
    }
}
