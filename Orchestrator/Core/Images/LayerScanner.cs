using System.IO.Compression;
using System.IO.Pipelines;
using System.Security.Cryptography;

namespace Orchestrator.Core.Images;

/// <param name="Digest">empty if it was not requested, or if the layer cannot be decompressed</param>
internal sealed record UnpackedLayer(long Bytes, string Digest);

/// <summary>Measures a layer's uncompressed content from its chunks, plain or gzip-compressed.</summary>
internal sealed class LayerScanner(bool computesDigest) : IDisposable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Pipe _pipe = new();
    private Task<UnpackedLayer>? _scan;

    public async Task AppendAsync(ReadOnlyMemory<byte> chunk, CancellationToken ct)
    {
        _scan ??= ScanAsync(isGzip: chunk.Span is [0x1f, 0x8b, ..]);
        await _pipe.Writer.WriteAsync(chunk, ct);
    }

    public async Task<UnpackedLayer> FinishAsync()
    {
        await _pipe.Writer.CompleteAsync();
        return await (_scan ?? ScanAsync(isGzip: false));
    }

    public void Dispose() => _pipe.Writer.Complete();

    private async Task<UnpackedLayer> ScanAsync(bool isGzip)
    {
        await using var sent = _pipe.Reader.AsStream();
        await using var content = isGzip ? new GZipStream(sent, CompressionMode.Decompress) : sent;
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
        catch (InvalidDataException)
        {
            return new(bytes, "");
        }
        return new(bytes, hash is null ? "" : $"sha256:{Convert.ToHexStringLower(hash.GetHashAndReset())}");
    }
}
