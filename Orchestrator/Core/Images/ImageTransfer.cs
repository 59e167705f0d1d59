using System.Buffers.Binary;
using System.Formats.Tar;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Primitives.Archives;

namespace Orchestrator.Core.Images;

/// <summary>
/// The wire format of an image sent to a node: the configuration, the number of omitted lowest layers, and the other
/// layers. Numbers are 8 bytes, big-endian. The configuration and each layer are prefixed with their length. The format
/// has no paths or tags, so a sender cannot choose what the receiving engine writes or overwrites.
/// </summary>
public sealed record ImageTransfer(ImageConfig Config, int OmittedLayers)
{
    private const int ChunkBytes = 64 * 1024;
    private const long MaxLayerBytes = 1L << 40;

    /// <summary>Checks the received layers against their digests. An engine ignores the data of a layer that it already
    /// has, so a sender who knows only the digest could otherwise gain access to that layer.</summary>
    public bool VerifiesLayers { get; init; }

    public static long LengthOf(ArchivedImage image, int omitted) =>
        (2 * sizeof(long)) + image.Config.Bytes.Length
        + image.Layers.Skip(omitted).Sum(layer => sizeof(long) + layer.Length);

    /// <summary>Each chunk is valid until the next one is read. Transfers of one image may run together.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Encode(Stream archive, ArchivedImage image, int omitted)
    {
        yield return Number(image.Config.Bytes.Length);
        yield return image.Config.Bytes;
        yield return Number(omitted);
        var buffer = new byte[ChunkBytes];
        foreach (var layer in image.Layers.Skip(omitted))
        {
            yield return Number(layer.Length);
            for (long done = 0; done < layer.Length; done += ChunkBytes)
            {
                var count = (int)Math.Min(ChunkBytes, layer.Length - done);
                lock (image)
                {
                    archive.Position = layer.Offset + done;
                    archive.ReadExactly(buffer, 0, count);
                }
                yield return buffer.AsMemory(0, count);
            }
        }
    }

    /// <summary>Reads everything before the layers.</summary>
    /// <exception cref="InvalidDataException">the input is not a transfer</exception>
    /// <exception cref="IOException">the input ends early</exception>
    public static async Task<ImageTransfer> BeginAsync(Stream input, CancellationToken ct) =>
        await BeginUnlessEmptyAsync(input, ct) ?? throw new EndOfStreamException();

    /// <inheritdoc cref="BeginAsync"/>
    public static async Task<ImageTransfer?> BeginUnlessEmptyAsync(Stream input, CancellationToken ct)
    {
        var length = new byte[sizeof(long)];
        var count = await input.ReadAsync(length, ct);
        if (count == 0)
            return null;
        await input.ReadExactlyAsync(length.AsMemory(count), ct);
        var bytes = new byte[ParseNumber(length, ImageConfig.MaxBytes)];
        await input.ReadExactlyAsync(bytes, ct);
        var config = ImageConfig.Parse(bytes);
        return new ImageTransfer(config, (int)await ReadNumberAsync(input, config.Layers.Length, ct));
    }

