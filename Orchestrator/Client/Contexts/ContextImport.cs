using System.Formats.Tar;
using System.Text.Json;

namespace Orchestrator.Client.Contexts;

/// <summary>Reads the archive of <c>swarmnet user create</c> or <c>docker context export</c>.</summary>
internal static class ContextImport
{
    private const int BlockBytes = 512;

    /// <exception cref="FormatException">not such an archive</exception>
    public static ClusterContext Read(byte[] archive)
    {
        try
        {
            var files = Unpack(archive);
            var meta = JsonSerializer.Deserialize(
                Text("meta.json") ?? throw new InvalidDataException(), ContextJson.Default.ContextMetaDto) ?? new();
            return new ClusterContext
            {
                Hosts = meta.Metadata.Hosts is { Count: > 0 } hosts ? hosts : DockerHosts(),
                Description = meta.Metadata.Description is { } text
                    ? string.Concat(text.Where(c => !char.IsControl(c)))
                    : null,
                Token = meta.Metadata.Token,
                CaCertificate = Text("tls/docker/ca.pem"),
                Certificate = Text("tls/docker/cert.pem"),
                Key = Text("tls/docker/key.pem"),
            }.Validated();

            string[] DockerHosts() => meta.Endpoints.GetValueOrDefault("docker") is { } docker ? [docker.Host] : [];

            string? Text(string name) => files.GetValueOrDefault(name) switch
            {
                null => null,
                [.., 0] => throw new InvalidDataException(), // truncated
                var bytes => TextFile.Decode(bytes),
            };
        }
        catch (Exception e) when (e is InvalidDataException or IOException or JsonException or OverflowException
            or ArgumentException or InvalidOperationException or NotSupportedException)
        {
            throw new FormatException(
                "not a context archive, or a damaged one: use the unchanged file from \"swarmnet user create\"", e);
        }
    }

    private static Dictionary<string, byte[]> Unpack(byte[] archive)
    {
        var files = new Dictionary<string, byte[]>(StringComparer.Ordinal);
        // docker writes neither the padding of the last entry nor the end marker.
        using var tar = new TarReader(new MemoryStream([.. archive, .. new byte[3 * BlockBytes]]));
        while (tar.GetNextEntry() is { } entry)
        {
            using var content = new MemoryStream();
            entry.DataStream?.CopyTo(content);
            files[entry.Name.StartsWith("./", StringComparison.Ordinal) ? entry.Name[2..] : entry.Name] =
                content.ToArray();
        }
        return files;
    }
}
