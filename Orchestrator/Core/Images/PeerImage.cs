using Orchestrator.Core.Model;

namespace Orchestrator.Core.Images;

/// <summary>A digest-pinned image that a node cannot pull, and therefore copies from other nodes. <c>docker save</c>
/// omits the manifest that the digest identifies, so the copy cannot be verified. Only the given service may therefore
/// use it.</summary>
public sealed record PeerImage(ServiceId Service, string Image)
{
    /// <summary>Marks the nodes that can copy images between them, and isolate image layers by namespace.</summary>
    public const string SupportLabel = PushedImage.LabelPrefix + "peers";

    private const string RequestPrefix = PushedImage.LabelPrefix + "requested.";
    private const string TagPrefix = ":copy-";
    private const int DigestDigits = 64;

    public static bool CanBeCopied(string image) =>
        ImageName.TryParse(image, out var name) && name.Digest.Length > 0 && !PushedReference.IsPushed(image);

    /// <summary>Whether the local tag belongs to a copy of the image, for any service.</summary>
    public static bool IsCopy(string tag, string image) => tag.Contains(TagPrefix, StringComparison.Ordinal)
        && CanBeCopied(image) && tag.EndsWith(image[^DigestDigits..], StringComparison.Ordinal);

    public static IEnumerable<PeerImage> RequestedBy(NodeDescription node)
    {
        foreach (var key in node.EngineLabels.Keys)
            if (key.StartsWith(RequestPrefix, StringComparison.Ordinal)
                && key[RequestPrefix.Length..].Split(' ') is [var service, var image] && CanBeCopied(image))
                yield return new PeerImage(new ServiceId(service), image);
    }

    /// <summary>A node has this engine label while it waits for the copy.</summary>
    public KeyValuePair<string, string> ToLabel() => new($"{RequestPrefix}{Service.Value} {Image}", "true");

    /// <summary>The copy's namespace-private tag. It embeds the digest, which <c>docker load</c> cannot set.</summary>
    /// <param name="ns">the stored name of the service's namespace</param>
    public string NameInEngine(string ns)
    {
        var repository = PrivateImages.RepositoryOf(Image).Split('/')[^1];
        var name = EngineNames.Of(Namespaces.FromStored(ns), repository);
        return $"{name}{TagPrefix}{Service.Value}-{Image[^DigestDigits..]}";
    }
}
