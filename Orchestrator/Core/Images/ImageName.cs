using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Core.Images;

/// <summary>An image reference: <c>[HOST[:PORT]/]PATH[:TAG][@DIGEST]</c>. The default host is Docker Hub.</summary>
public sealed record ImageName
{
    public const string DockerHub = "docker.io";

    private const string DefaultTag = "latest";
    private const string HubLibrary = "library/";
    private const int MaxTagLength = 128;

    private ImageName()
    {
    }

    /// <summary>As it was written, without tag and digest.</summary>
    public required string Name { get; init; }

    /// <summary>The host, with the port when one is named.</summary>
    public required string Registry { get; init; }

    /// <summary>Within the registry. On Docker Hub, <c>nginx</c> becomes <c>library/nginx</c>.</summary>
    public required string Path { get; init; }

    /// <summary>Empty if not specified.</summary>
    public string Tag { get; init; } = "";

    /// <summary><c>sha256:…</c>; empty if not specified.</summary>
    public string Digest { get; init; } = "";

    /// <summary>The manifest reference for registry requests. A digest takes precedence over a tag.</summary>
    public string Reference => Digest.Length > 0 ? Digest : TagOrDefault;

    public ImageName WithoutDigest => this with { Digest = "" };

    public string Text => Name + (Tag.Length > 0 ? $":{Tag}" : "") + (Digest.Length > 0 ? $"@{Digest}" : "");

    internal string TagOrDefault => Tag.Length > 0 ? Tag : DefaultTag;

    private string ListedName => Registry == DockerHub ? PathWithoutLibrary : Name;

    private string PathWithoutLibrary =>
        Path.StartsWith(HubLibrary, StringComparison.Ordinal) ? Path[HubLibrary.Length..] : Path;

    /// <summary>The name pinned to a digest: <c>nginx:latest@sha256:…</c>.</summary>
    public string PinnedTo(string digest) => $"{Name}:{TagOrDefault}@{digest}";

    /// <summary>The name as engines list it: without Docker Hub's host, and without a tag if it has a digest.</summary>
    public static string AsListedByEngine(string text)
    {
        if (!TryParse(text, out var image))
            return text;
        if (image.Digest.Length > 0)
            return $"{image.ListedName}@{image.Digest}";
        return image.Tag.Length > 0 ? $"{image.ListedName}:{image.Tag}" : image.ListedName;
    }

    /// <summary>All names an engine may list for the image: with and without its tag, and with its digest.</summary>
    public static ImmutableArray<string> NamesOf(string text)
    {
        if (!TryParse(text, out var image))
            return [text];
        var (name, tagged) = (image.ListedName, $"{image.ListedName}:{image.TagOrDefault}");
        return image.Digest.Length == 0 ? [name, tagged] : [name, tagged, $"{name}@{image.Digest}"];
    }

    /// <summary>Fails for executable paths and image IDs, which are not registry references.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out ImageName? image)
    {
        image = null;
        var at = text?.IndexOf('@') ?? -1;
        var (tagged, digest) = at < 0 ? (text ?? "", "") : (text![..at], text[(at + 1)..]);
        // A colon before the last slash belongs to the registry's port.
        var colon = tagged.LastIndexOf(':');
        var hasTag = colon > tagged.LastIndexOf('/');
        var (name, tag) = hasTag ? (tagged[..colon], tagged[(colon + 1)..]) : (tagged, "");
        var (registry, path) = SplitRegistry(name);
        var hasValidParts = IsPath(path) && (!hasTag || IsTag(tag)) && (at < 0 || IsDigest(digest));
        var isImageId = IsDigest(tagged);
        if (!hasValidParts || isImageId || (registry != DockerHub && !IsRegistry(registry)))
            return false;
        image = new ImageName { Name = name, Registry = registry, Path = path, Tag = tag, Digest = digest };
        return true;
    }

    public static bool IsImmutable(string text) => text.Contains('@', StringComparison.Ordinal) || IsDigest(text);

    public static bool IsRegistry(string text) =>
        Uri.TryCreate($"https://{text}/", UriKind.Absolute, out var address)
        && address is { UserInfo: "", AbsolutePath: "/", Query: "", Fragment: "" };

    public static bool IsDigest(string text)
    {
        var colon = text.IndexOf(':');
        if (colon <= 0)
            return false;
        var digits = text[..colon] switch { "sha256" => 64, "sha512" => 128, _ => -1 };
        return text.Length - colon - 1 == digits && text[(colon + 1)..].All(char.IsAsciiHexDigitLower);
    }

    /// <summary>The first component is a host if it is localhost or has a dot, colon or uppercase letter.</summary>
    private static (string Registry, string Path) SplitRegistry(string name)
    {
        var slash = name.IndexOf('/');
        var first = slash < 0 ? "" : name[..slash];
        var isHost = first == "localhost" || first.Any(c => c is '.' or ':' || char.IsAsciiLetterUpper(c));
        var path = isHost ? name[(slash + 1)..] : name;
        if (isHost && first is not (DockerHub or "index.docker.io"))
            return (first, path);
        return (DockerHub, path.Contains('/', StringComparison.Ordinal) ? path : HubLibrary + path);
    }

    private static bool IsPath(string path) => path.Split('/').All(part =>
        part.Length > 0 && char.IsAsciiLetterOrDigit(part[0]) && char.IsAsciiLetterOrDigit(part[^1])
        && part.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '.' or '_' or '-'));

    private static bool IsTag(string tag) => tag.Length is > 0 and <= MaxTagLength && tag[0] is not ('.' or '-')
        && tag.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
}
