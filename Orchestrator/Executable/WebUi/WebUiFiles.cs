using System.Net;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Orchestrator.Executable.WebUi;

/// <summary>The web UI's static files, embedded in the executable.</summary>
/// <param name="basePath">the path prefix that browsers see: <c>/</c> unless a reverse proxy adds one</param>
internal sealed class WebUiFiles(string basePath)
{
    public const string Index = "index.html";

    private const string Prefix = "Assets/";

    /// <summary>All URLs in the HTML files are relative to this element.</summary>
    private const string Base = "<base href=\"/\">";

    private static readonly Assembly Program = typeof(WebUiFiles).Assembly;

    /// <summary>Loaded on first use: most daemons never serve the web UI.</summary>
    private readonly Lazy<Dictionary<string, WebUiFile>> _files = new(() => Program.GetManifestResourceNames()
        .Where(name => name.StartsWith(Prefix, StringComparison.Ordinal))
        .ToDictionary(name => name[Prefix.Length..], name => Read(name, basePath), StringComparer.Ordinal));

    /// <param name="path">begins with a slash; a path without an extension is a client-side route</param>
    public WebUiFile? Find(string path)
    {
        var name = path[1..];
        if (_files.Value.TryGetValue(name, out var file))
            return file;
        return name[(name.LastIndexOf('/') + 1)..].Contains('.', StringComparison.Ordinal)
            ? null : _files.Value[Index];
    }

    private static WebUiFile Read(string resource, string basePath)
    {
        using var stream = Program.GetManifestResourceStream(resource)!;
        var content = new byte[stream.Length];
        stream.ReadExactly(content);
        var name = resource[Prefix.Length..];
        if (name.EndsWith(".html", StringComparison.Ordinal))
            content = Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(content).Replace(
                Base, $"<base href=\"{WebUtility.HtmlEncode(basePath)}\">", StringComparison.Ordinal));
        return new(name, TypeOf(name), content, $"\"{Convert.ToHexString(SHA256.HashData(content), 0, 8)}\"");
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

internal sealed record WebUiFile(string Name, string ContentType, ReadOnlyMemory<byte> Content, string ETag);
