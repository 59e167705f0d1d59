using System.Diagnostics.CodeAnalysis;

namespace Orchestrator.Core.Images;

/// <summary>
/// An image's name taken apart, <c>[HOST[:PORT]/]PATH[:TAG][@DIGEST]</c>. One without a host is of Docker Hub, and
/// there one of a single word is in <c>library</c>.
/// </summary>
public sealed record ImageName
{
    public const string DockerHub = "docker.io";

    private const string DefaultTag = "latest";
    private const string HubLibrary = "library/";
    private const int LongestTag = 128;

    private ImageName()
    {
    }

    /// <summary>As it was written, without tag and digest.</summary>
    public required string Name { get; init; }

    /// <summary>The host, with the port when one is named.</summary>
    public required string Registry { get; init; }

    /// <summary>Within the registry: <c>library/nginx</c>.</summary>
    public required string Path { get; init; }

    /// <summary>Empty: none is named.</summary>
    public string Tag { get; init; } = "";

    /// <summary><c>sha256:…</c>; empty: none is named.</summary>
    public string Digest { get; init; } = "";

    /// <summary>What a registry is asked for: the content matters more than the tag beside it.</summary>
    public string Reference => Digest.Length > 0 ? Digest : TagOrDefault;

    /// <summary>What a registry would be asked for if it said nothing of the content.</summary>
    public ImageName WithoutDigest => this with { Digest = "" };

    /// <summary>As it was written.</summary>
    public string Text => Name + (Tag.Length > 0 ? $":{Tag}" : "") + (Digest.Length > 0 ? $"@{Digest}" : "");

    private string TagOrDefault => Tag.Length > 0 ? Tag : DefaultTag;

    private string ListedName => Registry != DockerHub ? Name
        : Path.StartsWith(HubLibrary, StringComparison.Ordinal) ? Path[HubLibrary.Length..]
        : Path;

    /// <summary>The name with the content that it stands for now: <c>nginx:latest@sha256:…</c>.</summary>
    public string PinnedTo(string digest) => $"{Name}:{TagOrDefault}@{digest}";

    /// <summary>As engines list it: without Docker Hub's host, and a tag beside a digest says nothing more.</summary>
    public static string Listed(string text)
    {
        if (!TryParse(text, out var image))
            return text;
        if (image.Digest.Length > 0)
            return $"{image.ListedName}@{image.Digest}";
        return image.Tag.Length > 0 ? $"{image.ListedName}:{image.Tag}" : image.ListedName;
    }

    /// <summary>All that an engine lists such an image as: with and without its tag, and with its digest.</summary>
    public static ImmutableArray<string> NamesOf(string text)
    {
        if (!TryParse(text, out var image))
            return [text];
        var (name, tagged) = (image.ListedName, $"{image.ListedName}:{image.TagOrDefault}");
        return image.Digest.Length == 0 ? [name, tagged] : [name, tagged, $"{name}@{image.Digest}"];
    }

    /// <summary>A path of a program, or the id of an image, is no name that a registry knows.</summary>
    public static bool TryParse(string? text, [NotNullWhen(true)] out ImageName? image)
    {
        image = null;
        var at = text?.IndexOf('@') ?? -1;
        var (tagged, digest) = at < 0 ? (text ?? "", "") : (text![..at], text[(at + 1)..]);
        // A colon before the last slash belongs to the registry's port.
        var colon = tagged.LastIndexOf(':');
        var hasTag = colon > tagged.LastIndexOf('/');
        var (name, tag) = hasTag ? (tagged[..colon], tagged[(colon + 1)..]) : (tagged, "");
        var (registry, path) = Locate(name);
        if (!IsPath(path) || (hasTag && !IsTag(tag)) || (at >= 0 && !IsDigest(digest)) || IsDigest(tagged)
            || (registry != DockerHub && !IsRegistry(registry)))
            return false;
        image = new ImageName { Name = name, Registry = registry, Path = path, Tag = tag, Digest = digest };
        return true;
    }

    /// <summary>It says what is in it, by a digest or as an image's own id: it can never mean another image.</summary>
    public static bool IsFixed(string text) => text.Contains('@', StringComparison.Ordinal) || IsDigest(text);

    /// <summary>A host, and perhaps a port.</summary>
    public static bool IsRegistry(string text) =>
        Uri.TryCreate($"https://{text}/", UriKind.Absolute, out var address)
        && address is { UserInfo: "", AbsolutePath: "/", Query: "", Fragment: "" };

    public static bool IsDigest(string text) => text.IndexOf(':') is var colon and > 0
        && text[..colon] is var algorithm
        && text.Length - colon - 1 == (algorithm switch { "sha256" => 64, "sha512" => 128, _ => -1 })
        && text[(colon + 1)..].All(char.IsAsciiHexDigitLower);

    /// <summary>The first word is a host if it looks like one: no path has dots, colons or capitals there.</summary>
    private static (string Registry, string Path) Locate(string name)
    {
        var slash = name.IndexOf('/');
        var first = slash < 0 ? "" : name[..slash];
        var isHost = first == "localhost" || first.Any(c => c is '.' or ':' || char.IsAsciiLetterUpper(c));
        var path = isHost ? name[(slash + 1)..] : name;
        if (isHost && first is not (DockerHub or "index.docker.io"))
            return (first, path);
        return (DockerHub, path.Contains('/', StringComparison.Ordinal) ? path : HubLibrary + path);
    }

    private static bool IsPath(string path) => path.Split('/').All(word =>
        word.Length > 0 && char.IsAsciiLetterOrDigit(word[0]) && char.IsAsciiLetterOrDigit(word[^1])
        && word.All(c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '.' or '_' or '-'));

    private static bool IsTag(string tag) => tag.Length is > 0 and <= LongestTag && tag[0] is not ('.' or '-')
        && tag.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');
}
