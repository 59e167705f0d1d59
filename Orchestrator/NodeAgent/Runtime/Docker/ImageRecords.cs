using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Images;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>An image that was pulled to this node, pushed to it by a client, or copied from another node.</summary>
/// <param name="Name">as the engine lists it; for a pushed image, a name of this version: app:swarmnet-…</param>
/// <param name="Pushed">the reference of a pushed image, such as app:1@sha256:…; empty for any other</param>
/// <param name="TaggedAt">Unix milliseconds of the push that gave it the user's tag; 0 if it lacks that tag</param>
/// <param name="OwnsTag">swarmnet also set the user's tag on the pushed image in the engine</param>
/// <param name="Blobs">the layers of a pushed image in the containerd image store, lowest first</param>
/// <param name="CopyOf">for a <see cref="PeerImage"/>, the name that a pull would have given it</param>
internal sealed record ImageRecord(
    string Name, string Id, DateTimeOffset ArrivedAt, string Pushed = "", long TaggedAt = 0, bool OwnsTag = false,
    long Size = 0, string Os = "", string Architecture = "", string Signature = "",
    IReadOnlyList<LayerBlob>? Blobs = null, string? CopyOf = null)
{
    [JsonIgnore]
    public bool IsPushed => Pushed.Length > 0;

    /// <summary>The user's tag of a pushed image, such as app:1.</summary>
    [JsonIgnore]
    public string Tag => Pushed.Split('@')[0];

    /// <summary>The blobs of the lowest layers that this image shares with another.</summary>
    public List<LayerBlob> SharedBlobs(IEnumerable<string> layers) =>
        [.. (Blobs ?? []).Zip(layers).TakeWhile(pair => pair.First.Layer == pair.Second).Select(pair => pair.First)];
}

/// <summary>A file that lists the images that swarmnet may remove, since a label would change an image.</summary>
/// <remarks>Losing it is safe: the images then count as the host's own.</remarks>
internal sealed partial class ImageRecords(string path, ILogger log)
{
    private readonly Lock _lock = new();
    private volatile ImmutableList<ImageRecord> _entries = Load(path, log);

    public ImmutableList<ImageRecord> Entries => _entries;

    public Action Changed { get; set; } = static () => { };

    public void Update(Func<ImmutableList<ImageRecord>, IEnumerable<ImageRecord>> change)
    {
        lock (_lock)
        {
            var next = change(_entries).ToArray();
            if (next.SequenceEqual(_entries))
                return;
            _entries = [.. next];
            FileErrors.Try(
                () => DurableFile.Replace(
                    path, JsonSerializer.SerializeToUtf8Bytes(next, ImageRecordJson.Default.Entries)),
                e => LogUnwritable(log, path, e.Message)); // removing images must work on a full disk
        }
        Changed();
    }

    public void Remove(IEnumerable<ImageRecord> entries) => Update(all => all.Except(entries));

    private static ImmutableList<ImageRecord> Load(string path, ILogger log)
    {
        try
        {
            var entries = File.Exists(path)
                ? JsonSerializer.Deserialize(File.ReadAllBytes(path), ImageRecordJson.Default.Entries)
                : null;
            return [.. (entries ?? []).OfType<ImageRecord>()];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or JsonException)
        {
            LogUnreadable(log, path, e.Message);
            return [];
        }
    }

    [LoggerMessage(LogLevel.Warning, "cannot save {Path}; the next change of the images retries: {Error}")]
    private static partial void LogUnwritable(ILogger log, string path, string error);

    [LoggerMessage(LogLevel.Warning, "cannot read {Path}, so swarmnet will not remove the existing images: {Error}")]
    private static partial void LogUnreadable(ILogger log, string path, string error);
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ImageRecord[]), TypeInfoPropertyName = "Entries")]
internal sealed partial class ImageRecordJson : JsonSerializerContext;
