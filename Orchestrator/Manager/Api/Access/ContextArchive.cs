using System.Formats.Tar;
using System.Text;
using System.Text.Json;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Writes the file that <c>docker context import</c> and <c>swarmnet context import</c> read.</summary>
internal static class ContextArchive
{
    public static byte[] Write(IssuedCredentialDto credential)
    {
        var meta = new ContextMetaDto
        {
            Name = credential.User,
            Metadata = new ContextDetailsDto
            {
                Description = $"swarmnet user {credential.User}", Hosts = credential.Hosts, Token = credential.Token,
            },
            Endpoints = new() { ["docker"] = new ContextEndpointDto { Host = credential.Hosts[0] } },
        };
        using var bytes = new MemoryStream();
        using (var tar = new TarWriter(bytes, TarEntryFormat.Ustar, leaveOpen: true))
        {
            Add("meta.json", JsonSerializer.Serialize(meta, AccessJson.Wire.ContextMetaDto));
            Add("tls/docker/ca.pem", credential.CaCertificate);
            Add("tls/docker/cert.pem", credential.Certificate);
            Add("tls/docker/key.pem", credential.Key);

            void Add(string name, string? text)
            {
                if (text is null)
                    return;
                using var data = new MemoryStream(Encoding.UTF8.GetBytes(text + "\n"));
                tar.WriteEntry(new UstarTarEntry(TarEntryType.RegularFile, name)
                {
                    DataStream = data, Mode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                });
            }
        }
        return bytes.ToArray();
    }
}
