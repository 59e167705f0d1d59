using System.Collections.Concurrent;
using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;

namespace Orchestrator.Tests.Unit.Machines;

/// <summary>A release in a folder, and behind a redirect on loopback, as on GitHub.</summary>
internal sealed class ServedRelease : IAsyncDisposable
{
    private readonly WebApplication _server;

    private ServedRelease()
    {
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(RespondAsync);
    }

    /// <summary>The arguments of <see cref="Damage"/>, each with a part of its error message.</summary>
    public static string[][] Faults =>
    [
        ["changed", "checksum"], ["missing", ".tar.gz"], ["no checksums", "SHA256SUMS"], ["web page", "no archive"],
        ["two versions", "several archives"],
    ];

    public string Folder { get; } = Directory.CreateTempSubdirectory("release-").FullName;

    public string Url => $"{_server.Urls.Single()}/v1";

    public ConcurrentQueue<string> Downloads { get; } = new();

    private string Checksums => $"{Folder}/SHA256SUMS";

    public static async Task<ServedRelease> StartAsync(byte[] amd64, byte[] arm64, string version = "1.0.0")
    {
        var release = new ServedRelease();
        release.Add($"swarmnet-{version}-linux-amd64", amd64);
        release.Add($"swarmnet-{version}-linux-arm64", arm64);
        await release._server.StartAsync();
        return release;
    }

    public void Damage(string fault)
    {
        var archives = Directory.GetFiles(Folder, "*.tar.gz");
        switch (fault)
        {
            case "changed": // still a valid archive
                Array.ForEach(archives, archive => File.AppendAllText(archive, "\0"));
                break;
            case "missing":
                Array.ForEach(archives, File.Delete);
                break;
            case "no checksums":
                File.Delete(Checksums);
                break;
            case "web page":
                File.WriteAllText(Checksums, "<html>Sign in</html>");
                break;
            case "two versions":
                File.AppendAllText(Checksums, File.ReadAllText(Checksums).Replace("1.0.0", "1.1.0"));
                break;
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        Directory.Delete(Folder, recursive: true);
    }

    private void Add(string name, byte[] executable)
    {
        var path = $"{Folder}/{name}.tar.gz";
        using (var writer = new TarWriter(new GZipStream(File.Create(path), CompressionLevel.Fastest)))
            writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, $"{name}/swarmnet") { DataStream = new MemoryStream(executable) });
        File.AppendAllText(Checksums, $"{Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes(path)))}  {name}.tar.gz\n");
    }

    private async Task RespondAsync(HttpContext context)
    {
        var file = Path.GetFileName(context.Request.Path.Value!);
        if (context.Request.Path == $"/v1/{file}")
            context.Response.Redirect($"/{file}");
        else if (context.Request.Path != $"/{file}" || !File.Exists($"{Folder}/{file}"))
            context.Response.StatusCode = 404;
        else
        {
            Downloads.Enqueue(file);
            await context.Response.SendFileAsync($"{Folder}/{file}");
        }
    }
}
