using System.Net;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.WebUi;

/// <summary>What the page consists of, from inside the program.</summary>
/// <param name="folder">what browsers have in front of its paths, <c>/</c> unless a proxy adds something</param>
internal sealed class WebUiFiles(string folder)
{
    public const string Index = "index.html";
    public const string SignIn = "signin.html";

    private const string Prefix = "Page/";

    /// <summary>In pages; all their addresses are relative to it.</summary>
    private const string Base = "<base href=\"/\">";

    private static readonly Assembly Program = typeof(WebUiFiles).Assembly;

    /// <summary>Read when first asked for, since most daemons never are.</summary>
    private readonly Lazy<Dictionary<string, PageFile>> _files = new(() => Program.GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToDictionary(name => name[Prefix.Length..], name => Read(name, folder), StringComparer.Ordinal));

    /// <param name="path">begins with a slash; what is no file is a place within the page</param>
    public PageFile? Find(string path)
    {
        var name = path[1..];
        if (_files.Value.TryGetValue(name, out var file))
            return file;
        return name[(name.LastIndexOf('/') + 1)..].Contains('.', StringComparison.Ordinal)
            ? null : _files.Value[Index];
    }

    private static PageFile Read(string resource, string folder)
    {
        using var stream = Program.GetManifestResourceStream(resource)!;
        var content = new byte[stream.Length];
        stream.ReadExactly(content);
        var name = resource[Prefix.Length..];
        if (name.EndsWith(".html", StringComparison.Ordinal))
            content = Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(content).Replace(
                Base, $"<base href=\"{WebUtility.HtmlEncode(folder)}\">", StringComparison.Ordinal));
        return new PageFile(name, TypeOf(name), content, $"\"{Convert.ToHexString(SHA256.HashData(content), 0, 8)}\"");
    }

    private static string TypeOf(string name) => Path.GetExtension(name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".js" => "text/javascript; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        ".png" => "image/png",
        _ => "application/octet-stream",
    };
}

/// <param name="Tag">changes with the content</param>
internal sealed record PageFile(string Name, string ContentType, ReadOnlyMemory<byte> Content, string Tag)
{
    /// <summary>What a browser needs to ask for a token.</summary>
    public bool IsForAll => Name.StartsWith("signin.", StringComparison.Ordinal) || Name.EndsWith(
        ".svg", StringComparison.Ordinal);
}