    /// <summary>
    /// Converts the rest of the input into an archive for <c>docker load</c>. The manifest comes last, so an engine
    /// cannot load a prefix of the archive.
    /// </summary>
    /// <param name="tag">a valid image reference, which needs no escaping in JSON</param>
    /// <param name="blobs">null for Docker's format; for OCI, the omitted layers, to which new ones are added</param>
    /// <param name="requireSpace">called before and after each layer, with the bytes that the engine has yet to write
    /// for the layers so far. It stores the archive first, and then unpacks all layers beside it.</param>
    public async Task WriteArchiveAsync(
        Stream input, Stream output, string tag, List<LayerBlob>? blobs, Action<long>? requireSpace,
        Action onChunkWritten, CancellationToken ct)
    {
        // An OCI manifest refers to each layer by the digest of its bytes as they were sent, which may be compressed.
        var isOci = blobs is not null;
        using var blobHash = isOci ? IncrementalHash.CreateHash(HashAlgorithmName.SHA256) : null;
        var buffer = new byte[ChunkBytes];
        int? mismatch = null;
        var bytesToUnpack = 0L;
        for (var layer = OmittedLayers; layer < Config.Layers.Length; layer++)
        {
            var length = await ReadNumberAsync(input, MaxLayerBytes, ct);
            requireSpace?.Invoke(bytesToUnpack + (2 * length)); // the unpacked size is known only after the layer
            using var scanner = VerifiesLayers || requireSpace is not null ? new LayerScanner(VerifiesLayers) : null;
            // The digest is not known yet. containerd stores each file by its content, regardless of its name.
            await output.WriteAsync(FileHeader($"{layer}.tar", length), ct);
            var mediaType = OciLayout.MediaTypeOf([]);
            for (var left = length; left > 0; left -= ChunkBytes)
            {
                var chunk = buffer.AsMemory(0, (int)Math.Min(ChunkBytes, left));
                await input.ReadExactlyAsync(chunk, ct);
                if (left == length)
                    mediaType = OciLayout.MediaTypeOf(chunk.Span); // the first bytes reveal the compression
                blobHash?.AppendData(chunk.Span);
                if (scanner is not null)
                    await scanner.AppendAsync(chunk, ct);
                await output.WriteAsync(chunk, ct);
                onChunkWritten();
            }
            await output.WriteAsync(new byte[-length & (TarHeader.BlockBytes - 1)], ct); // pads to a whole tar block
            blobs?.Add(new LayerBlob(
                Config.Layers[layer], mediaType, $"sha256:{Convert.ToHexStringLower(blobHash!.GetHashAndReset())}",
                length));
            if (scanner is null)
                continue;
            var unpacked = await scanner.FinishAsync();
            bytesToUnpack += Math.Max(unpacked.Bytes, length); // the engine may unpack a layer that the scanner cannot
            requireSpace?.Invoke(bytesToUnpack);
            if (VerifiesLayers && unpacked.Digest != Config.Layers[layer])
                mismatch ??= layer; // reported after the last layer, when the sender reads the reply
        }
        if (mismatch is not null)
            throw new InvalidDataException($"layer {mismatch + 1} does not match its digest: "
                + "the layers of a private image must be intact, and plain or compressed with gzip or zstd");
        await WriteMetadataAsync(output, tag, blobs, ct);
    }

    private async Task WriteMetadataAsync(Stream output, string tag, List<LayerBlob>? blobs, CancellationToken ct)
    {
        var documents = blobs is null ? DockerDocuments(tag) : OciLayout.Documents(Config, blobs, tag);
        await using var tar = new TarWriter(output, leaveOpen: true);
        foreach (var (name, content) in documents)
        {
            using var data = new MemoryStream(content);
            await tar.WriteEntryAsync(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = data }, ct);
        }
    }

    private (string Name, byte[] Content)[] DockerDocuments(string tag)
    {
        var layers = string.Join(',', Config.Layers.Select((_, layer) => $"\"{layer}.tar\""));
        var manifest = $$"""[{"Config":"config.json","RepoTags":["{{tag}}"],"Layers":[{{layers}}]}]""";
        return [("config.json", Config.Bytes.ToArray()), ("manifest.json", Encoding.UTF8.GetBytes(manifest))];
    }

    /// <summary>Written by hand, because <see cref="TarWriter"/> cannot stream a file without seeking.</summary>
    private static byte[] FileHeader(string name, long length)
    {
        var header = new byte[TarHeader.BlockBytes];
        Encoding.ASCII.GetBytes(name, header);
        "0000644"u8.CopyTo(header.AsSpan(TarHeader.Mode));
        TarHeader.WriteNumber(header.AsSpan(TarHeader.Size), length);
        header[TarHeader.TypeOffset] = (byte)TarEntryType.RegularFile;
        "ustar  "u8.CopyTo(header.AsSpan(TarHeader.MagicOffset));
        TarHeader.WriteChecksum(header);
        return header;
    }

    private static byte[] Number(long value)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, value);
        return bytes;
    }

    private static async Task<long> ReadNumberAsync(Stream input, long max, CancellationToken ct)
    {
        var bytes = new byte[sizeof(long)];
        await input.ReadExactlyAsync(bytes, ct);
        return ParseNumber(bytes, max);
    }

    private static long ParseNumber(byte[] bytes, long max)
    {
        var value = BinaryPrimitives.ReadInt64BigEndian(bytes);
        return value >= 0 && value <= max
            ? value
            : throw new InvalidDataException($"the image data is malformed: {value} is not between 0 and {max}");
    }
}
