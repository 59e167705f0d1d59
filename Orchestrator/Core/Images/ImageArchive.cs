using System.Formats.Tar;
using System.Text.Json;
using Orchestrator.Core.Primitives;

namespace Orchestrator.Core.Images;

public readonly record struct ArchiveRange(long Offset, long Length);

/// <param name="Names">as written in the archive; may be empty</param>
/// <param name="Layers">one for each layer of the configuration; possibly compressed</param>
public sealed record ArchivedImage(
    ImmutableArray<string> Names, ImageConfig Config, ImmutableArray<ArchiveRange> Layers);

/// <summary>
/// Finds the images in the output of <c>docker save</c> or in an OCI archive. Nothing is extracted: paths and links
/// are only keys in a table of byte ranges, so they cannot reach the file system.
/// </summary>
public sealed class ImageArchive(Stream tar)
{
    private const int MaxEntries = 100_000;
    private const int MaxLinks = 16;

    /// <summary>Bounds the work for indexes that refer to each other.</summary>
    private const int MaxDocuments = 2_000;

    private readonly Dictionary<string, ArchiveRange> _files = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _links = new(StringComparer.Ordinal);
    private int _documents;

    /// <param name="tar">uncompressed and seekable</param>
    /// <returns>at least one image; one for each complete platform of a multi-platform OCI image</returns>
    /// <exception cref="InvalidDataException">the archive is malformed or incomplete</exception>
    public static ImmutableArray<ArchivedImage> Read(Stream tar)
    {
        var archive = new ImageArchive(tar);
        try
        {
            archive.ReadEntries();
            ImmutableArray<ArchivedImage> images = [.. archive.ReadDockerManifest()];
            if (images.IsEmpty && archive.Find("index.json") is not null)
                images = [.. archive.ReadOciDocument("index.json", [])];
            return images.IsEmpty
                ? throw new InvalidDataException("it contains no complete image: create it with docker save")
                : images;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException)
        {
            throw new InvalidDataException($"its manifest is not valid: {e.Message}", e);
        }
    }

    private void ReadEntries()
    {
        tar.Position = 0;
        using var reader = new TarReader(tar, leaveOpen: true);
        for (var count = 0; NextEntry(reader) is { } entry; count++)
        {
            if (count == MaxEntries)
                throw new InvalidDataException($"it has more than {MaxEntries} entries");
            var path = Normalize("", entry.Name);
            if (entry.EntryType is TarEntryType.SymbolicLink)
                _links[path] = Normalize(path[..(path.LastIndexOf('/') + 1)], entry.LinkName);
            else if (entry.EntryType is TarEntryType.HardLink)
                _links[path] = Normalize("", entry.LinkName);
            else if (entry.EntryType is TarEntryType.RegularFile or TarEntryType.V7RegularFile)
                _files[path] = entry.Length <= tar.Length - Math.Max(entry.DataOffset, 0)
                    ? new ArchiveRange(Math.Max(entry.DataOffset, 0), entry.Length)
                    : throw new InvalidDataException("it is truncated");
        }
    }

    private static TarEntry? NextEntry(TarReader reader)
    {
        try
        {
            return reader.GetNextEntry();
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException or FormatException
            or OverflowException or ArgumentException or NotSupportedException or InvalidOperationException)
        {
            throw new InvalidDataException("it is truncated, or is not a plain or gzip-compressed tar file", e);
        }
    }

    private IEnumerable<ArchivedImage> ReadDockerManifest()
    {
        if (Find("manifest.json") is null)
            yield break;
        using var manifest = JsonDocument.Parse(ReadDocument("manifest.json"));
        if (manifest.RootElement.ValueKind == JsonValueKind.Null)
            yield break;
        foreach (var image in manifest.RootElement.EnumerateArray())
            yield return ReadImage(
                [.. Items(image, "RepoTags").Select(Text)], Text(image.GetProperty("Config")),
                Items(image, "Layers").Select(Text));
    }

