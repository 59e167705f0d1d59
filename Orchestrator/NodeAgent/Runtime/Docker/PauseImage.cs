using System.Formats.Tar;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Loads <see cref="PauseProgram"/> into the engine. The image is untracked, and so never pruned.</summary>
internal sealed class PauseImage(EngineClient client)
{
    /// <summary>No registry can have this host name. A changed program needs a new tag.</summary>
    public const string Name = "swarmnet.invalid/pause:1";

    private const UnixFileMode Executable = (UnixFileMode)0b101_101_101;

    private static readonly TimeSpan LoadTimeout = TimeSpan.FromSeconds(50);

    private readonly KeyedLock _loads = new();

    /// <returns>true if the image was missing</returns>
    public async Task<bool> EnsureLoadedAsync(CancellationToken ct)
    {
        using var loadLock = await _loads.EnterAsync(Name, ct);
        if (await client.FindImageAsync(Name, ct) is not null)
            return false;
        var error = "";
        var output = new SyncProgress<JSONMessage>(message => error = message.Error?.Message ?? error);
        using var archive = new MemoryStream(Archive(RuntimeInformation.OSArchitecture));
        await client.RequestAsync(
            (docker, token) => docker.Images.LoadImageAsync(new() { Quiet = true }, archive, output, token),
            LoadTimeout, ct);
        return error.Length == 0
            ? true
            : throw RuntimeException.Rejected($"the engine cannot load the image {Name}: {error}");
    }

    /// <summary>In the format of <c>docker save</c>.</summary>
    private static byte[] Archive(Architecture architecture)
    {
        var layer = Tar(("pause", PauseProgram.For(architecture) ?? throw RuntimeException.Rejected(
            $"init containers and sidecars need x86-64 or arm64, not {architecture}")));
        var config = Encoding.ASCII.GetBytes($$"""
            {"architecture":"{{(architecture == Architecture.X64 ? "amd64" : "arm64")}}","os":"linux",
            "created":"2026-01-01T00:00:00Z","config":{"Entrypoint":["/pause"]},
            "rootfs":{"type":"layers","diff_ids":["sha256:{{Convert.ToHexStringLower(SHA256.HashData(layer))}}"]} }
            """);
        var manifest = Encoding.ASCII.GetBytes(
            $$"""[{"Config":"config.json","RepoTags":["{{Name}}"],"Layers":["layer.tar"]}]""");
        return Tar(("layer.tar", layer), ("config.json", config), ("manifest.json", manifest));
    }

    private static byte[] Tar(params ReadOnlySpan<(string Name, byte[] Data)> files)
    {
        using var archive = new MemoryStream();
        using (var writer = new TarWriter(archive, leaveOpen: true))
            foreach (var (name, data) in files)
            {
                using var content = new MemoryStream(data);
                writer.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name)
                {
                    DataStream = content, Mode = Executable, ModificationTime = DateTimeOffset.UnixEpoch,
                });
            }
        return archive.ToArray();
    }
}
