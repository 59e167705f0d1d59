using System.Buffers.Binary;
using System.Text.Json;

namespace Orchestrator.Manager.Api.Recovery;

/// <summary>Reads a cluster restore request: the length of a <see cref="RestoreRequestDto"/> (4 bytes, big-endian), its
/// JSON, then the backup. This keeps the passphrase out of headers and URLs, which may be logged.</summary>
internal static class RestoreRequestReader
{
    private const int MaxJsonBytes = 64 * 1024;

    /// <summary>Leaves the stream positioned at the start of the backup.</summary>
    public static async Task<RestoreCommand> ReadAsync(Stream body, CancellationToken ct)
    {
        var length = BinaryPrimitives.ReadUInt32BigEndian(await ReadExactlyAsync(body, sizeof(uint), ct));
        if (length > MaxJsonBytes)
            throw Malformed();
        var json = await ReadExactlyAsync(body, (int)length, ct);
        try
        {
            var dto = JsonSerializer.Deserialize(json, WireJson.Default.RestoreRequestDto) ?? throw Malformed();
            return new RestoreCommand
            {
                Passphrase = Passphrases.Validate(dto.Passphrase),
                ListenAddress = dto.ListenAddr ?? "",
                AdvertiseAddress = dto.AdvertiseAddr ?? "",
            };
        }
        catch (JsonException)
        {
            throw Malformed();
        }
    }

    private static async Task<byte[]> ReadExactlyAsync(Stream body, int count, CancellationToken ct)
    {
        var bytes = new byte[count];
        return await body.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, ct) == count
            ? bytes
            : throw Malformed();
    }

    private static ApiException Malformed() => ApiException.Bad("malformed restore request; the body must be the JSON "
        + "length (4 bytes, big-endian), the JSON, and then the backup: use \"swarmnet restore\"");
}