    /// <summary>An index also lists platforms that were never pulled, and attestations, which are not images.</summary>
    private IEnumerable<ArchivedImage> ReadOciDocument(string path, ImmutableArray<string> names, int depth = 0)
    {
        if (depth > MaxLinks)
            throw new InvalidDataException("its indexes are nested too deeply");
        using var document = JsonDocument.Parse(ReadDocument(path));
        var root = document.RootElement;
        if (root.TryGetProperty("config", out var config))
        {
            var layers = Items(root, "layers").Select(BlobPath).ToList();
            if (layers.Append(BlobPath(config)).All(blob => Find(blob) is not null))
                yield return ReadImage(names, BlobPath(config), layers);
        }
        foreach (var child in Items(root, "manifests"))
        {
            if (Find(BlobPath(child)) is null || Annotation(child, "vnd.docker.reference.type") is not null)
                continue;
            // The standard annotation may hold only a tag, which is not a name.
            var name = Annotation(child, "io.containerd.image.name")
                ?? (Annotation(child, "org.opencontainers.image.ref.name") is { } text
                    && text.AsSpan().ContainsAny(':', '/') ? text : null);
            foreach (var image in ReadOciDocument(BlobPath(child), name is null ? names : [name], depth + 1))
                yield return image;
        }
    }

    private ArchivedImage ReadImage(ImmutableArray<string> names, string configPath, IEnumerable<string> layerPaths)
    {
        var config = ImageConfig.Parse(ReadDocument(configPath));
        ImmutableArray<ArchiveRange> layers = [.. layerPaths.Select(Require)];
        return layers.Length == config.Layers.Length
            ? new ArchivedImage(names, config, layers)
            : throw new InvalidDataException(
                $"its manifest lists {layers.Length} layers for an image that has {config.Layers.Length}");
    }

    private byte[] ReadDocument(string path)
    {
        var range = Require(path);
        if (range.Length > ImageConfig.MaxBytes)
            throw new InvalidDataException($"{Quote(path)} is larger than {ImageConfig.MaxBytes >> 20} MiB");
        if (++_documents > MaxDocuments)
            throw new InvalidDataException($"it has more than {MaxDocuments} manifests and configurations");
        var bytes = new byte[range.Length];
        tar.Position = range.Offset;
        tar.ReadExactly(bytes);
        return bytes;
    }

    private ArchiveRange Require(string path) =>
        Find(path) ?? throw new InvalidDataException($"it lacks the file {Quote(path)}");

    /// <summary>Follows links: Docker's own layout stores a repeated layer as a link to its first copy.</summary>
    private ArchiveRange? Find(string path)
    {
        path = Normalize("", path);
        for (var hops = 0; hops < MaxLinks && _links.TryGetValue(path, out var target); hops++)
            path = target;
        return _files.TryGetValue(path, out var range) ? range : null;
    }

    private static string Normalize(string folder, string path)
    {
        var parts = new List<string>();
        foreach (var part in (folder + path).Split('/', StringSplitOptions.RemoveEmptyEntries))
            if (path.StartsWith('/') || (part == ".." && parts.Count == 0))
                throw new InvalidDataException($"the path {Quote(path)} leads outside the archive");
            else if (part == "..")
                parts.RemoveAt(parts.Count - 1);
            else if (part != ".")
                parts.Add(part);
        return string.Join('/', parts);
    }

    private static string Quote(string path) =>
        $"\"{SanitizedText.ReplaceControls(path, '?', maxLength: 200)}\"";

    private static string BlobPath(JsonElement descriptor) =>
        "blobs/" + Text(descriptor.GetProperty("digest")).Replace(':', '/');

    private static string? Annotation(JsonElement descriptor, string key) =>
        descriptor.TryGetProperty("annotations", out var all) && all.TryGetProperty(key, out var value)
            ? value.GetString()
            : null;

    private static JsonElement[] Items(JsonElement parent, string key) =>
        parent.TryGetProperty(key, out var list) && list.ValueKind != JsonValueKind.Null
            ? [.. list.EnumerateArray()]
            : [];

    private static string Text(JsonElement value) => value.GetString() ?? "";
}
