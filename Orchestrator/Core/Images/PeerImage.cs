using Orchestrator.Core.Model;

namespace Orchestrator.Core.Images;

/// <summary>
/// A service's image, pinned to a digest, that a node cannot pull and so copies from other nodes. <c>docker save</c>
/// omits the manifest that the digest identifies, so a copy cannot be verified. Only this service may therefore use it.
/// </summary>
/// <param name="Image">the reference as written in the spec</param>
public sealed record PeerImage(ServiceId Service, string Image)
{
    /// <summary>The label of nodes that exchange copies, and isolate the layers of each namespace's images.</summary>
    public const string SupportLabel = PushedImage.LabelPrefix + "peers";

    private const string RequestPrefix = PushedImage.LabelPrefix + "requested.";
    private const string TagPrefix = ":copy-";
    private const int DigestDigits = 64;

    public static bool CanBeCopied(string image) =>
        ImageName.TryParse(image, out var name) && name.Digest.Length > 0 && !PushedReference.IsPushed(image);

    /// <summary>Whether an engine's tag names some service's copy of the image.</summary>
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

    /// <summary>The copy's tag, one of the <see cref="PrivateImages"/>. A loaded image cannot have a digest.</summary>
    /// <param name="ns">the stored name of the service's namespace</param>
    public string NameInEngine(string ns)
    {
        var repository = PrivateImages.RepositoryOf(Image).Split('/')[^1];
        var name = EngineNames.Of(Namespaces.FromStored(ns), repository);
        return $"{name}{TagPrefix}{Service.Value}-{Image[^DigestDigits..]}";
    }
}
